"""Graphs, vector search, full-text search, time series and geospatial queries."""

from datetime import UTC, datetime

from themisdb import ThemisClient


def graph(client: ThemisClient) -> None:
    people = client.create_collection("people")
    people.batch_put([{"_key": "ada"}, {"_key": "bob"}, {"_key": "eve"}])
    knows = client.create_collection("knows", type="edge")
    knows.insert({"_from": "people/ada", "_to": "people/bob", "years": 3})
    knows.insert({"_from": "people/bob", "_to": "people/eve", "years": 4})
    print(f"{len(client.graph_traverse('people/ada', max_depth=2))} people")
    (path,) = client.shortest_path("people/ada", "people/eve", weight="years")
    print(f"{len(path['edges'])} steps, {path['weight']:.0f} years")


def vectors(client: ThemisClient) -> None:
    words = client.create_collection("words", model="vector", vector={"dimension": 2})
    words.put("cat", {"embedding": [1, 0.1]})
    words.put("car", {"embedding": [0.1, 1]})
    for hit in client.vector_search([1, 0], top_k=1):
        print(hit["entity"]["_key"])


def texts(client: ThemisClient) -> None:
    notes = client.create_collection("notes")
    notes.create_index(["text"], type="text")
    notes.put("roof", {"text": "Solar panels on a flat roof"})
    notes.put("sea", {"text": "Wind over the sea, solar on land"})
    for hit in client.search('solar "flat roof"'):
        print(hit["entity"]["_key"])


def words_and_vectors(client: ThemisClient) -> None:
    pets = client.create_collection("pets", model="vector", vector={"dimension": 2})
    pets.create_index(["text"], type="text")
    pets.put("tom", {"text": "a red cat", "embedding": [1, 0.1]})
    pets.put("rex", {"text": "a dog", "embedding": [1, 0.2]})
    print(client.hybrid_search("cat", [1, 0])[0]["entity"]["_key"])


def time_series(client: ThemisClient) -> None:
    client.create_collection("weather", model="timeseries")
    times = [datetime(2026, 12, 1, hour, tzinfo=UTC) for hour in (0, 1, 2)]
    client.ts_put("weather", times, [1.5, 3.5, 8.5], tags={"city": "Berlin"})
    (berlin,) = client.ts_aggregate("weather", ["avg"], {"city": "Berlin"}, every="PT2H")
    print(berlin["columns"]["avg"][0])


def places(client: ThemisClient) -> None:
    towns = client.create_collection("towns")
    towns.put("potsdam", {"at": [13.06, 52.40]})
    towns.put("rome", {"at": [12.48, 41.89]})
    text = "FOR t IN towns SORT GEO_DISTANCE(t.at, @berlin) LIMIT 1 RETURN t._key"
    print(client.query(text, berlin=[13.37, 52.52]).first())
