import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { describe, expect, test } from 'vitest';
import type { Value } from '@themisdb/base';
import type { ColumnSpec } from '@themisdb/catalog';
import { byEffort } from '@themisdb/testing/effort';
import type { Collection, Database } from '../embedded/types.ts';
import { testRootKeys, withDatabase } from '../testing/test-database.ts';

const short: ColumnSpec = { name: 'v', type: 'decimal', precision: 10, scale: 2 };
const wide: ColumnSpec = { name: 'v', type: 'decimal', precision: 30, scale: 2 };
const failure = (code: string, message = ''): object => ({
  code,
  message: expect.stringContaining(message),
});

/** Creates the table `t` with a row for each value of its column `v`. */
async function table(
  database: Database,
  columns: readonly ColumnSpec[],
  values: readonly Value[] = [],
): Promise<Collection> {
  const collection = await database.createCollection({ name: 't', model: 'relational', columns });
  for (const [n, v] of values.entries()) await collection.put(`k${n}`, { v });
  return collection;
}

function usesIndex(database: Database, query: string, params = {}): boolean {
  return JSON.stringify(database.explain(query, params)).includes('by_it');
}

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  test('sums, means and arithmetic of decimals are exact wherever the value has travelled', () =>
    withDatabase({ shards }, async ({ database }) => {
      await table(database, [short], [0.1, '0.20', 19.99, '19.99', null]);
      const cases: [string, Value][] = [
        ['FOR r IN t COLLECT AGGREGATE s = SUM(r.v), a = AVG(r.v) RETURN [s, a]', [40.28, 10.07]],
        ['RETURN SUM(FOR r IN t FILTER r.v < 1 RETURN r.v)', 0.3],
        ['FOR r IN t FILTER r.v < 1 COLLECT x = 1 INTO g RETURN SUM(g[*].r.v)', 0.3],
        ['LET rows = (FOR r IN t RETURN {p: r.v}) RETURN MAX(rows[* RETURN CURRENT.p * 3])', 59.97],
        ['RETURN DOCUMENT("t/k0").v + DOCUMENT(t, "k1").v', 0.3],
        [
          'FOR r IN t FILTER r.v * 3 == 0.3 RETURN [r.v / 3, -r.v % 0.03]',
          [0.0333333333333333, -0.01],
        ],
        ['FOR r IN t FILTER r.v == "0.10" RETURN DECIMAL_ROUND(r.v * 10.05, 2)', 1.01],
        ['RETURN COUNT(FOR r IN t FILTER r.v >= "19.990000000000000000001" RETURN r)', 0],
        [
          'FOR r IN t FILTER r.v == 0.1 UPDATE r WITH {v: r.v + 0.2} IN t RETURN NEW.v - OLD.v',
          0.2,
        ],
        ['RETURN TO_DECIMAL(0.1) + 1e20', '100000000000000000000.1'],
      ];
      for (const [query, result] of cases)
        expect(await database.query(query).all(), query).toEqual([result]);
    }));

  test.each([false, true])('wide decimals compare and sort as numbers, index: %s', (isIndexed) =>
    withDatabase({ shards }, async ({ database }) => {
      const big = '12345678901234567890.12';
      const t = await table(database, [wide], [10, big, '-2.5', '9.0', null, -11, '1e1', 0]);
      if (isIndexed) await t.createIndex({ type: 'persistent', fields: ['v'], name: 'by_it' });
      const sorted = ['-11.00', '-2.50', '0.00', '9.00', '10.00', '10.00', big];
      const indexed: [string, Value[]][] = [
        ['SORT r.v', [null, ...sorted]],
        ['SORT r.v DESC LIMIT 2', [big, '10.00']],
        ['FILTER r.v > -3 AND r.v <= "9" SORT r.v', sorted.slice(1, 4)],
        ['FILTER r.v IN [9, "-2.5", "x"] SORT r.v', ['-2.50', '9.00']],
        ['FILTER r.v == null', [null]],
        ['FILTER r.v > "12345678901234567890.11"', [big]],
      ];
      for (const [clauses, result] of indexed) {
        const query = `FOR r IN t ${clauses} RETURN r.v`;
        expect(await database.query(query).all(), query).toEqual(result);
        expect(usesIndex(database, query), query).toBe(isIndexed);
      }
      const all = (query: string): Promise<Value[]> => database.query(query).all();
      const distinct = [null, ...new Set(sorted)];
      expect(await all('FOR r IN t COLLECT v = r.v RETURN v')).toEqual(distinct);
      expect(await all('RETURN SORTED_UNIQUE(FOR r IN t RETURN r.v)')).toEqual([distinct]);
      const inRange = 'FOR r IN t FILTER IN_RANGE(r.v, -3, 9, true, true) SORT r.v RETURN r.v';
      expect(await all(inRange)).toEqual(sorted.slice(1, 4));
      expect(await all('RETURN POSITION((FOR r IN t RETURN r.v), 9)')).toEqual([true]);
      const totals = 'a = MIN(r.v), b = MAX(r.v), c = SUM(r.v), d = SORTED_UNIQUE(r.v)';
      expect(await all(`FOR r IN t COLLECT AGGREGATE ${totals} RETURN [a, b, c, d]`)).toEqual([
        ['-11.00', big, '12345678901234567905.62', distinct],
      ]);
    }),
  );

  test('decimals reached by traversals and lookups are exact, or the query warns', () =>
    withDatabase({ shards }, async ({ database }) => {
      await table(database, [wide], [10, 9, 0.1]);
      const people = await database.createCollection({ name: 'people' });
      await people.put('p', { v: 'text' });
      const edges = { type: 'edge', model: 'relational', columns: [short] } as const;
      for (const name of ['owns', 'loose']) {
        const collection = await database.createCollection({ ...edges, name });
        for (const n of [0, 1, 2])
          await collection.put(`e${n}`, { _from: 'people/p', _to: `t/k${n}`, v: 0.1 });
      }
      const edgeDefinitions = [{ collection: 'owns', from: ['people'], to: ['t'] }];
      await database.createGraph({ name: 'g', edgeDefinitions });
      const sorted = ['0.10', '9.00', '10.00'];
      const keys = '(FOR r IN t RETURN r._key)';
      const out = 'OUTBOUND "people/p"';
      const run = async (query: string): Promise<[Value[], string[]]> => {
        const params = query.includes('@name') ? { name: 'v' } : {};
        const cursor = await database.query(query, params).run();
        return [await cursor.all(), cursor.warnings.map(({ code }) => code)];
      };
      const exact: [string, Value[]][] = [
        [`FOR x IN ${out} GRAPH "g" SORT x.v RETURN x.v`, sorted],
        [`FOR x IN ${out} owns FILTER x.v > 9.5 RETURN x.v`, ['10.00']],
        [`FOR x IN ${out} loose OPTIONS {vertexCollections: "t"} SORT x.v RETURN x.v`, sorted],
        [`FOR x IN ${out} loose SORT TO_DECIMAL(x.v) RETURN x.v`, sorted],
        [`RETURN SUM(FOR x, e IN ${out} loose RETURN e.v)`, [0.3]],
        [`FOR x, e, p IN ${out} owns FILTER p.edges[*].v ALL == "0.10" RETURN 1`, [1, 1, 1]],
        [`FOR p IN ANY K_PATHS "t/k0" TO "people/p" owns RETURN SUM(p.edges[*].v) * 3`, [0.3]],
        [`RETURN SORTED(DOCUMENT(t, ${keys})[*].v)`, [sorted]],
        [`FOR k IN ${keys} LET d = DOCUMENT(CONCAT("t/", k)) || {} SORT d.v RETURN d.v`, sorted],
        ['FOR r IN t SORT r[@name] RETURN r.v', sorted],
        ['FOR r IN t FOR name IN ["_key"] FILTER r[name] > "k1" RETURN r[name]', ['k2']],
        ['FOR r IN APPEND([], (FOR r IN t RETURN r)) SORT r.v RETURN r.v', sorted],
        [`FOR x IN ${out} loose FILTER x.v != null AND x._key < "k1" RETURN x.v`, ['10.00']],
      ];
      for (const [query, rows] of exact) expect(await run(query), query).toEqual([rows, []]);
      for (const query of [
        `FOR x IN ${out} loose SORT x.v RETURN x.v`,
        `FOR x IN 0..1 ${out} owns COLLECT AGGREGATE m = MAX(x.v) RETURN m`,
        'FOR e IN owns FILTER DOCUMENT(e._to).v > 9.5 RETURN 1',
        'FOR r IN t FOR name IN ["v"] RETURN r[name] * 3',
        'FOR r IN UNION((FOR r IN t RETURN r), (FOR p IN people RETURN p)) SORT r.v RETURN 1',
      ])
        await expect(run(query), query).rejects.toMatchObject(failure('AQL_AMBIGUOUS_TYPE'));
    }));

  test('equal decimals and bytes are one value for unique columns and foreign keys', () =>
    withDatabase({ shards }, async ({ database }) => {
      const t = await table(database, [{ name: 'b', type: 'bytes', unique: true }]);
      await t.alter({ addColumns: [{ name: 'v', type: 'decimal', unique: true }] });
      await t.put('a', { v: '1.50', b: '00FF' });
      for (const row of [{ v: 1.5 }, { b: '00ff' }])
        await expect(t.put('b', row)).rejects.toMatchObject(failure('UNIQUE_VIOLATION'));
      const query = 'FOR r IN t FILTER r.v == @v AND r.b == "00Ff" RETURN [r.v, r.b]';
      expect(await database.query(query, { v: 1.5 }).all()).toEqual([['1.5', '00ff']]);
      const byValue = database.explain('FOR r IN t FILTER r.v == @v RETURN r', { v: 1.5 });
      expect(JSON.stringify(byValue)).toContain('unique_v');
      const child = await database.createCollection({
        name: 'child',
        model: 'relational',
        columns: [{ name: 'v', type: 'decimal' }],
        foreignKeys: [{ column: 'v', references: { collection: 't', column: 'v' } }],
      });
      await child.put('c', { v: '15e-1' });
      for (const refused of [() => child.put('d', { v: 2 }), () => t.delete('a')])
        await expect(refused()).rejects.toMatchObject(failure('FOREIGN_KEY_VIOLATION'));
    }));

  test('a foreign key matches equal decimals of another precision and scale', () =>
    withDatabase({ shards }, async ({ database }) => {
      const t = await table(database, [{ ...wide, unique: true }], [1.5, 2]);
      const references = { collection: 't', column: 'v' };
      const columns = [short, { ...wide, scale: 3 }, { name: 'v', type: 'decimal' } as const];
      for (const [n, column] of columns.entries()) {
        const child = await database.createCollection({
          name: `child${n}`,
          model: 'relational',
          columns: [column],
          foreignKeys: [{ column: 'v', references, onDelete: 'cascade' }],
        });
        await child.put('a', { v: 1.5 });
        await child.put('b', { v: 2 });
        await expect(child.put('c', { v: 1.51 })).rejects.toMatchObject(
          failure('FOREIGN_KEY_VIOLATION'),
        );
      }
      await t.delete('k0');
      for (const n of columns.keys())
        expect(await database.query(`FOR c IN child${n} RETURN c._key`).all()).toEqual(['b']);
    }));

  test('a column is retyped exactly or not at all', () =>
    withDatabase({ shards }, async ({ database }) => {
      const t = await table(database, [{ name: 'v', type: 'float', default: 1 }], [2.5, 10]);
      await t.createIndex({ type: 'persistent', fields: ['v'] });
      const values = (): Promise<Value[]> => database.query('FOR r IN t SORT r.v RETURN r.v').all();
      await t.alter({ alterColumns: [wide] });
      expect(await values()).toEqual(['2.50', '10.00']);
      for (const change of [{ type: 'int' }, { scale: 0 }] as const)
        await expect(t.alter({ alterColumns: [{ name: 'v', ...change }] })).rejects.toMatchObject(
          failure('SCHEMA_VIOLATION', '"k0"'),
        );
      await t.alter({ alterColumns: [{ name: 'v', precision: 5 }] });
      expect(await values()).toEqual([2.5, 10]);
    }));

  test('defaults and generated columns are computed, renamed and restored', () =>
    withDatabase({ shards }, async (source) => {
      const t = await table(source.database, [short], [0.1]);
      await t.alter({
        addColumns: [
          { name: 'id', type: 'uuid', unique: true, defaultExpression: 'uuid()' },
          { name: 'at', type: 'timestamp', notNull: true, defaultExpression: 'now()' },
          { name: 'day', type: 'date', defaultExpression: 'NOW()' },
          { ...wide, name: 'total', generated: 'v * 3' },
        ],
      });
      await t.alter({ renameColumns: { v: 'price' } });
      await t.createIndex({ type: 'persistent', fields: ['(price * 2)'], name: 'by_it' });
      await source.env.timers.sleep(5_000);
      await t.put('new', { price: 1 });
      const [old, fresh] = [(await t.get('k0'))!, (await t.get('new'))!];
      expect(old).toMatchObject({ total: '0.30', day: (old['at'] as string).slice(0, 10) });
      expect(Date.parse(fresh['at'] as string) - Date.parse(old['at'] as string)).toBeGreaterThan(
        4_000,
      );
      await t.put('k0', { ...old, price: 0.7 });
      await expect(t.patch('k0', { total: 5 })).rejects.toMatchObject(
        failure('SCHEMA_VIOLATION', 'generated as price * 3'),
      );
      await expect(t.alter({ dropColumns: ['price'] })).rejects.toMatchObject(
        failure('INVALID_FIELD', 'total is generated from it'),
      );

      const { database, open } = await restoreBackup(source.env, await takeBackup(source), {
        shards,
      });
      const { id, at } = old;
      expect(await database.collection('t').get('k0')).toMatchObject({ id, at, total: '2.10' });
      await database.collection('t').patch('k0', { price: 0.1 });
      const query = 'FOR r IN t FILTER r.price * 2 < 1 RETURN r.total';
      expect(await database.query(query).all()).toEqual(['0.30']);
      expect(usesIndex(database, query)).toBe(true);
      await open.close();
    }));

  test('an index on an expression is unique, and serves filters, sorts and joins', () =>
    withDatabase({ shards }, async ({ database }) => {
      const users = await database.createCollection({ name: 'users' });
      await users.put('a', { login: { email: 'Ada@x.org' } });
      const fields = ['LOWER(login.email)'];
      await users.createIndex({ type: 'persistent', fields, unique: true, name: 'by_it' });
      await users.put('b', { login: { email: 'bob@x.org' } });
      await expect(users.put('c', { login: { email: 'ADA@x.org' } })).rejects.toMatchObject(
        failure('UNIQUE_VIOLATION', 'LOWER(login.email)'),
      );
      await users.patch('b', { login: { email: 'Al@x.org' } });
      const cases: [string, string[]][] = [
        ['FOR u IN users FILTER lower(u.login["email"]) == "ada@x.org"', ['a']],
        ['FOR u IN users FILTER LOWER(u.login.email) == "bob@x.org"', []],
        ['FOR u IN users FILTER LOWER(u.login.email) LIKE "al%"', ['b']],
        ['FOR u IN users SORT LOWER(u.login.email) DESC', ['b', 'a']],
        ['FOR e IN ["AL@x.org"] FOR u IN users FILTER LOWER(u.login.email) == LOWER(e)', ['b']],
      ];
      for (const [clauses, keys] of cases) {
        const query = `${clauses} RETURN u._key`;
        expect(await database.query(query).all(), query).toEqual(keys);
        expect(usesIndex(database, query), query).toBe(true);
      }
      const other = 'FOR u IN users FILTER u.login.email == "Ada@x.org" RETURN u._key';
      expect(await database.query(other).all()).toEqual(['a']);
    }));
});

