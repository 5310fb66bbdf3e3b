import {
  beginTransaction,
  commitTransaction,
  embeddedCaller,
  insertEntity,
  Session,
  unrestricted,
} from '@themisdb/database';
import { expect, test } from 'vitest';
import { withAccounts } from '../testing/accounts.ts';
import { sendRequest } from '../testing/entry-points.ts';
import { TransactionIds } from './transaction-ids.ts';

const outbox = 'CREATE TABLE outbox (n int, tx xid8 DEFAULT pg_current_xact_id())';
const ready = 'SELECT n FROM outbox WHERE tx < pg_snapshot_xmin(pg_current_snapshot())';

test.each([1, 3])('an outbox never reads past an open transaction, on %i shards', (shards) =>
  withAccounts({ shards }, async ({ a, b, c }) => {
    await a.must(`${outbox}; INSERT INTO outbox VALUES (1)`);
    await a.must('BEGIN; INSERT INTO outbox VALUES (2)');
    await b.must('INSERT INTO outbox VALUES (3)');
    expect(await c.must(ready)).toBe('1');
    expect(await c.must('SELECT pg_snapshot_xip(pg_current_snapshot())')).toBe(
      await a.must('SELECT pg_current_xact_id()'),
    );

    await b.must('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM outbox');
    await c.must(
      `BEGIN; DECLARE early CURSOR FOR SELECT count(*) < 3 AND pg_snapshot_xmin(pg_current_snapshot()) > max(tx) FROM outbox`,
    );
    await a.must('COMMIT');
    expect(await c.must('FETCH early')).toBe('f');
    await c.must('COMMIT');
    expect(await b.must(ready)).toBe('1');
    expect(await c.must(ready)).toBe('1, 2, 3');
  }),
);

test('a rollback and a lost connection end their ids', () =>
  withAccounts({}, async ({ a, b, c }) => {
    await a.must(outbox);
    for (const sql of [a, b]) await sql.must('BEGIN; INSERT INTO outbox VALUES (0)');
    await c.must('INSERT INTO outbox VALUES (1)');
    await a.must('ROLLBACK');
    expect(await c.must(ready)).toBe('');
    b.session.close();
    expect(await c.must(ready)).toBe('1');
  }));

test('a transaction that has failed or timed out ends its id without waiting for ROLLBACK', () =>
  withAccounts({}, async ({ a, b, c, env }) => {
    await a.must(outbox);
    await b.must('SET idle_in_transaction_session_timeout = 50');
    for (const sql of [a, b]) await sql.must('BEGIN; INSERT INTO outbox VALUES (0)');
    await c.must('INSERT INTO outbox VALUES (1)');
    await a.must('SAVEPOINT s');
    expect(await a.query('SELECT 1 / 0')).toBe('ERROR 22012');
    await env.timers.sleep(100);
    expect(await c.must(ready)).toBe('');
    await a.must('ROLLBACK TO s; RELEASE s');
    expect(await a.query('SELECT 1 / 0')).toBe('ERROR 22012');
    expect(await c.must(ready)).toBe('1');
  }));

test('concurrent writers never commit below a position that a reader has passed', () =>
  withAccounts({ shards: 3 }, async ({ a, b, c }) => {
    await a.must(outbox);
    let isDone = false;
    const writing = Promise.all(
      [a, b].map(async (sql, i) => {
        const insert = 'INSERT INTO outbox SELECT generate_series(1, 2)';
        for (let n = 0; n < 10; n++)
          await sql.must(i === 0 ? insert : `BEGIN; ${insert}; SELECT pg_sleep(0.002); COMMIT`);
      }),
    ).finally(() => (isDone = true));
    let position = '0';
    let count = 0;
    for (let isLast = false; !isLast;) {
      isLast = isDone;
      const found = await c.must(`SELECT count(*), max(tx) FROM outbox
        WHERE tx > '${position}' AND tx < pg_snapshot_xmin(pg_current_snapshot())`);
      const [rows, last] = found.split('|');
      count += Number(rows);
      position = last || position;
      await c.must('SELECT pg_sleep(0.001)');
    }
    await writing;
    expect(count).toBe(40);
  }));

test('after restarts, ids go on growing although the clock has gone back', () =>
  withAccounts({ shards: 3 }, async ({ a, env, store }) => {
    await a.must(outbox);
    await env.timers.sleep(10);
    const stored = BigInt(await a.must('INSERT INTO outbox VALUES (1) RETURNING tx'));
    const clock = { nowMs: () => env.clock.nowMs() - 60_000, monotonicMs: () => 0 };
    const restart = (): bigint => new TransactionIds({ ...env, clock }, store, 1).assign();
    const second = restart();
    expect(second).toBeGreaterThan(stored);
    await a.must(`INSERT INTO outbox VALUES (2, '${second}')`);
    expect(restart()).toBeGreaterThan(second);
  }));

test('an imported snapshot and a cluster have no snapshot of ids', () =>
  withAccounts({}, async ({ a, b, c }) => {
    const name = await a.must('BEGIN; SELECT pg_export_snapshot()');
    await b.must(`BEGIN ISOLATION LEVEL REPEATABLE READ; SET TRANSACTION SNAPSHOT '${name}'`);
    expect(await b.query('SELECT pg_current_snapshot()')).toBe('ERROR 0A000');
    c.session.engine.host.hasOtherNodes = () => true;
    expect(await c.query('SELECT txid_current_snapshot()')).toBe('ERROR 0A000');
  }));

test('a transaction of the API has one id in all its requests, which is open until it ends', () =>
  withAccounts({}, async ({ a, open }) => {
    await a.must(outbox);
    const caller = embeddedCaller('default', unrestricted);
    const outside = new Session(open, caller);
    const { id: transactionId } = await beginTransaction(outside, {});
    for (const n of [1, 2])
      await insertEntity(new Session(open, { ...caller, transactionId }), 'outbox', { n });
    await a.must('INSERT INTO outbox VALUES (4)');
    expect(await a.must(ready)).toBe('');
    await sendRequest(a.session, { text: 'INSERT INTO outbox VALUES (3)' }, { transactionId });
    await commitTransaction(outside, transactionId, () => null);
    expect(await a.must('SELECT array_agg(n ORDER BY n) FROM outbox GROUP BY tx')).toBe(
      '{1,2,3}, {4}',
    );
    expect(await a.must(ready)).toBe('1, 2, 3, 4');
  }));

test.each([
  [
    'SELECT count(*) INTO found FROM outbox WHERE pg_visible_in_snapshot(tx, pg_current_snapshot())',
  ],
  [
    'ids := pg_current_snapshot(); SELECT count(*) INTO found FROM outbox WHERE pg_visible_in_snapshot(tx, ids)',
  ],
])('a statement of a function has newer ids than its caller: %s', (count) =>
  withAccounts({}, async ({ a, b, env }) => {
    await a.must(`${outbox}; CREATE FUNCTION visible() RETURNS int LANGUAGE plpgsql AS $$
      DECLARE found int; ids pg_snapshot; BEGIN PERFORM pg_advisory_xact_lock(1); ${count}; RETURN found; END $$`);
    const id = await a.must(
      'BEGIN; SELECT pg_advisory_xact_lock(1); INSERT INTO outbox VALUES (1) RETURNING tx',
    );
    const reading = b.must(
      `SELECT n, pg_visible_in_snapshot(('${id}' || left('', n))::xid8, pg_current_snapshot()) FROM visible() n`,
    );
    await env.timers.sleep(100);
    await a.must('COMMIT');
    expect(await reading).toBe('1|f');
  }),
);
