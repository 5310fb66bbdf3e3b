import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { withCountingSql } from '../testing/rows-read.ts';

const rows = byEffort(400, 1_000, 30_000);

/** For each index: the conditions that it serves, with a parameter after the arrow, and others that it must not break. */
const cases: Readonly<Record<string, readonly [served: string, others?: string]>> = {
  'gin (j)': [
    `j @> $1 ← {"all": true, "n": 7.0}; $1 <@ j ← {"o": [{"s": "s7"}]}; j ? 'k7'; j ?| '{k7,k8}'; j ?& '{k7,all}'; j->>'n' = '7';
 j @? '$.o ? (@.s == "s7")'; j @@ '$.n == 7 || $.n == 8'; j ? 'k7' OR j @> '{"n": 9}';
 j @> ANY (ARRAY['{"n": 7}', '{"k8": 1}', NULL]::jsonb[]); j ? ANY ($1) ← {k7,k8}; j ? ANY ('{}') OR j ? 'k7'`,
    `j @> $1 ← {}; j @? '$.n == 7'; j @@ '!($.n == 7)'; j ?& '{}'; j->>'k7' IS NULL;
 j @> ANY (ARRAY['{"n": 7}', '{}']::jsonb[]); j ? ANY (ARRAY['k' || id]); j->>'n' LIKE ANY ('{7%,8}')`,
  ],
  "gin ((j->'o') jsonb_path_ops) WHERE id < 99": [
    `j->'o' @> '[{"s": "s7"}]' AND id + 0 > 0 AND id < 99`,
    `j->'o' @> '[{"s": "s107"}]'`,
  ],
  'gin (a, h, id)': [
    `a @> $1 ← {0,7}; a && '{7,8}'; a <@ '{1}'; a = '{0,7}'; h @> 'k=>7'; id = 7`,
    `a @> '{}'; a <@ '{0,7}'; h ? 'k'`,
  ],
  "btree (('10.0.0.0'::inet + id))": [
    `'10.0.0.0'::inet + id << $1 ← 10.0.0.19/28; '10.0.0.7' >>= '10.0.0.0'::inet + id`,
  ],
  'gist (id, s)': ['id = 7; id BETWEEN 7 AND $1 ← 9', 'id <> 7; s IS NULL'],
  "gist (('10.0.0.0'::inet + id) inet_ops)": [`'10.0.0.0'::inet + id <<= '10.0.0.16/28'`],
  'gist (id, h)': [`id = 7; h @> 'k=>7'`, 'id < 7'],
  'gin (v)': [
    `v @@ $1 ← cat & w7; v @@ 'w77:*'; v @@ 'cat <-> w7 | w8'`,
    `v @@ $1 ← !w7; v @@ 'w7 | !cat'; NOT v @@ 'w7'`,
  ],
  "gist (to_tsvector('english', s))": [
    `to_tsvector('english', s) @@ websearch_to_tsquery($1) ← cats w7 -dog`,
  ],
  'gin (strip(v))': [`strip(v) @@ 'cat & (w7 | w88:*)'`, `strip(v) @@ '!w7'`],
  'gin (md5(s) gin_trgm_ops)': [
    `md5(s) ILIKE '%' || substr(md5('Cats w7'), 9, 6) || '%'; md5(s) ~ left(md5('Cats w7'), 6)`,
    `md5(s) LIKE '%a_'; md5(s) % md5('Cats w7')`,
  ],
};

