"""The Python side of client-frames.ts."""

import sys
import time
from concurrent.futures import ThreadPoolExecutor

from themisdb import ThemisClient

CLIENTS = {name: ThemisClient(sys.argv[1], protocol=name) for name in ("http", "frames")}
CALLS = {
    "get": lambda client, n: client.get(f"authors/{n}")["name"],
    "put": lambda client, n: client.put(f"notes/{n}", {"text": "A short note", "n": n}),
    "sql": lambda client, n: client.sql("SELECT id, name FROM authors WHERE id = $1", [n]),
}


def repeat(client, call, first, end):
    count = 0
    while time.monotonic() < end:
        call(client, first + count % 100)
        count += 1
    return count


with ThreadPoolExecutor() as pool:
    for line in sys.stdin:
        protocol, call, callers, seconds = line.split()
        end = time.monotonic() + float(seconds)
        counts = [
            pool.submit(repeat, CLIENTS[protocol], CALLS[call], 100 * caller, end)
            for caller in range(int(callers))
        ]
        print(sum(count.result() for count in counts), flush=True)
