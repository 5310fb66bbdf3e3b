import { once } from 'node:events';
import { program, url } from './installed.mjs';

const { Logger, makeWorkerUtils, run } = program('graphile-worker');
const logger = new Logger(() => (level, message) => {
  if (level === 'error' && !message.includes('on purpose')) console.log(message);
});
const options = { connectionString: url, logger };
const utils = await makeWorkerUtils(options);
await utils.migrate();
const sql = async (text) => (await utils.withPgClient((client) => client.query(text))).rows;

const seen = [];
// With this interval, only a notification can start a job.
const runner = await run({
  ...options,
  concurrency: 3,
  pollInterval: 3_600_000,
  noHandleSignals: true,
  taskList: {
    greet: ({ n }) => void seen.push(n),
    fail: () => Promise.reject(new Error('on purpose')),
  },
});
await once(runner.events, 'pool:listen:success');
const until = async (condition) => {
  while (!(await sql(`SELECT ${condition} AS holds`))[0].holds) await sql('SELECT pg_sleep(0.05)');
};

await sql(`CREATE TABLE users (n int);
  CREATE FUNCTION welcome() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
    PERFORM graphile_worker.add_job('greet', json_build_object('n', NEW.n), queue_name := 'q' || NEW.n % 2);
    RETURN NEW;
  END $$;
  CREATE TRIGGER welcome AFTER INSERT ON users FOR EACH ROW EXECUTE FUNCTION welcome()`);
await sql('INSERT INTO users SELECT generate_series(1, 2)');
await utils.addJobs(
  Array.from({ length: 20 }, (_, n) => ({ identifier: 'greet', payload: { n: n + 3 } })),
);
await until('NOT EXISTS (SELECT FROM graphile_worker.jobs)');
console.log(seen.sort((a, b) => a - b).join());

const failing = await runner.addJob('fail', {}, { maxAttempts: 1 });
await until('EXISTS (SELECT FROM graphile_worker.jobs WHERE last_error IS NOT NULL)');
for (const n of [1, 2])
  await runner.addJob('greet', { n }, { jobKey: 'once', runAt: new Date('2100-01-01') });
await runner.stop();
console.log(
  await sql(
    'SELECT task_identifier, attempts, last_error, key, revision FROM graphile_worker.jobs ORDER BY 1',
  ),
);
console.log(
  (await utils.rescheduleJobs([failing.id], { priority: 5 })).map(({ priority }) => priority),
);
console.log(
  (await utils.completeJobs([failing.id])).length,
  await sql("SELECT payload FROM graphile_worker.remove_job('once')"),
);
await utils.cleanup({ tasks: ['GC_TASK_IDENTIFIERS', 'GC_JOB_QUEUES', 'DELETE_PERMAFAILED_JOBS'] });
await utils.release();
