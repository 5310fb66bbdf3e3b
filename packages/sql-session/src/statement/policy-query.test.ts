import { withDatabase } from '@themisdb/database/testing';
import { longTest } from '@themisdb/testing/effort';
import { expect, test, vi } from 'vitest';
import { TestConnection } from '../testing/sql-connection.ts';

const table = `CREATE ROLE ann; CREATE TABLE t (id int PRIMARY KEY, who text, price numeric(6, 2), at timestamptz, facts jsonb, word text);
  GRANT ALL ON t TO ann; ALTER TABLE t ENABLE ROW LEVEL SECURITY`;
const insert = (
  who: string,
): string => `INSERT INTO t SELECT g, ${who}, nullif(g % 7, 0) / 2.0, to_timestamp(g), jsonb_build_object('n', g % 5),
  CASE WHEN g % 3 = 0 THEN 'hidden' ELSE (g % 4)::text END FROM generate_series(1, 600) g`;

test.each(["who = 'ann'", 'id IN (SELECT g FROM generate_series(1, 600) g WHERE g % 3 > 0)'])(
  'a scan under the policy %s has the results of that condition',
  longTest,
  (condition) =>
    withDatabase({ shards: 1 }, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(`${table}; ${insert("CASE WHEN g % 3 > 0 THEN 'ann' END")}; CREATE POLICY p ON t USING (${condition});
        CREATE TABLE same AS SELECT * FROM t WHERE ${condition}; GRANT ALL ON same TO ann; SET ROLE ann`);
      for (const query of [
        'SELECT count(*) FROM t',
        "SELECT facts -> 'n', sum(price), max(at) FROM t GROUP BY 1",
        // A dictionary of the column still has the hidden value.
        'SELECT sum(word::int) FROM t WHERE word::int > 0',
        'UPDATE t SET price = 1 WHERE price > 2.5 RETURNING id, facts',
      ])
        expect(await sql.must(query)).toBe(await sql.must(query.replace(/\bt\b/, 'same')));
    }),
);

test('an insert tests its rows together, and still refuses a single one', () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`${table}; CREATE POLICY p ON t USING (who = current_user); SET ROLE ann`);
    expect(await sql.query(insert("CASE WHEN g <> 555 THEN 'ann' END"))).toBe('ERROR 42501');
    const start = vi.spyOn(open.queries, 'start');
    expect(await sql.must(insert("'ann'"))).toBe('INSERT 0 600');
    expect(start.mock.calls.length).toBeLessThan(10);
  }));

test('a volatile function in a policy sees the earlier rows of its statement', () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`${table}; CREATE FUNCTION used() RETURNS int8 SECURITY DEFINER LANGUAGE sql AS 'SELECT count(*) FROM t';
      CREATE POLICY p ON t USING (true) WITH CHECK (used() < 3); SET ROLE ann`);
    expect(await sql.query('INSERT INTO t SELECT generate_series(1, 4)')).toBe('ERROR 42501');
    expect(await sql.query('INSERT INTO t SELECT generate_series(1, 3)')).toBe('INSERT 0 3');
  }));

test.each([
  ['a primary key', '(id int PRIMARY KEY, n int)'],
  ['a unique index', '(id int UNIQUE, n int)'],
  [
    'a partition',
    '(id int PRIMARY KEY, n int) PARTITION BY RANGE (id); CREATE TABLE rest PARTITION OF t DEFAULT',
  ],
])('a conflict with a hidden row in %s reveals only its key', (_, definition) =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`CREATE ROLE ann; CREATE TABLE t ${definition}; INSERT INTO t VALUES (1, 99), (2, 2);
      GRANT ALL ON t TO ann; ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON t USING (n < 50); SET ROLE ann`);
    const upsert = 'INSERT INTO t VALUES (1, 0), (2, 5), (3, 5) ON CONFLICT (id) DO UPDATE';
    const set = 'SET n = t.n + 10 / excluded.n';
    for (const where of ['', 'WHERE t.id = 1', 'WHERE t.n = 2', 'WHERE t::text::int = 0']) {
      expect(await sql.query(`${upsert} ${set} ${where}`), where).toBe('ERROR 42501');
      expect(sql.lastMessage).toBe(
        'new row violates row-level security policy (USING expression) for table "t"',
      );
    }
    expect(await sql.must(`${upsert} ${set} WHERE t.id > 1 RETURNING *`)).toBe('2|4, 3|5');
    await sql.must(`${upsert} ${set} WHERE EXISTS (SELECT FROM t o WHERE o.id = t.id)`);
    expect(await sql.must('RESET ROLE; TABLE t')).toBe('1|99, 2|6, 3|7');
  }),
);

test.each([
  ['', 'id > 5'],
  ['NULLS NOT DISTINCT', 'id > 5'],
  ['NULLS NOT DISTINCT', "id IN (6, 7, 8) OR word LIKE '7%'"],
  ['', 'twice(id) > 10'],
])(
  'an upsert computes no key for the rows outside a partial index %s WHERE %s',
  (nulls, predicate) =>
    withDatabase({ shards: 1 }, async ({ open }) => {
      const sql = new TestConnection(open);
      await sql.must(`${table}; INSERT INTO t (id, word) SELECT -g, 'secret' FROM generate_series(1, 300) g;
      CREATE FUNCTION twice(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN n * 2; END';
      CREATE UNIQUE INDEX ON t ((word::numeric)) ${nulls} WHERE ${predicate};
      CREATE POLICY p ON t USING (id > 0); SET ROLE ann`);
      const upsert = (rows: string, action: string): Promise<string> =>
        sql.must(`INSERT INTO t (id, word) VALUES ${rows}
        ON CONFLICT ((word::numeric)) WHERE ${predicate} DO ${action} RETURNING id`);
      expect(await upsert("(1, 'a'), (6, '7'), (7, '7')", 'NOTHING')).toBe('1, 6');
      expect(await upsert("(2, 'a'), (7, '7'), (8, '8')", "UPDATE SET word = '9'")).toBe('2, 6, 8');
    }),
);

test('a duplicate of a hidden row outside the conflict target violates its constraint', () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(`${table}; CREATE UNIQUE INDEX ON t (word); INSERT INTO t (id, word) VALUES (1, 'a');
      CREATE POLICY p ON t USING (id > 1); SET ROLE ann`);
    const upsert = "INSERT INTO t (id, word) VALUES (2, 'a') ON CONFLICT (id) DO UPDATE SET id = 3";
    expect(await sql.query(upsert)).toBe('ERROR 23505');
  }));

test('a domain is not validated against only the visible rows', () =>
  withDatabase({ shards: 1 }, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      `${table}; CREATE DOMAIN d AS int; ALTER DOMAIN d OWNER TO ann; ALTER TABLE t ADD v d; INSERT INTO t (id, v) VALUES (1, 0)`,
    );
    const alter = 'ALTER DOMAIN d ADD CHECK (VALUE > 0)';
    expect([await sql.query(alter), await sql.query(`SET ROLE ann; ${alter}`)]).toEqual([
      'ERROR 23514',
      'ERROR 42501',
    ]);
  }));
