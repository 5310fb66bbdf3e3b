import { expect, test, vi } from 'vitest';
import { CommittedRecord } from '@themisdb/storage/format';
import { withThresholds } from '@themisdb/testing';
import { longTest } from '@themisdb/testing/effort';
import { withCountingSql } from '../testing/rows-read.ts';
import { TestConnection } from '../testing/sql-connection.ts';

const dimensions = 24;
const textOf = (seed: number): string =>
  `[${Array.from({ length: dimensions }, (_, i) => Math.sin(seed * (i + 1))).join()}]`;
const lines = Array.from({ length: 300 }, (_, id) => `${id}\t${textOf(id + 1)}\n`);
const create = `CREATE TABLE items (id int PRIMARY KEY, e vector(${dimensions}))`;

/** Finding the shortest digits of a float rounds it at least once, and so does taking it back. */
async function roundingsOf(work: () => Promise<unknown>): Promise<number> {
  const fround = vi.spyOn(Math, 'fround');
  await work();
  const { length } = fround.mock.calls;
  fround.mockRestore();
  return length;
}

test('searches read the stored floats, without finding their digits', longTest, () =>
  withCountingSql(1, async ({ sql, open, measure }) => {
    await sql.rows(create);
    await new TestConnection(open).must('COPY items FROM STDIN', lines);
    const search = (): Promise<unknown> =>
      measure('SELECT id FROM items ORDER BY e <=> $1 LIMIT 10', [textOf(0.5)]);
    const inColumns = { programRowsMax: 0, columnRowsMin: 1 };
    await withThresholds(inColumns, search);
    const exact = await roundingsOf(() => withThresholds(inColumns, search));
    // The first few rows of a scan are read one by one.
    expect(exact).toBeLessThan((lines.length / 4) * dimensions);
    await sql.rows('CREATE INDEX ON items USING hnsw (e vector_cosine_ops)');
    await search();
    expect(await roundingsOf(search)).toBeLessThan(10 * dimensions);
  }),
);

test.each([1, 3])('rows from an index keep their stored floats, on %i shards', (shards) =>
  withCountingSql(shards, async ({ sql, open }) => {
    await sql.rows('CREATE TABLE owned (id int PRIMARY KEY, owner int, e vector(3), r real[])');
    await sql.rows(
      `INSERT INTO owned SELECT i, i % 20, ARRAY[i / 10.0, 1e20, -0.3]::vector, ARRAY[i / 10.0]
        FROM generate_series(1, 200) i`,
      'CREATE INDEX ON owned (owner)',
    );
    const nearest = "FROM owned WHERE owner = 1 ORDER BY e <-> '[4,1e20,0]' LIMIT 2";
    const read = vi.spyOn(CommittedRecord.prototype, 'readPaths');
    expect(await sql.rows(`SELECT id, e, r ${nearest}`)).toEqual([
      '41|[4.1,1e+20,-0.3]|{4.1}',
      '21|[2.1,1e+20,-0.3]|{2.1}',
    ]);
    const paths = read.mock.calls.flatMap(([reader]) => reader.paths);
    read.mockRestore();
    const asReals = paths.filter(({ acceptsReals }) => acceptsReals === true);
    expect(new Set(asReals.map(({ steps }) => steps.join()))).toEqual(new Set(['e']));
    expect(
      await sql.rows(`SELECT to_jsonb(e::real[])->0, to_jsonb(owned)->'r' ${nearest}`),
    ).toEqual(['4.1|[4.1]', '2.1|[2.1]']);
    const inAql = "SELECT value FROM aql('FOR d IN owned FILTER d.id == 41 RETURN d.e[0]')";
    expect(await new TestConnection(open).must(inAql)).toBe('4.1');
  }),
);

test('the distances of a column equal those of single vectors', longTest, () =>
  withCountingSql(1, async ({ sql, open }) => {
    await sql.rows(create);
    const odd = [`300\t[${'0,'.repeat(dimensions - 1)}0]\n`, '301\t\\N\n'];
    await new TestConnection(open).must('COPY items FROM STDIN', [...lines, ...odd]);
    for (const target of [`'${textOf(7)}'`, "'[1,2]'", 'NULL::vector'])
      for (const distance of [`e <=> %`, `% <-> e`, `e <#> %`, `l1_distance(e, %)`]) {
        const outcomeWith = (columnRowsMin: number): Promise<unknown> =>
          withThresholds({ programRowsMax: 0, columnRowsMin }, () =>
            sql.outcome(`SELECT ${distance.replace('%', target)} AS d FROM items ORDER BY d`),
          );
        expect(await outcomeWith(1), distance).toEqual(await outcomeWith(Infinity));
      }
  }),
);

test('COPY stores a vector as INSERT does', () =>
  withCountingSql(1, async ({ sql, open }) => {
    const connection = new TestConnection(open);
    await sql.rows('CREATE TABLE v (id int PRIMARY KEY, e vector(2))');
    const texts = ['[0.1,-0]', '[1e20,16777217.0001]', ' [.5, +1]', '[1]', '[1e-46,1]', '[1,"2"]'];
    const read = `SELECT e::text, (SELECT value FROM aql('FOR d IN v RETURN d.e')) FROM v`;
    for (const text of texts) {
      const outcomes: string[] = [];
      for (const write of [
        () => connection.query('COPY v FROM STDIN', [`1\t${text}\n`]),
        () => connection.query(`INSERT INTO v VALUES (1, ' ${text}')`),
      ]) {
        const outcome = await write();
        outcomes.push(outcome.startsWith('ERROR') ? outcome : await connection.must(read));
        await connection.must('DELETE FROM v');
      }
      expect(outcomes[0], text).toBe(outcomes[1]);
    }
  }));
