// Searches of a transaction that has written to the table.
import { Prng } from '@themisdb/base';
import { withDatabase } from '@themisdb/database/testing';
import { BufferedRecord } from '@themisdb/storage/format';
import { alwaysStaged, withThresholds } from '@themisdb/testing';
import { longTest, seedsByEffort } from '@themisdb/testing/effort';
import { expect, onTestFinished, test, vi } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

const columns = 'id int PRIMARY KEY, b text, e vector(2), at geography';
const indexes = ["gin (to_tsvector('simple', b))", 'hnsw (e vector_l2_ops)', 'gist (at)']
  .map((each) => `CREATE INDEX ON indexed USING ${each};`)
  .join('');
const valuesOf = (n: string): string =>
  `'w' || ${n} % 7 || repeat(' x' || ${n} % 5, 1 + ${n} % 3), ARRAY[${n} % 97, ${n} % 89]::vector,
  ST_MakePoint(${n} % 97 / 10.0, ${n} % 89 / 10.0)::geography`;

test.each(seedsByEffort(1, 2, 40))(
  'searches see the writes that a scan sees, with seed %i',
  longTest,
  (seed) =>
    withDatabase({ shards: seed % 2 === 0 ? 1 : 3 }, async ({ open }) => {
      const random = new Prng(seed);
      const pick = (count: number): number => random.u32() % count;
      const sql = new TestConnection(open);
      const onBoth = async (text: string): Promise<void> => {
        const expected = await sql.must(text.replaceAll('TABLE', 'plain'));
        expect(await sql.must(text.replaceAll('TABLE', 'indexed')), text).toBe(expected);
      };
      const insert = (from: number, count: number): string =>
        `INSERT INTO TABLE SELECT n, ${valuesOf('n')} FROM generate_series(${from}, ${from + count - 1}) n`;
      const matches = (): string => `to_tsvector('simple', b) @@ 'w${pick(7)} & x${pick(5)}'`;
      await sql.must(
        `CREATE TABLE plain (${columns}); CREATE TABLE indexed (${columns}); ${indexes}`,
      );
      await onBoth(insert(0, 200));
      await sql.must('BEGIN; SAVEPOINT s');
      for (let round = 1; round <= 20; round++) {
        const write = [
          insert(100 * round + 100, 1 + pick(60)),
          insert(100 * round + 100, 1),
          `UPDATE TABLE SET (b, e, at) = (${valuesOf(`(id + ${round})`)}) WHERE ${matches()}`,
          `DELETE FROM TABLE WHERE id % 23 = ${pick(23)}`,
        ][pick(4)]!;
        await (round % 12 === 0
          ? withThresholds(alwaysStaged, () => onBoth(write))
          : onBoth(write));
        if (pick(3) === 0) await sql.must(pick(3) === 0 ? 'ROLLBACK TO s' : 'SAVEPOINT s');
        const rank = `ts_rank(to_tsvector('simple', b), 'x${pick(5)}')`;
        for (const query of [
          `SELECT id FROM TABLE WHERE ${matches()}`,
          `SELECT count(*) FROM TABLE WHERE ${matches()}`,
          `SELECT id FROM TABLE WHERE ${matches()} ORDER BY ${rank} DESC, id LIMIT 4`,
          `SELECT e <-> '[${round},9]' AS d FROM TABLE ORDER BY d LIMIT 5`,
          `SELECT id FROM TABLE WHERE ST_DWithin(at, 'POINT(${pick(9)} 4)', 90000)`,
          `SELECT at <-> 'POINT(${pick(9)} 2)' AS d FROM TABLE ORDER BY d LIMIT 5`,
        ])
          await onBoth(query);
      }
    }),
);

test('an import that searches before each insert reads each of its rows a few times', () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE TABLE indexed (id int, b text);
      CREATE INDEX ON indexed USING gin (to_tsvector('simple', b));
      INSERT INTO indexed SELECT n, 'old' || n FROM generate_series(1, 200) n`);
    const read = vi.spyOn(BufferedRecord.prototype, 'read');
    onTestFinished(() => read.mockRestore());
    const rows = 300;
    await sql.must(`DO $$ BEGIN FOR n IN 1..${2 * rows} LOOP BEGIN
      PERFORM FROM indexed WHERE to_tsvector('simple', b) @@ to_tsquery('simple', 'w' || (n + 1) / 2);
      IF NOT FOUND THEN INSERT INTO indexed VALUES (n, 'w' || (n + 1) / 2); END IF;
      IF n % 50 = 0 THEN INSERT INTO indexed VALUES (0, 'w' || n); RAISE 'undone'; END IF;
    EXCEPTION WHEN raise_exception THEN NULL; END; END LOOP; END $$`);
    expect(read.mock.calls.length).toBeGreaterThan(rows);
    expect(read.mock.calls.length).toBeLessThan(10 * rows);
    expect(await sql.must("SELECT count(*) FROM indexed WHERE b LIKE 'w%'")).toBe(`${rows}`);
  }));
