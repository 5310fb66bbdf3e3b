"""Attaches the database, and reads and writes a table."""

import os
import pathlib
import sys

import duckdb

print(duckdb.__version__)
db = duckdb.connect()
db.load_extension(str(next(pathlib.Path(sys.prefix).rglob("postgres_scanner.duckdb_extension"))))
db.execute(f"ATTACH '{os.environ['DATABASE_URL']}' AS pg (TYPE postgres)")
db.execute("CREATE TABLE pg.items (id int PRIMARY KEY, price decimal(8, 2), tags text[])")
db.execute("INSERT INTO pg.items SELECT range, range / 4, ['a'] FROM range(100)")
db.execute("UPDATE pg.items SET price = price * 2 WHERE id % 2 = 0")
db.execute("DELETE FROM pg.items WHERE id % 3 = 0")
db.execute("CALL postgres_clear_cache()")
print(db.sql("SELECT count(*), sum(price), min(tags) FROM pg.items WHERE id > 9").fetchall())
