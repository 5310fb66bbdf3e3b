// The work that locking reads take. Their outcomes are compared with PostgreSQL's in interleavings/locks.txt.
import { withDatabase } from '@themisdb/database/testing';
import { makeMemoryEngine } from '@themisdb/kv';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';

const setup = `CREATE TABLE t (a int, b int, n int, PRIMARY KEY (a, b));
  INSERT INTO t SELECT i / 100, i % 100, 0 FROM generate_series(0, 399) i`;

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  test('a locking read by key runs once, also after a wait, and so does a read after a hot update', () =>
    withDatabase({ shards }, async ({ open, env }) => {
      await new TestConnection(open).must(setup);
      // All shards have to learn the outcome of the insert.
      await env.timers.sleep(1000);
      env.disk.slowDown(5);
      const clients = Array.from({ length: 6 }, async (_, client) => {
        const sql = new TestConnection(open);
        const read = 'SELECT n FROM t WHERE a = 1 AND b = 2';
        for (let i = 0; i < 5; i++) {
          await sql.must('BEGIN');
          const n = client < 3 ? 'n' : await sql.must(`${read} LIMIT ${i + 1} FOR UPDATE`);
          await sql.must(`UPDATE t SET n = ${n} + 1 WHERE a = 1 AND b = 2; ${read}; COMMIT`);
        }
      });
      await Promise.all(clients);
      expect(await new TestConnection(open).must('SELECT sum(n) FROM t')).toBe('30');
      expect(open.store.lockCounts.repeats).toBe(0);
    }));

  test('a row that is locked already costs no lock request', () =>
    withDatabase({ shards }, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(setup);
      for (const [i, rows] of [
        'a = 1 AND b = 2',
        '(a, b) IN ((1, 2), (3, 4))',
        'a = 1 AND b > 1 ORDER BY b LIMIT 1',
      ].entries()) {
        await sql.must(`BEGIN; SELECT n FROM t WHERE ${rows} FOR UPDATE`);
        const { requests } = open.store.lockCounts;
        await sql.must('SELECT n FROM t WHERE a = 1 AND b = 2 FOR SHARE');
        expect(await sql.must('UPDATE t SET n = n + 1 WHERE a = 1 AND b = 2 RETURNING n')).toBe(
          `${i + 1}`,
        );
        await sql.must(`UPDATE t SET n = n WHERE (a, b) IN (SELECT a, b FROM t WHERE ${rows})`);
        expect(open.store.lockCounts.requests, rows).toBe(requests);
        await sql.must('COMMIT');
      }
    }));
});

test('a lookup by key follows the parameters of its LIMIT', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(setup);
    const outcomes = [];
    for (const limit of ['2 OFFSET 1', '1 OFFSET 0', '0 OFFSET 0', '1 OFFSET 1', '5 OFFSET 0'])
      outcomes.push(
        await sql.query(`SELECT b FROM t WHERE a = 1 AND b = 2 LIMIT ${limit} FOR UPDATE`),
      );
    expect(outcomes).toEqual(['', '2', '', '', '2']);
  }));

test('a list of composite keys is one fetch, without an index scan', () => {
  const engine = makeMemoryEngine();
  return withDatabase({ files: { engine, directory: 'log' } }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(setup);
    for (const [condition, rows] of [
      ['(a, b) IN ((1, 2), (3, 4), (1, 2), (9, 9))', '1|2, 3|4'],
      ['b = 2 AND a = 1 OR a = 3 AND b = 4 AND n > 0', '1|2'],
      ['(b, a) IN ((2, 1), (4, NULL), (4, 1))', '1|2, 1|4'],
    ]) {
      const text = `SELECT a, b FROM t WHERE (${condition}) AND n = 0`;
      await sql.must(text);
      const { scans } = engine.stats();
      expect(await sql.must(text)).toBe(rows);
      expect(engine.stats().scans, condition).toBe(scans);
    }
  });
});

test('with eight workers, a job takes at most 0.8 repeats and 20 rows', longTest, () => {
  const jobs = 160;
  let rowsRead = 0;
  return withDatabase(
    { onFinish: ({ stats }) => void (rowsRead += stats.scannedIndex + stats.scannedFull) },
    async ({ open, env }) => {
      await new TestConnection(open)
        .must(`CREATE TABLE jobs (id int PRIMARY KEY, due int, payload text);
        CREATE INDEX ON jobs (due); INSERT INTO jobs SELECT i, i FROM generate_series(1, 1000) i`);
      const done = new Set<string>();
      const workers = Array.from({ length: 8 }, async () => {
        const sql = new TestConnection(open);
        const send = (text: string): Promise<string> =>
          env.timers.sleep(env.prng.float()).then(() => sql.must(text));
        for (let i = 0; i < jobs / 8; i++) {
          const id = await send(
            'BEGIN; SELECT id FROM jobs ORDER BY due LIMIT 1 FOR UPDATE SKIP LOCKED',
          );
          done.add(id);
          await send(`DELETE FROM jobs WHERE id = ${id}`);
          await send('COMMIT');
        }
      });
      await Promise.all(workers);
      expect(done.size).toBe(jobs);
      expect(open.store.lockCounts.repeats / jobs).toBeLessThan(0.8);
      expect(rowsRead / jobs).toBeLessThan(20);
    },
  );
});

test('a row that a second condition on its key rejects is not locked', () =>
  withDatabase({}, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(setup);
    await sql.must('BEGIN; SELECT n FROM t WHERE a = 1 AND b = 2 AND b = 3 FOR UPDATE');
    const free = 'SELECT count(*) FROM (SELECT FROM t WHERE a = 1 FOR UPDATE SKIP LOCKED) AS free';
    expect(await new TestConnection(open).must(free)).toBe('100');
    await sql.must('COMMIT');
  }));
