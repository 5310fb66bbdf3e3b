import datetime
import decimal
import sys
import uuid

import psycopg
from psycopg.types.json import Jsonb

with psycopg.connect(sys.argv[1]) as connection:
    cursor = connection.cursor()
    cursor.executemany(
        "INSERT INTO books (author, title, price, tags, details) VALUES (%s, %s, %s, %s, %s)",
        [(1 + n % 2, f"book {n}", decimal.Decimal(n) / 4, ["x", None], Jsonb({"n": n})) for n in range(300)],
    )
    print(cursor.rowcount)
    connection.commit()

    for binary in (False, True):
        values = (1, 2**40, 1.5, decimal.Decimal("-1.250"), "é", b"\0\1", True, None, [1, 2], uuid.UUID(int=7))
        times = (datetime.date(2024, 2, 29), datetime.datetime(2024, 1, 1, 2, 3, 4, 5), datetime.timedelta(1, 2))
        marks = ", ".join(["%s"] * len(values + times))
        print(connection.execute(f"SELECT {marks}", values + times, binary=binary).fetchall())
        print(connection.execute("SELECT * FROM books WHERE id <= %s ORDER BY id", [2], binary=binary).fetchall())

    # After five executions, psycopg prepares the statement.
    print([connection.execute("SELECT count(*) FROM books WHERE price < %s", [n]).fetchone() for n in range(8)])

    with connection.cursor(name="named") as named:
        named.execute("SELECT title, details FROM books WHERE author = %s ORDER BY price, title", [2])
        print(named.fetchmany(3), len(list(named)))

    try:
        connection.execute("INSERT INTO authors (name) VALUES ('Austen')")
    except psycopg.errors.UniqueViolation as error:
        print(error.diag.constraint_name, connection.info.transaction_status.name)
    connection.rollback()

    with connection.transaction():
        connection.execute("DELETE FROM books WHERE price > 50")
        try:
            with connection.transaction():
                connection.execute("DELETE FROM books")
                connection.execute("SELECT 1 / 0")
        except psycopg.errors.DivisionByZero:
            print(connection.execute("SELECT count(*) FROM books").fetchone())

    with connection.pipeline():
        results = [connection.execute("UPDATE authors SET born = %s WHERE id = %s RETURNING name", ["1900-01-01", n]) for n in (1, 2)]
    print([result.fetchall() for result in results])

    with cursor.copy("COPY authors (name, born) FROM STDIN") as copy:
        for n in range(3):
            copy.write_row((f"line\n{n}", None))
    with cursor.copy("COPY (SELECT name, born FROM authors ORDER BY name) TO STDOUT") as copy:
        print(list(copy.rows()))

    with cursor.copy("COPY books (author, title, price, added, tags) FROM STDIN (FORMAT binary)") as copy:
        copy.set_types(["int4", "text", "numeric", "timestamptz", "text[]"])
        for n in range(2500):
            added = datetime.datetime(2024, 1, 1, microsecond=n, tzinfo=datetime.UTC)
            copy.write_row((1, f"binary {n}", decimal.Decimal(n) / 8, added, [str(n), None] if n % 2 else None))
    query = "COPY (SELECT price, added, tags FROM books WHERE title LIKE 'binary 249_' ORDER BY 1) TO STDOUT (FORMAT binary)"
    with cursor.copy(query) as copy:
        copy.set_types(["numeric", "timestamptz", "text[]"])
        print(list(copy.rows()))
