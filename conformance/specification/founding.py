"""Runs the Python examples from the founding documents against a server that has no collections yet."""

import os
import uuid

from themisdb import ThemisClient
from themisdb.errors import InvalidUrn, ModelMismatch

url = os.environ["THEMIS_URL"]
client = ThemisClient(endpoints=[url, url], namespace="customer_a")

# Infrastructure roadmap, 3.1.
user_uuid = str(uuid.uuid4())
assert client.get("relational", "users", user_uuid) is None
assert client.batch_get("relational", "users", [user_uuid]) == [None]
assert client.put("relational", "users", user_uuid, {"name": "Alice", "age": 30}) is True

user = client.get("relational", "users", user_uuid)
assert user is not None
assert user.items() >= {"name": "Alice", "age": 30}.items()

results = client.query("FOR u IN users FILTER u.age > 25 RETURN u")
assert len(results) == 1
assert results[0]["_key"] == user_uuid
assert results == [user] == list(results)
assert client.query("FOR u IN users FILTER u.age > @age RETURN u", age=30) == []

# The example assumes that the graph and the vectors exist, so create them with the calls that it shows.
social = ThemisClient([url], "social", 30, 3)
node_uuid = "7c9e6679-7425-40de-944b-e07fc1f90ae7"
chain = [node_uuid, *(str(uuid.uuid4()) for _ in range(3))]
for key in chain:
    social.put("graph", "nodes", key, {})
for a, b in zip(chain, chain[1:], strict=False):
    edge = {"_from": f"nodes/{a}", "_to": f"nodes/{b}", "type": "knows"}
    social.put(model="graph", collection="edges", uuid=str(uuid.uuid4()), data=edge)
urns = [f"urn:themis:graph:social:nodes:{key}" for key in chain]

friends = client.graph_traverse(f"urn:themis:graph:social:nodes:{node_uuid}", max_depth=2)
assert friends == urns[1:3]
assert client.graph_traverse(start_node=urns[0], edge_type="knows") == urns[1:]

near, far = str(uuid.uuid4()), str(uuid.uuid4())
client.put("vector", "documents", near, {"embedding": [0.1, 0.2, 0.3], "lang": "de"})
client.put("vector", "documents", far, {"embedding": [0.3, 0.2, 0.1], "lang": "en"})
similar = client.vector_search([0.1, 0.2, 0.3], top_k=5)
assert [hit["uuid"] for hit in similar] == [near, far]
assert similar[0]["score"] > similar[1]["score"]
english = client.vector_search(embedding=[0.1, 0.2, 0.3], metadata_filter={"lang": "en"})
assert [hit["uuid"] for hit in english] == [far]

# Infrastructure roadmap, 2.5.5.
uuid1, uuid2, uuid3 = user_uuid, near, user_uuid
users = client.batch_get("relational", "users", [uuid1, uuid2, uuid3])
assert users == [user, None, user]

# Strategic direction, phase 3.
assert client.query("FOR u IN users RETURN u") == [user]

for name, error in [
    (("graph", "users", user_uuid), ModelMismatch),
    (("relational", "users", "123"), InvalidUrn),
    (("relational", "users"), TypeError),
]:
    try:
        client.get(*name)
    except error:
        continue
    raise AssertionError(f"get{name} did not raise {error.__name__}")

assert client.delete("relational", "users", user_uuid) is True
assert client.delete("relational", "users", user_uuid) is False

for namespace in ("customer_a", "social"):
    client.namespace(namespace).request("DELETE", f"/namespaces/{namespace}")
