"""AQL: bind parameters, paging, grouping, modifications and time travel."""

from themisdb import QueryOptions, ThemisClient

PEOPLE = [
    {"_key": "ada", "name": "Ada", "age": 36, "city": "London"},
    {"_key": "bob", "name": "Bob", "age": 24, "city": "London"},
    {"_key": "eve", "name": "Eve", "age": 41, "city": "Rome"},
]


def bind_values(client: ThemisClient) -> None:
    client.create_collection("users").batch_put(PEOPLE)
    text = "FOR u IN users FILTER u.age > @age SORT u.name RETURN u.name"
    print(", ".join(client.query(text, age=25)))


def row_by_row(client: ThemisClient) -> None:
    with client.query("FOR i IN 1..100000 RETURN i") as rows:
        for row in rows:  # fetches pages as they are needed
            print(row)
            if row == 3:
                break


def groups(client: ThemisClient) -> None:
    client.create_collection("users").batch_put(PEOPLE)
    text = """
        FOR u IN users
          COLLECT city = u.city AGGREGATE people = COUNT(1)
          SORT city
          RETURN CONCAT(city, " ", people)"""
    for line in client.query(text):
        print(line)


def upsert(client: ThemisClient) -> None:
    client.create_collection("visits")
    text = """
        UPSERT { _key: @page } INSERT { _key: @page, count: 1 } UPDATE { count: OLD.count + 1 }
          IN visits RETURN NEW.count"""
    for _ in range(3):
        count = client.query(text, page="home").first()
        print(count)


def time_travel(client: ThemisClient) -> None:
    before = client.create_collection("prices").put("tea", {"euros": 2})
    client.patch("prices/tea", {"euros": 3})
    text = "FOR p IN prices RETURN p.euros"
    then = client.query(text, options=QueryOptions(as_of=before["_rev"])).first()
    print(f"{client.query(text).first()}, before {then}")
