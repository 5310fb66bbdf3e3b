import asyncio
import logging

import procrastinate

print(procrastinate.__version__)
logging.getLogger("procrastinate.worker").setLevel(logging.CRITICAL)
app = procrastinate.App(connector=procrastinate.PsycopgConnector())
done = asyncio.Queue()


@app.task(name="note")
async def note(n):
    done.put_nowait(n)


@app.task(name="fail", retry=2)
async def fail():
    raise ValueError


async def main():
    async with app.open_async():
        jobs = app.job_manager
        await app.schema_manager.apply_schema_async()
        await note.configure(lock="in order").batch_defer_async(*({"n": n} for n in range(10)))
        await fail.defer_async()
        once = note.configure(queueing_lock="once", schedule_in={"days": 1})
        later = await once.defer_async(n=-1)
        try:
            await once.defer_async(n=-1)
        except procrastinate.exceptions.AlreadyEnqueued as error:
            print(error)
        print(await jobs.cancel_job_by_id_async(later))
        await app.run_worker_async(wait=False)
        print([done.get_nowait() for _ in range(10)])
        print(list(await jobs.list_tasks_async()), list(await jobs.list_locks_async()))
        print([(job.status, job.attempts) for job in await jobs.list_jobs_async(task="fail")])
        options = {"concurrency": 3, "fetch_job_polling_interval": 600, "install_signal_handlers": False}
        workers = [asyncio.create_task(app.run_worker_async(**options)) for _ in range(2)]
        await asyncio.sleep(2)
        for n in range(40):
            await note.defer_async(n=n)
        print(sorted([await asyncio.wait_for(done.get(), 30) for _ in range(40)]))
        for worker in workers:
            worker.cancel()
        await asyncio.wait(workers)
        print(list(await jobs.get_stalled_jobs()))
        await jobs.delete_old_jobs(nb_hours=0)
        print(list(await jobs.list_queues_async()))


asyncio.run(main())