test.each(byEffort([1], [1, 3], [1, 3]))(
  'a GIN index reads few rows and changes no result, on %i shards',
  longTest,
  (shards) =>
    withCountingSql(shards, async ({ sql, measure }) => {
      await sql.rows(
        'CREATE TABLE t (id int, j jsonb, a int[], h hstore, s text, v tsvector)',
        `INSERT INTO t SELECT i, format('{"all": true, "n": %s, "k%1$s": 1, "o": [{"s": "s%1$s"}]}', i)::jsonb, ARRAY[0, i],
   hstore('k', i::text), 'Cats w' || i, to_tsvector('Cats w' || i) FROM generate_series(1, ${rows}) i`,
        "INSERT INTO t VALUES (-1, '{}', '{}', '', '', ''), (-2, NULL, NULL, NULL, NULL, NULL)",
      );
      const run = (condition: string): ReturnType<typeof measure> => {
        const [text, ...params] = condition.split(' ← ');
        return measure(`SELECT id FROM t WHERE ${text}`, params);
      };
      for (const [index, lists] of Object.entries(cases)) {
        const conditions = lists.flatMap((list, i) =>
          list!.split(';').map((text) => ({ text, isServed: i === 0 })),
        );
        const expected: string[] = [];
        for (const { text } of conditions) expected.push((await run(text)).result);
        await sql.rows(`CREATE INDEX i ON t USING ${index}`);
        for (const [i, { text, isServed }] of conditions.entries()) {
          const { result, rowsRead } = await run(text);
          expect.soft(result, text).toMatch(/^SELECT [1-9]/);
          expect.soft(result, text).toBe(expected[i]);
          if (isServed) expect.soft(rowsRead, text).toBeLessThan(80 * shards + rows / 25);
        }
        await sql.rows('DROP INDEX i');
      }
    }),
);

test('a GIN index on whole documents serves AQL, and follows the writes of a transaction', () =>
  withCountingSql(1, async ({ sql, measure, database }) => {
    const people = await database.createCollection({ name: 'people' });
    await people.insertMany(
      Array.from({ length: 20 }, (_, n) => ({ home: { n }, tags: [`t${n}`] })),
    );
    await sql.rows('CREATE INDEX i ON people USING gin (doc jsonb_path_ops)');
    await sql.rows('DROP INDEX i', ...(await sql.rows("SELECT pg_get_indexdef('i'::regclass)")));
    for (const filter of ['p.home.n == 7', '"t7" IN p.tags', 'p.home.n IN [7, "8"]'])
      expect(
        await measure(`SELECT * FROM aql('FOR p IN people FILTER ${filter} RETURN 1')`),
        filter,
      ).toMatchObject({ result: expect.stringMatching(/^SELECT 1 /), rowsRead: 1 });
    await sql.rows('BEGIN', `UPDATE people SET doc = '{"x": 1}' WHERE doc @> '{"tags": ["t7"]}'`);
    expect(
      await sql.rows(`SELECT doc FROM people WHERE doc @> '{"x": 1}' OR doc @> '{"tags": ["t7"]}'`),
    ).toEqual(['{"x": 1}']);
    await sql.rows('ROLLBACK');
  }));

test('a ctid finds its row by the key until the transaction ends', () =>
  withCountingSql(3, async ({ sql, measure }) => {
    await sql.rows('CREATE TABLE t AS SELECT generate_series(1, 20) n', 'BEGIN');
    const ctids = await sql.rows('SELECT ctid FROM t WHERE n = 7');
    expect((await measure('UPDATE t SET n = 0 WHERE ctid = $1', ctids)).rowsRead).toBe(1);
    expect(await sql.rows('COMMIT', 'SELECT sum(n) FROM t')).toEqual(['203']);
    for (const condition of ['= #', '<> #', 'IN (#, #)', 'NOT IN (SELECT #)', "< '(10,0)'"]) {
      const text = `DELETE FROM t WHERE ctid ${condition.replaceAll('#', `'${ctids[0]}'::tid`)}`;
      await expect(sql.rows(text)).rejects.toThrow('0A000');
    }
  }));

test.each([
  'WHERE ctid IN (SELECT ctid FROM batch)',
  'WHERE ctid = ANY (ARRAY(SELECT ctid FROM batch))',
  'USING batch WHERE t.ctid = batch.ctid',
])('DELETE %s looks up its rows', (clauses) =>
  withCountingSql(3, async ({ sql, measure }) => {
    await sql.rows(
      'CREATE TABLE t (n int PRIMARY KEY)',
      'INSERT INTO t SELECT generate_series(1, 400)',
      'ANALYZE t',
    );
    const batch = 'WITH batch AS MATERIALIZED (SELECT ctid FROM t WHERE n IN (7, 8))';
    expect((await measure(`${batch} DELETE FROM t ${clauses}`, [])).rowsRead).toBeLessThan(10);
    expect(await sql.rows('SELECT count(*) FROM t')).toEqual(['398']);
  }),
);
