import {
  embeddedCaller,
  insertEntity,
  makeDatabase,
  Session,
  unrestricted,
} from '@themisdb/database';
import { expect, test } from 'vitest';
import { withAccounts } from './testing/accounts.ts';

// Simulated time stands still during a computation, so these clocks advance only because they are read.

const isInOrder = (column: string): string => `SELECT count(*), bool_and(${column} > earlier)
  FROM (SELECT *, lag(${column}) OVER (ORDER BY n) AS earlier FROM steps) s`;

test.each([1, 3])('rows sort by clock_timestamp() as they were written, on %i shards', (shards) =>
  withAccounts({ shards }, async ({ a, open }) => {
    await a.must(`CREATE TABLE steps (n int PRIMARY KEY, at timestamptz DEFAULT clock_timestamp());
      DO $$ BEGIN FOR i IN 1..5 LOOP INSERT INTO steps VALUES (i); END LOOP; END $$;
      INSERT INTO steps SELECT generate_series(6, 10);
      INSERT INTO steps VALUES (11), (12);
      INSERT INTO steps SELECT i, clock_timestamp() FROM generate_series(13, 15) i`);
    await a.must('COPY steps (n) FROM STDIN', ['16\n17\n18\n']);
    await makeDatabase(open, 'default').query('FOR n IN 19..21 INSERT { n } INTO steps').all();
    await makeDatabase(open, 'default').transaction(async (tx) => {
      for (const n of [22, 23]) await tx.collection('steps').insert({ n });
    });
    expect(await a.must(isInOrder('at'))).toBe('23|t');
  }),
);

test('now() and statement_timestamp() have microseconds, and defaults agree with them', () =>
  withAccounts({}, async ({ a, open }) => {
    await a.must(
      'CREATE TABLE steps (n int PRIMARY KEY, began timestamptz DEFAULT now(), sent timestamptz DEFAULT statement_timestamp())',
    );
    await a.must('BEGIN');
    for (const n of [1, 2, 3])
      expect(
        await a.must(`INSERT INTO steps VALUES (${n}) RETURNING began = now(),
          sent = statement_timestamp(), began < sent AND sent < clock_timestamp()`),
      ).toBe('t|t|t');
    expect(await a.must(isInOrder('sent'))).toBe('3|t');
    expect(
      await a.must('SELECT xact_start = now() FROM pg_stat_activity WHERE pid = pg_backend_pid()'),
    ).toBe('t');
    await a.must('ROLLBACK');
    for (const n of [1, 2]) await a.must(`INSERT INTO steps VALUES (${n})`);
    const session = new Session(open, embeddedCaller('default', unrestricted));
    for (const n of [3, 4]) await insertEntity(session, 'steps', { n });
    expect(await a.must(isInOrder('began'))).toBe('4|t');
  }));

test('a time series refuses microseconds, but takes the times of the clocks', () =>
  withAccounts({}, async ({ a, open }) => {
    await makeDatabase(open, 'default').createCollection({ name: 'cpu', model: 'timeseries' });
    const insert = 'INSERT INTO cpu (time, value)';
    await a.must(`${insert} VALUES (now(), 1), (current_timestamp - interval '1 s', 2)`);
    await a.must(
      `${insert} SELECT clock_timestamp() + i * interval '1 s', 3 FROM generate_series(1, 2) i`,
    );
    await a.must(
      `${insert} SELECT generate_series(now() - interval '2 h', now() - interval '1 h', '1 h'), 4`,
    );
    await a.must(`${insert} VALUES (statement_timestamp() + interval '1 h', 5)`);
    await a.query(`${insert} VALUES ('2026-01-01 00:00:00.0005+00', 6), (now(), 7)`);
    expect(a.lastMessage).toContain('no whole number of milliseconds');
    expect(await a.must('SELECT count(*) FROM cpu')).toBe('7');
  }));

test('DATE_NOW() of AQL has whole milliseconds', () =>
  withAccounts({}, async ({ open }) => {
    expect(await makeDatabase(open, 'default').query('RETURN DATE_NOW() % 1').all()).toEqual([0]);
  }));