test('a value that a column cannot hold exactly is refused', () =>
  withDatabase({}, async ({ database }) => {
    const t = await table(database, [
      short,
      { name: 'w', type: 'decimal' },
      { name: 'b', type: 'bytes' },
    ]);
    const rows = [
      ...[0.001, 1e8, '1,5', 'NaN', '', '.', true].map((v) => ({ v })),
      ...[0.1 + 0.2, '1e9999'].map((w) => ({ w })),
      ...['0', 'zz', 1].map((b) => ({ b })),
    ];
    for (const row of rows)
      await expect(t.put('k', row), JSON.stringify(row)).rejects.toMatchObject(
        failure('SCHEMA_VIOLATION'),
      );
  }));

test('an invalid declaration says what is wrong', () =>
  withDatabase({ rootKeys: () => testRootKeys(1) }, async ({ database }) => {
    const columns: [Partial<ColumnSpec>, string][] = [
      [{ type: 'timestamp', default: 'now()' }, '"defaultExpression": "now()"'],
      [{ type: 'decimal', scale: 2 }, 'needs a precision'],
      [{ precision: 2 }, 'only decimal'],
      [{ defaultExpression: 'secret' }, 'cannot read secret'],
      [{ defaultExpression: 'SLEEP(1)' }, 'SLEEP()'],
      [{ generated: 'NOW()' }, 'NOW()'],
      [{ generated: 'c' }, 'only from columns that are written'],
      [{ generated: 'UPPER(secret)' }, 'would reveal'],
    ];
    const spec = {
      name: 't',
      model: 'relational',
      encryption: { fields: { secret: [] } },
    } as const;
    const secret: ColumnSpec = { name: 'secret', type: 'string' };
    const plain: ColumnSpec = { name: 'c', type: 'string' };
    for (const [column, message] of columns)
      await expect(
        database.createCollection({ ...spec, columns: [secret, { ...plain, ...column }] }),
      ).rejects.toMatchObject(failure('INVALID_FIELD', message));
    const t = await database.createCollection({ ...spec, columns: [secret, plain] });
    const fields: [string, string][] = [
      ['LOWR(c)', 'LOWER'],
      ['(c + RAND())', 'RAND()'],
      ['(c + @x)', 'bind parameters'],
      ['(c +)', 'cannot be the expression'],
      ['LOWER(secret)', 'encrypted'],
      ['LOWER(_id)', 'not stored'],
    ];
    for (const [field, message] of fields)
      await expect(t.createIndex({ type: 'persistent', fields: [field] })).rejects.toMatchObject(
        failure('INVALID_INDEX', message),
      );
    await t.createIndex({ type: 'persistent', fields: ['LENGTH(RANGE(1, LENGTH(c) * 1e6))'] });
    await expect(t.put('k', { c: 'long text' })).rejects.toMatchObject(failure('LIMIT_EXCEEDED'));
  }));
