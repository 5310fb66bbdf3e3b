import { withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { verify } from '@themisdb/storage';
import { sampleByEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { TestSql } from '../../testing/index.ts';

function withTable(body: (sql: TestSql, test: TestDatabase) => Promise<void>): Promise<void> {
  return withDatabase({ shards: 2 }, async (database) => {
    const sql = new TestSql(database.open);
    await sql.rows(
      'CREATE TABLE t (id int PRIMARY KEY, n smallint NOT NULL UNIQUE CHECK (n > 0), s varchar(5), d numeric(5, 2))',
      'CREATE INDEX ON t (lower(s))',
      'CREATE TABLE child (t int REFERENCES t)',
      "INSERT INTO t SELECT i, i, 'S' || i, i / 4.0 FROM generate_series(1, 9) i",
      'INSERT INTO child VALUES (2)',
    );
    await body(sql, database);
    expect((await verify(...database.stores.values())).faults).toEqual([]);
  });
}

/** Counts the rows that a change writes, also into a copy, and the indexes that it builds. */
async function costOf(
  { open: { store } }: TestDatabase,
  change: () => Promise<unknown>,
): Promise<object> {
  const indexIds = (): number[] =>
    store
      .catalog()
      .collections('default')
      .flatMap(({ indexes }) => indexes.map(({ id }) => id));
  const [after, before] = [await store.changesEnd(), indexIds()];
  await change();
  const { changes } = await store.readChanges({ after, limit: 100, isForBackup: true });
  return {
    rows: changes.filter(({ uuid }) => uuid !== undefined).length,
    indexes: indexIds().filter((id) => !before.includes(id)).length,
  };
}

test.each(
  sampleByEffort(
    [
      ['t ADD c int NOT NULL DEFAULT 7', 'sum(c) FROM t', '63'],
      ['t ADD c int DEFAULT 7, ALTER c SET DEFAULT 8', 'sum(c) FROM t', '63'],
      ['t ADD c int, ALTER c SET DEFAULT 8', 'count(c) FROM t', '0'],
      [
        `t ADD c jsonb DEFAULT '{"a": [1]}', ADD b int8 DEFAULT 9007199254740993`,
        "c->'a', b FROM t LIMIT 1",
        '[1]|9007199254740993',
      ],
      ['t ADD c timestamptz DEFAULT now()', 'count(c), count(DISTINCT c) FROM t', '9|1'],
      ['t DROP n', '* FROM t WHERE id = 2', '2|S2|0.50'],
      ['t DROP s, ADD s text', 'count(s) FROM t', '0'],
      ['t DROP id CASCADE', '* FROM t WHERE n = 2', '2|S2|0.50'],
      ['t RENAME TO u', 'u._id, n FROM u JOIN child ON id = child.t', 'u/2|2'],
      ['child RENAME TO kid', '* FROM kid WHERE t = 2', '2'],
      ['t RENAME n TO m', 'id FROM t WHERE m = 3', '3'],
      ['t RENAME s TO name', "id FROM t WHERE lower(name) = 's3'", '3'],
      ['t RENAME id TO key', 'n FROM t JOIN child ON key = child.t', '2'],
      ['child RENAME t TO parent', '* FROM child WHERE parent = 2', '2'],
      [
        't ALTER n TYPE int, ALTER id TYPE bigint USING id::bigint',
        'n * 100000 FROM t WHERE id = 2',
        '200000',
      ],
      [
        't ALTER s TYPE varchar(9), ALTER d TYPE numeric(9, 2)',
        's, d FROM t WHERE id = 2',
        'S2|0.50',
      ],
      ['t ALTER s TYPE text', "id FROM t WHERE lower(s) = 's3'", '3'],
    ],
    6,
  ),
)('ALTER TABLE %s writes no row and builds no index', (change, query, row) =>
  withTable(async (sql, database) => {
    await sql.rows('SELECT * FROM t');
    expect(await costOf(database, () => sql.rows(`ALTER TABLE ${change}`))).toEqual({
      rows: 0,
      indexes: 0,
    });
    expect(await sql.rows(`SELECT ${query}`)).toEqual([row]);
  }),
);

test.each([
  ['ADD c float8 DEFAULT random()', 'count(DISTINCT c)', '9'],
  ['ALTER d TYPE numeric(9, 1)', 'min(d)', '0.3'],
  ['ALTER s TYPE varchar(9) USING s::varchar(1)', 'max(s)', 'S'],
])('ALTER TABLE t %s rewrites the table, which keeps its oid', (change, value, row) =>
  withTable(async (sql, database) => {
    const [oid] = await sql.rows("SELECT 't'::regclass::oid");
    expect(await costOf(database, () => sql.rows(`ALTER TABLE t ${change}`))).toMatchObject({
      rows: 9,
    });
    expect(await sql.rows(`SELECT 't'::regclass::oid, ${value} FROM t`)).toEqual([`${oid}|${row}`]);
  }),
);

test('the oid of a table and the numbers of its columns outlast every change', () =>
  withTable(async (sql) => {
    const [oid] = await sql.rows("SELECT 't'::regclass::oid");
    const query = `SELECT attname, attnum FROM pg_attribute WHERE attrelid = ${oid} AND attnum > 0 AND NOT attisdropped ORDER BY 2`;
    for (const change of [
      'ALTER TABLE t DROP s, ADD z int DEFAULT 1',
      'ALTER TABLE t ALTER d TYPE text',
      'TRUNCATE t CASCADE',
      'ALTER TABLE t RENAME TO u',
    ])
      expect(await sql.rows(change, query)).toEqual(['id|1', 'n|2', 'd|4', 'z|5']);
  }));

test('a change over HTTP writes no row either', () =>
  withDatabase({}, async (source) => {
    const columns = [
      { name: 'a', type: 'int', unique: true },
      { name: 'b', type: 'int' },
    ] as const;
    const table = await source.database.createCollection({
      name: 'h',
      model: 'relational',
      columns,
    });
    await table.put('k', { a: 1, b: 2 });
    const change = {
      dropColumns: ['b'],
      renameColumns: { a: 'b' },
      addColumns: [{ name: 'a', type: 'string', default: 'x' }],
    } as const;
    expect(await costOf(source, () => table.alter(change))).toEqual({ rows: 0, indexes: 0 });
    expect(await table.get('k')).toMatchObject({ a: 'x', b: 1 });
    await expect(table.put('other', { b: 1 })).rejects.toThrow('unique_b');
  }));

test('constraints check the values that older rows have in a new column', () =>
  withTable(async (sql) => {
    for (const [column, message] of [
      ['DEFAULT 1 UNIQUE', /unique/],
      ['DEFAULT 0 CHECK (c > 0)', /check/],
      ['DEFAULT 99 REFERENCES t', /foreign key/],
      ['NOT NULL', /null/],
    ] as const)
      await expect(sql.rows(`ALTER TABLE t ADD c int ${column}`)).rejects.toThrow(message);
  }));

test('a transaction reads, writes and indexes its changed columns, while others see the old ones', () =>
  withTable(async (sql, { open }) => {
    await sql.rows(
      'BEGIN',
      'INSERT INTO t VALUES (10, 10, NULL, 1)',
      'UPDATE t SET n = 11 WHERE id = 1',
      'ALTER TABLE t RENAME d TO e',
      'ALTER TABLE t RENAME n TO d',
      'ALTER TABLE t ADD n int DEFAULT 5',
      'CREATE INDEX ON t (n, e)',
      'UPDATE t SET d = d + 20 WHERE id IN (1, 2, 10)',
    );
    const query = 'SELECT id, d FROM t WHERE n = 5 AND e = 1 ORDER BY id';
    expect(await sql.rows(query)).toEqual(['4|4', '10|30']);
    expect(await new TestSql(open).rows('SELECT * FROM t WHERE n = 2')).toEqual(['2|2|S2|0.50']);
    expect(await sql.rows('COMMIT', query)).toEqual(['4|4', '10|30']);
  }));

test('search indexes and their filters follow the columns', () =>
  withTable(async (sql, { database }) => {
    await sql.rows(
      "ALTER TABLE t ADD v vector(2) DEFAULT '[0,1]'",
      "UPDATE t SET v = ('[' || id || ',0]')::vector WHERE id > 1",
      'CREATE INDEX ON t USING hnsw (v vector_l2_ops)',
    );
    const nearest = (filter: string, vector = 'v'): Promise<unknown> =>
      database
        .query(
          `FOR r IN t FILTER r.${filter} SORT APPROX_NEAR_L2(r.${vector}, [0, 0]) LIMIT 1 RETURN r.id`,
        )
        .first();
    expect(await nearest('d > 1')).toBe(5);
    await sql.rows('ALTER TABLE t RENAME d TO e', 'ALTER TABLE t ADD d int DEFAULT 2');
    expect([await nearest('d > 1'), await nearest('e > 1')]).toEqual([1, 5]);
    await sql.rows('ALTER TABLE t RENAME v TO w');
    expect(await nearest('e > 2', 'w')).toBe(9);
  }));

test.each([
  ['ALTER TABLE outbox ADD tries int NOT NULL DEFAULT 0', 'alter'],
  ['ALTER TABLE outbox DROP message', 'alter'],
  ['ALTER TABLE outbox RENAME id TO n', 'alter'],
  ['ALTER TABLE outbox ALTER id TYPE text', 'rewrite'],
  ['ALTER TABLE outbox RENAME TO sent', 'rewrite'],
  ['TRUNCATE outbox', 'truncate'],
  ['DROP TABLE outbox', 'drop'],
])('%s leaves the earlier events of the change feed as they were', (change, operation) =>
  withDatabase({ shards: 2 }, async ({ open }) => {
    const sql = new TestSql(open);
    await sql.rows(
      'CREATE TABLE outbox (id int PRIMARY KEY, message text)',
      "INSERT INTO outbox VALUES (1, 'invoice'), (2, 'offer')",
      "UPDATE outbox SET message = 'order' WHERE id = 2",
      'DELETE FROM outbox WHERE id = 1',
    );
    const read = async (): Promise<readonly unknown[]> =>
      (await open.store.readChanges({ collection: 'outbox', limit: 9, includesPrevious: true }))
        .changes;
    const before = await read();
    expect(before[2]).toMatchObject({
      primaryKey: { id: 2 },
      document: { message: 'order' },
      previous: { message: 'offer' },
    });
    await sql.rows(change);
    await open.store.checkpoint();
    expect(await read()).toEqual([...before, expect.objectContaining({ operation })]);
  }),
);
