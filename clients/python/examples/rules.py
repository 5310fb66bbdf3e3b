"""Constraints and error handling."""

from themisdb import ThemisClient, ThemisError
from themisdb.errors import SchemaViolation, UniqueViolation


def schema(client: ThemisClient) -> None:
    rule = {"type": "object", "required": ["name"]}
    people = client.create_collection("people", schema={"rule": rule, "level": "strict"})
    try:
        people.put("ada", {"born": 1815})
    except SchemaViolation as error:
        print(error.code)


def unique_values(client: ThemisClient) -> None:
    users = client.create_collection("users")
    users.create_index(["email"], unique=True)
    users.put("ada", {"email": "ada@example.org"})
    try:
        users.put("eve", {"email": "ada@example.org"})
    except UniqueViolation as error:
        print(error.code)


def errors(client: ThemisClient) -> None:
    try:
        client.query("FOR u IN users\nRETURN u.").all()
    except ThemisError as error:
        place = error.position
        print(f"{error.code} in line {place.line if place else '?'}")
