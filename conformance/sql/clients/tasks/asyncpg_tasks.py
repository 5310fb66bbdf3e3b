import asyncio
import sys

import asyncpg


async def main():
    async with asyncpg.create_pool(sys.argv[1], min_size=2, max_size=3) as pool:
        await pool.executemany("INSERT INTO books (author, title, tags) VALUES ($1, $2, $3)", [(1, "a", ["x"]), (2, "b", [])])
        print(await pool.fetch("SELECT id, title, price, tags, details FROM books WHERE author = ANY($1::int[]) ORDER BY id", [1, 2]))
        print(await asyncio.gather(*(pool.fetchval("SELECT name FROM authors WHERE id = $1", n) for n in range(6))))
        async with pool.acquire() as connection, connection.transaction():
            print([row["title"] async for row in connection.cursor("SELECT title FROM books ORDER BY id", prefetch=2)])


asyncio.run(main())
