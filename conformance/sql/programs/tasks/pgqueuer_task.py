import asyncio
from datetime import timedelta
from importlib.metadata import version

import asyncpg
from pgqueuer import AsyncpgDriver, Queries, QueueManager
from pgqueuer.errors import DuplicateJobError
from pgqueuer.types import QueueExecutionMode

print(version("pgqueuer"))
done = []


async def connect():
    return Queries(AsyncpgDriver(await asyncpg.connect()))


async def work():
    manager = QueueManager(await connect())

    @manager.entrypoint("note", concurrency_limit=8)
    async def note(job):
        done.append(int(job.payload))

    await manager.run(dequeue_timeout=timedelta(seconds=1), batch_size=4, mode=QueueExecutionMode.drain)


async def main():
    queries = await connect()
    await queries.install()
    await queries.upgrade()
    await queries.enqueue(["note"] * 40, [b"%d" % n for n in range(40)], [n % 2 for n in range(40)])
    ids = await queries.enqueue("other", None, dedupe_key="once")
    try:
        await queries.enqueue("other", None, dedupe_key="once")
    except DuplicateJobError:
        print("duplicate")
    print(await queries.queue_size())
    await queries.mark_job_as_cancelled(ids)
    await asyncio.gather(work(), work())
    print(sorted(done), await queries.job_status(ids), await queries.queue_size())
    print(sum(each.count for each in await queries.log_statistics(1000) if each.status == "successful"))
    await queries.clear_queue()
    await queries.uninstall()


asyncio.run(main())
