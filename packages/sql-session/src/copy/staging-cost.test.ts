import { describe, expect, test, vi } from 'vitest';
import { withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { verify } from '@themisdb/storage';
import { TestConnection } from '../testing/sql-connection.ts';

const rows = 240;
const thresholds = { stagedShare: 1e-4, stagedItems: 40 };

/** Runs a statement, and counts the layers that it opens and the keys that it looks up in them. */
async function stagingOf(
  { stores }: TestDatabase,
  statement: () => Promise<unknown>,
): Promise<{ layers: number; files: number; lookups: number }> {
  const spy = vi.spyOn(stores.get(1)!.participant, 'stage');
  await statement();
  const callsOf = (wanted: string): unknown[] =>
    spy.mock.calls.flatMap(([name, argument]) => (name === wanted ? [argument] : []));
  const lookups = (callsOf('getNewest') as { keys: unknown[] }[]).flatMap(({ keys }) => keys);
  return {
    layers: callsOf('openArea').length,
    files: callsOf('addRun').length,
    lookups: lookups.length,
  };
}

test('a DELETE that is staged in many rounds reads each row once, and none of them in its layer', () =>
  withDatabase({ thresholds }, async (opened) => {
    const sql = new TestConnection(opened.open);
    await sql.must(
      `CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t SELECT generate_series(1, ${rows})`,
    );
    const reads = vi.spyOn(opened.files.engine, 'multiGet');
    const { files, lookups } = await stagingOf(opened, () => sql.must('DELETE FROM t'));
    expect(files).toBeGreaterThan(10);
    expect(lookups).toBeLessThan(rows / 10);
    expect(reads.mock.calls.flatMap(([keys]) => keys).length).toBeLessThan(1.2 * rows);
    expect(await sql.must('SELECT count(*) FROM t')).toBe('0');
  }));

test('a REMOVE that ignores errors keeps one layer for each table of its cascade', () =>
  withDatabase({ thresholds }, async (opened) => {
    const sql = new TestConnection(opened.open);
    await sql.must(`CREATE TABLE p (id int PRIMARY KEY); INSERT INTO p SELECT generate_series(1, ${rows});
      CREATE TABLE c (id int PRIMARY KEY REFERENCES p ON DELETE CASCADE); INSERT INTO c SELECT id FROM p`);
    const remove = `FOR id IN 1..${rows + 10} REMOVE TO_STRING(id) IN p OPTIONS { ignoreErrors: true }`;
    const { layers, files, lookups } = await stagingOf(opened, () =>
      opened.database.query(remove).all(),
    );
    expect(files).toBeGreaterThan(10);
    expect(layers).toBe(2);
    expect(lookups).toBeLessThan(rows / 10);
    expect(await sql.must('SELECT count(*) FROM (TABLE p UNION ALL TABLE c) r')).toBe('0');
  }));

describe.each([1, 3])('a large commit on %i shards', (shards) => {
  const inserts = Array.from(
    { length: 6 },
    (_, n) => `INSERT INTO t SELECT generate_series(${10 * n + 1}, ${10 * n + 10})`,
  ).join(';');

  function withTable(
    body: (opened: TestDatabase, sql: TestConnection, other: TestConnection) => Promise<void>,
  ): Promise<void> {
    return withDatabase(
      { shards, thresholds: { stagedItems: 50, stagedRowsMin: 50 } },
      async (opened) => {
        const sql = new TestConnection(opened.open);
        await sql.must('CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (0), (-1)');
        await body(opened, sql, new TestConnection(opened.open));
        expect((await verify(...opened.stores.values())).faults).toEqual([]);
      },
    );
  }

  test.each(['READ COMMITTED', 'SERIALIZABLE'])('is staged at %s', (level) =>
    withTable(async (opened, sql, other) => {
      await sql.must(`BEGIN ISOLATION LEVEL ${level}; ${inserts}; DELETE FROM t WHERE id = 0`);
      await other.must('INSERT INTO t VALUES (100)');
      expect((await stagingOf(opened, () => sql.must('COMMIT'))).files).toBeGreaterThan(0);
      expect(await other.must('SELECT count(*), sum(id) FROM t')).toBe('62|1929');
    }),
  );

  test.each([
    [60, true],
    [61, false],
  ])('beside a search index of %i rows is staged: %s', (count, isStaged) =>
    withTable(async (opened, sql) => {
      await sql.must(
        `ALTER TABLE t ADD words tsvector DEFAULT 'w'; CREATE INDEX ON t USING gin (words)`,
      );
      await sql.must(`INSERT INTO t SELECT generate_series(101, 130)`);
      await sql.must(`INSERT INTO t SELECT generate_series(131, ${98 + count})`);
      await sql.must(`BEGIN; ${inserts}`);
      expect((await stagingOf(opened, () => sql.must('COMMIT'))).files > 0).toBe(isStaged);
      expect(await sql.must(`SELECT count(*) FROM t WHERE words @@ 'w'`)).toBe(`${count + 60}`);
    }),
  );

  test('is staged in a co-located namespace, on its shard alone', () =>
    withTable(async ({ open, stores }, sql) => {
      await open.store.setColocated('default', true);
      await sql.must(`BEGIN; ${inserts}`);
      const spies = [...stores.values()].map(({ participant }) => vi.spyOn(participant, 'stage'));
      await sql.must('COMMIT');
      expect(spies.filter(({ mock }) => mock.calls.length > 0)).toHaveLength(1);
      expect(await sql.must('SELECT count(*), sum(id) FROM t')).toBe('62|1829');
    }));

  test('does not wait for another writer of its table', () =>
    withTable(async (opened, sql, other) => {
      await other.must('BEGIN; DELETE FROM t WHERE id = -1');
      await sql.must(`BEGIN; ${inserts}`);
      expect((await stagingOf(opened, () => sql.must('COMMIT'))).layers).toBe(0);
      await other.must('COMMIT');
      expect(await other.must('SELECT count(*), sum(id) FROM t')).toBe('61|1830');
    }));

  test.each([false, true])('without row locks succeeds if the table has changed: %s', (isChanged) =>
    withTable(async (opened, _, other) => {
      let attempts = 0;
      const { layers } = await stagingOf(opened, () =>
        opened.database.transaction(async (transaction) => {
          attempts++;
          for (const from of [1, 31])
            await transaction.query(`FOR id IN ${from}..${from + 29} INSERT { id } INTO t`).all();
          if (isChanged) await other.must('INSERT INTO t VALUES (100)');
        }),
      );
      expect([attempts, layers]).toEqual([1, isChanged ? 0 : 1]);
      expect(await other.must('SELECT count(*) FROM t')).toBe(isChanged ? '63' : '62');
    }),
  );
});
