"""Documents: single and batch operations, and concurrent updates."""

from themisdb import ThemisClient
from themisdb.errors import PreconditionFailed


def write_and_read(client: ThemisClient) -> None:
    users = client.create_collection("users")
    users.put("ada", {"name": "Ada", "age": 36})
    users.patch("ada", {"age": 37})  # merges; put() replaces
    ada = users.get("ada") or {}
    print(f"{ada['name']} is {ada['age']}")
    users.delete("ada")
    print("found" if users.get("ada") else "gone")


def many_at_once(client: ThemisClient) -> None:
    users = client.create_collection("users")
    response = users.batch_put([{"_key": "ada"}, {"_key": ""}, {"_key": "bob"}])
    codes = [each["error"]["code"] for each in response["results"] if "error" in each]
    print(f"{response['written']} written, failed: {', '.join(codes)}")
    ada, tim = users.batch_get(["ada", "tim"])
    print(f"ada {'is there' if ada else 'is missing'}, tim {'is there' if tim else 'is missing'}")


def bulk_import(client: ThemisClient) -> None:
    numbers = client.create_collection("numbers")
    response = numbers.import_documents({"_key": f"n{n}", "n": n} for n in range(1000))
    print(f"{response['created']} created")


def conditional_write(client: ThemisClient) -> None:
    users = client.create_collection("users")
    read = users.put("ada", {"age": 36})
    users.patch("ada", {"age": 37})  # a concurrent update
    try:
        users.patch("ada", {"age": 40}, if_match=read["_rev"])
    except PreconditionFailed:
        print("changed meanwhile")


def idempotent_write(client: ThemisClient) -> None:
    orders = client.create_collection("orders")
    for _ in range(2):  # simulates a duplicate submission
        orders.insert({"item": "book"}, idempotency_key="cart-17")
    print(f"{orders.info(exact_count=True)['count']} order")


def large_integers(client: ThemisClient) -> None:
    client.create_collection("things").put("a", {"n": 9007199254740993})
    print((client.get("things/a") or {})["n"])
