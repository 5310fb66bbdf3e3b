"""Transactions and the change feed."""

from itertools import islice

from themisdb import ThemisClient, Transaction


def transfer(client: ThemisClient) -> None:
    accounts = client.create_collection("accounts")
    accounts.batch_put([{"_key": "ada", "euros": 100}, {"_key": "bob", "euros": 50}])

    def pay(tx: Transaction) -> None:  # runs again after a conflict
        ada, bob = tx.batch_get(["accounts/ada", "accounts/bob"])
        assert ada and bob
        tx.patch("accounts/ada", {"euros": ada["euros"] - 30})
        tx.patch("accounts/bob", {"euros": bob["euros"] + 30})

    client.transaction(pay)
    for account in client.query("FOR a IN accounts SORT a._key RETURN a"):
        print(f"{account['_key']} has {account['euros']}")


def change_feed(client: ThemisClient) -> None:
    users = client.create_collection("users")
    users.put("ada", {"age": 36})
    users.patch("ada", {"age": 37})
    (first,) = islice(client.changes(collection="users"), 1)  # the feed is endless without a limit
    print(first["operation"])
    # After a restart, resume after the last processed change.
    (second,) = islice(client.changes(first["token"], collection="users"), 1)
    print(f"{second['operation']} to {second.get('document', {})['age']}")
