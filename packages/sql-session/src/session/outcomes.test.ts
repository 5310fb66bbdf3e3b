import { expect, test, vi } from 'vitest';
import { sqlError } from '@themisdb/sql';
import { bump, withAccounts } from '../testing/accounts.ts';

test.each([
  [`BEGIN; ${bump(1)}`, 'COMMIT'],
  ['SELECT', bump(1)],
  [`PREPARE p AS ${bump(1)}`, 'EXECUTE p'],
  [`PREPARE p AS ${bump(1)} RETURNING n`, 'EXECUTE p'],
  ['SELECT', `EXPLAIN ANALYZE ${bump(1)}`],
])(
  'after "%s", a cancellation of "%s" is reported only if it has prevented the commit',
  (before, text) =>
    withAccounts({}, async ({ a, b, stores, env }) => {
      await a.must(before);
      const { pipeline } = stores.get(1)!.context;
      const submit = pipeline.submit.bind(pipeline);
      const spy = vi.spyOn(pipeline, 'submit').mockImplementation((...given) => {
        env.timers.after(0, () => a.session.cancel(sqlError('57014', 'canceling statement')));
        return submit(...given);
      });
      const isCancelled = (await a.query(text)) === 'ERROR 57014';
      await env.timers.sleep(1000);
      expect(spy).toHaveBeenCalled();
      expect(await b.must('SELECT sum(n) FROM t')).toBe(isCancelled ? '0' : '1');
    }),
);

test('a key that collides only with a truncated row is a serialization failure', () =>
  withAccounts({}, async ({ a, b }) => {
    const insert = 'INSERT INTO s DEFAULT VALUES';
    await a.must(`CREATE TABLE s (id serial PRIMARY KEY); ${insert}`);
    await a.must('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM s');
    await b.must('TRUNCATE s RESTART IDENTITY');
    expect(await a.query(insert)).toBe('ERROR 40001');
  }));
