import { themisError } from '@themisdb/protocol';
import { TestSql } from '@themisdb/sql-session/testing';
import { expect, test, vi } from 'vitest';
import { memoryStateStore, runJobs } from '../testing/jobs.ts';
import { withDatabase } from '../testing/test-database.ts';
import type { JobAttempt, JobType } from './job-registry.ts';
import { indexBuilds, migrations } from './schema-jobs.ts';

const typeOf = (resume: JobType['resume']): JobType => ({ name: 'test', describe: String, resume });

test('a new leader resumes from the checkpoint, and the deposed one can neither save nor end the job', () =>
  withDatabase({}, async ({ env }) => {
    const store = memoryStateStore();
    const attempts: JobAttempt[] = [];
    const type = typeOf(async (attempt) => {
      await attempt.save(attempts.push(attempt));
      await env.timers.sleep(5000);
      return { result: attempt.job.attempts };
    });
    const old = runJobs(env, type, store);
    await old.submit('test', {});
    const next = runJobs(env, type, store);
    await env.timers.sleep(1000);
    expect(attempts.map(({ checkpoint }) => checkpoint)).toEqual([undefined, 1]);
    await expect(attempts[0]!.save(9)).rejects.toThrow('another node');
    await old.close();
    expect(await next.list()).toMatchObject([{ state: 'running' }]);
    await env.timers.sleep(1000);
    expect(await next.list()).toMatchObject([{ state: 'done', result: 2 }]);
    await next.close();
  }));

test('the jobs of a type run in turn, report their progress, and are cancelled and limited', () =>
  withDatabase({}, async ({ env }) => {
    const jobs = runJobs(
      env,
      typeOf(({ report, signal }) => {
        report({ phase: 'waiting', done: 1 });
        return env.timers.sleep(1e6, signal);
      }),
    );
    for (let n = 0; n < 20; n++) await jobs.submit('test', n);
    await expect(jobs.submit('test', 20)).rejects.toMatchObject({ code: 'LIMIT_EXCEEDED' });
    await jobs.cancel(1);
    await env.timers.sleep(1000);
    expect((await jobs.list()).slice(-3)).toMatchObject([
      { attempts: 0 },
      { progress: { done: 1 } },
      { state: 'cancelled' },
    ]);
    await jobs.close();
  }));

test.each([
  ['NO_LEADER', 8],
  ['BACKUP_CORRUPT', 1],
] as const)('a job that fails with %s gets %i attempts', (code, attempts) =>
  withDatabase({}, async ({ env }) => {
    const jobs = runJobs(
      env,
      typeOf(() => Promise.reject(themisError(code, { message: 'no' }))),
    );
    await jobs.submit('test', {});
    await env.timers.sleep(60_000);
    expect(await jobs.list()).toMatchObject([{ state: 'failed', attempts, error: { code } }]);
    await jobs.close();
  }),
);

test.each([
  ['done', 'text'],
  ['failed', 'integer'],
  ['cancelled', 'integer'],
])('a migration is listed until it is %s', (state, type) =>
  withDatabase({ shards: 2 }, async ({ env, open }) => {
    const [jobs, sql] = [runJobs(env, migrations(open)), new TestSql(open)];
    await sql.rows('CREATE TABLE t AS SELECT 1 AS n', 'BEGIN', 'ALTER TABLE t ALTER n TYPE text');
    await env.timers.sleep(1000);
    expect(await jobs.list()).toMatchObject([
      { progress: { phase: 'copying', done: 1, total: 1 } },
    ]);
    if (state === 'cancelled') await jobs.cancel(1);
    const [end] = await Promise.allSettled([sql.rows(state === 'failed' ? 'ROLLBACK' : 'COMMIT')]);
    expect(end.status).toBe(state === 'cancelled' ? 'rejected' : 'fulfilled');
    await env.timers.sleep(2000);
    expect([await jobs.list(), await sql.rows('SELECT pg_typeof(n) FROM t')]).toMatchObject([
      [{ state }],
      [type],
    ]);
    await jobs.close();
  }),
);

test.each([
  ['done', 1],
  ['cancelled', 0],
])('an index build is listed until it is %s', (state, indexes) =>
  withDatabase({}, async ({ env, open, database, stores }) => {
    const jobs = runJobs(env, indexBuilds(open));
    const notes = await database.createCollection({ name: 'notes' });
    vi.spyOn(stores.get(1)!.context.searchIndexes, 'loaded').mockImplementation(() =>
      env.timers.sleep(2000),
    );
    const building = Promise.allSettled([notes.createIndex({ type: 'persistent', fields: ['n'] })]);
    await env.timers.sleep(1000);
    expect(await jobs.list()).toMatchObject([
      { state: 'running', progress: { phase: 'indexing' } },
    ]);
    if (state === 'cancelled') await jobs.cancel(1);
    await building;
    await env.timers.sleep(1000);
    expect([await jobs.list(), notes.info().indexes.length]).toMatchObject([[{ state }], indexes]);
    await jobs.close();
  }),
);
