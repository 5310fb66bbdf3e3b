// SQL together with the other models and features. postgres.system.test.ts compares SQL with PostgreSQL.

import { restoreBackup, takeBackup } from '@themisdb/backup/testing';
import { describe, expect, test } from 'vitest';
import {
  type Authorizer,
  Collections,
  Session,
  embeddedCaller,
  unrestricted,
} from '@themisdb/database';
import {
  openTestDatabase,
  testRootKeys,
  withDatabase,
  type TestDatabase,
} from '@themisdb/database/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { TestSql } from './testing/sql.ts';
import { systemTables } from './system-catalog/tables/system-tables.ts';

const shop = [
  "CREATE TABLE customers (id serial PRIMARY KEY, name text NOT NULL UNIQUE, since date DEFAULT '2020-01-01')",
  'CREATE TABLE orders (customer int REFERENCES customers ON DELETE CASCADE, n int, total numeric(8, 2) CHECK (total > 0), PRIMARY KEY (customer, n))',
  'CREATE VIEW totals AS SELECT name, sum(total) FROM customers JOIN orders ON customer = id GROUP BY name',
  "INSERT INTO customers (name) VALUES ('ada'), ('bob')",
  'INSERT INTO orders VALUES (1, 1, 0.1), (1, 2, 0.2), (2, 1, 5)',
];

const moods = [
  'CREATE SCHEMA app',
  "CREATE TYPE app.mood AS ENUM ('sad', 'glad')",
  'CREATE TABLE app.days (id serial PRIMARY KEY, mood app.mood, others app.mood[])',
  "INSERT INTO app.days (mood) VALUES ('glad')",
];

function withSql(
  shards: number,
  body: (sql: TestSql, test: TestDatabase) => Promise<void>,
): Promise<void> {
  return withDatabase({ shards, rootKeys: () => testRootKeys(1) }, (each) =>
    body(new TestSql(each.open), each),
  );
}

const planOf = async (sql: TestSql, text: string): Promise<string> =>
  (await sql.rows(`EXPLAIN ${text}`)).join('\n');

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  test('AQL and SQL see the same rows, and the constraints hold for both', () =>
    withSql(shards, async (sql, { database }) => {
      await sql.rows(...shop);
      expect(await database.collection('customers').get('1')).toMatchObject({
        id: 1,
        name: 'ada',
        since: '2020-01-01',
      });
      await database.query('INSERT {id: 7, name: "cy"} INTO customers').all();
      await database.query('INSERT {customer: 7, n: 1, total: 2.5} INTO orders').all();
      expect(await sql.rows('SELECT * FROM totals ORDER BY 1')).toEqual([
        'ada|0.30',
        'bob|5.00',
        'cy|2.50',
      ]);
      for (const write of [
        'INSERT {id: 7, name: "other"} INTO customers',
        'INSERT {id: 8, name: "ada"} INTO customers',
        'INSERT {id: 8} INTO customers',
        'INSERT {id: 8, name: "x", since: "yesterday"} INTO customers',
        'INSERT {id: 3e10, name: "x"} INTO customers',
        'INSERT {_key: "9", id: 8, name: "x"} INTO customers',
        'UPDATE "7" WITH {id: 8} IN customers',
        'INSERT {customer: 9, n: 1} INTO orders',
        'INSERT {customer: 1, n: 3, total: -1} INTO orders',
      ])
        await expect(database.query(write).all(), write).rejects.toMatchObject({
          kind: expect.stringMatching(/conflict|invalid/),
        });
      await database.collection('customers').delete('1');
      expect(await sql.rows('SELECT count(*) FROM orders')).toEqual(['2']);
    }));

  test('one statement joins a table, documents, the nearest vectors and a traversal', () =>
    withSql(shards, async (sql, { database }) => {
      const people = await database.createCollection({ name: 'people' });
      const knows = await database.createCollection({ name: 'knows', type: 'edge' });
      for (const [n, name] of ['ada', 'bob', 'cy'].entries())
        await people.put(name, { city: `c${n}`, likes: n * 40 });
      await knows.insertMany([
        { _from: 'people/ada', _to: 'people/bob' },
        { _from: 'people/bob', _to: 'people/cy' },
      ]);
      await sql.rows(
        'CREATE EXTENSION vector',
        'CREATE TABLE items (id int PRIMARY KEY, embedding vector(2))',
        'INSERT INTO items SELECT n, ARRAY[n, 1]::vector FROM generate_series(0, 99) n',
        'INSERT INTO items VALUES (100, NULL)',
        'CREATE INDEX ON items USING hnsw (embedding vector_l2_ops)',
      );
      const text = `SELECT p._key, p.doc->>'city', t.depth, near.id
        FROM traverse('knows', 'people/ada', 1, 3) t
        JOIN people p ON p._key = t.vertex->>'_key'
        JOIN items liked ON liked.id = (p.doc->>'likes')::int,
        LATERAL (SELECT id FROM items WHERE id - liked.id > 0 ORDER BY embedding <-> liked.embedding LIMIT 2) near
        ORDER BY 3, 4`;
      const expected = ['bob|c1|1|41', 'bob|c1|1|42', 'cy|c2|2|81', 'cy|c2|2|82'];
      expect(await sql.rows(text)).toEqual(expected);
      expect(await planOf(sql, text)).toContain('nearest to');
      expect(await sql.rows('ALTER TABLE items ADD price int DEFAULT 1', text)).toEqual(expected);
      expect(
        await sql.rows("SELECT id, embedding <-> '[2.25,1]' AS d FROM items ORDER BY d LIMIT 2"),
      ).toEqual(['2|0.25', '3|0.75']);
      expect(await sql.rows('DROP INDEX items_embedding_idx', text)).toEqual(expected);
      expect(await planOf(sql, text)).not.toContain('nearest to');
    }));

  test('aql() takes constant and computed parameters, and cannot write', () =>
    withSql(shards, async (sql) => {
      await sql.rows(...shop);
      const each = 'FOR o IN orders FILTER o.customer == @id SORT o.n DESC LIMIT 1 RETURN {n: o.n}';
      expect(
        await sql.rows(
          `SELECT name, o->>'n' FROM customers, aql('${each}', jsonb_build_object('id', id)) o ORDER BY 1`,
        ),
      ).toEqual(['ada|2', 'bob|1']);
      const count = 'FOR o IN @@c FILTER o.n IN @ns COLLECT WITH COUNT INTO n RETURN n';
      expect(
        await sql.rows(
          `SELECT * FROM aql('${count}', '{"@c": "orders", "ns": [1]}') a, aql('${count}', '{"@c": "orders", "ns": [1, 2]}') b`,
        ),
      ).toEqual(['2|3']);
      expect(
        (await sql.outcome("SELECT * FROM aql('RETURN @x', $1)", ['{"x": [1]}'])).rows,
      ).toEqual([['[1]']]);
      for (const [call, sqlstate] of [
        [`aql('REMOVE "1" IN customers')`, '0A000'],
        ["aql('FOR')", '42601'],
        ["aql('FOR x IN nothing RETURN x')", '42P01'],
        ["aql('RETURN @x')", '42601'],
        ["aql('RETURN 1', '[]')", '22023'],
        ["traverse('nothing', 'a/b')", '42P01'],
        ["traverse('orders', 'a/b', 1, 1, 'up')", '22023'],
      ])
        expect((await sql.outcome(`SELECT * FROM ${call}`)).sqlstate, call).toBe(sqlstate);
    }));

  test('documents and time series are tables that can be written', () =>
    withSql(shards, async (sql, { database }) => {
      const notes = await database.createCollection({ name: 'notes' });
      await database.createCollection({ name: 'cpu', model: 'timeseries' });
      await sql.rows(
        `INSERT INTO notes (_key, doc) VALUES ('a', '{"n": 1, "tags": ["x"]}'), ('b', '{"n": "2"}')`,
        `UPDATE notes SET doc = doc || '{"seen": true}' WHERE doc @> '{"tags": ["x"]}'`,
        `INSERT INTO cpu SELECT timestamptz '2024-01-01Z' + n * interval '1 min', n, '{"host": "a"}' FROM generate_series(0, 9) n`,
      );
      expect(await notes.get('a')).toMatchObject({ n: 1, seen: true });
      expect(
        await sql.rows("SELECT _key FROM notes WHERE doc->>'n' IN ('1', '2') ORDER BY 1"),
      ).toEqual(['a', 'b']);
      expect(
        await sql.rows(
          "SELECT time_bucket('5 min', time), avg(value) FROM cpu WHERE tags->>'host' = 'a' GROUP BY 1 ORDER BY 1",
        ),
      ).toEqual(['2024-01-01 00:00:00+00|2', '2024-01-01 00:05:00+00|7']);
      expect(await database.query('RETURN SUM(FOR p IN cpu RETURN p.value)').all()).toEqual([45]);
      for (const tag of ['time', 'value'])
        await expect(
          sql.rows(`INSERT INTO cpu VALUES ('2024-01-01Z', 1, '{"${tag}": "a"}')`),
        ).rejects.toThrow(`a tag cannot be named "${tag}"`);
    }));

  test('all objects except temporary ones survive a restart and a restore', () =>
    withSql(shards, async (sql, source) => {
      await sql.rows(...shop, ...moods, 'CREATE TEMP TABLE scratch AS SELECT 1 AS a');
      const restored = await restoreBackup(source.env, await takeBackup(source), { shards });
      await restored.open.close();
      const { open } = await openTestDatabase(source.env, { shards, files: restored.files });
      const again = new TestSql(open);
      expect(await again.rows('SELECT * FROM totals ORDER BY 1')).toEqual(['ada|0.30', 'bob|5.00']);
      expect(
        await again.rows("INSERT INTO customers (name) VALUES ('cy') RETURNING id > 2"),
      ).toEqual(['t']);
      expect(
        await again.rows(
          "INSERT INTO app.days (mood) VALUES ('sad')",
          'SELECT max(mood), count(*) FROM app.days',
        ),
      ).toEqual(['glad|2']);
      expect((await again.outcome('TABLE scratch')).sqlstate).toBe('42P01');
      const refused = [
        "customers (name) VALUES ('ada')",
        'orders VALUES (9, 1, 1)',
        'orders VALUES (1, 9, 0)',
      ];
      for (const [i, rest] of refused.entries())
        expect((await again.outcome(`INSERT INTO ${rest}`)).sqlstate).toBe(
          ['23505', '23503', '23514'][i],
        );
      await open.close();
    }));

  test('a savepoint undoes rows, index entries and counts', () =>
    withSql(shards, async (sql, { open }) => {
      await sql.rows(...shop);
      const transaction = open.store.begin({});
      const run = async (text: string): Promise<string | undefined> => {
        const borrower = new TestSql(open);
        borrower.session.block.borrow(transaction, { type: 'operation' });
        return (await borrower.outcome(text)).sqlstate;
      };
      await run("INSERT INTO customers VALUES (3, 'cy')");
      const savepoint = transaction.savepoint();
      for (const text of [
        "UPDATE customers SET name = 'dan' WHERE id = 3",
        'DELETE FROM customers',
        "INSERT INTO customers VALUES (4, 'eve'), (5, 'ada')",
      ]) {
        await run(text);
        savepoint.rollback();
      }
      expect([
        await run("INSERT INTO customers VALUES (4, 'dan'), (5, 'eve')"),
        await run("INSERT INTO customers VALUES (6, 'cy')"),
      ]).toEqual([undefined, '23505']);
      await transaction.commit();
      expect(
        await sql.rows(
          "SELECT string_agg(name, ',' ORDER BY name), (SELECT count(*) FROM customers), (SELECT count(*) FROM orders) FROM customers",
        ),
      ).toEqual(['ada,bob,cy,dan,eve|5|3']);
    }));

  test('encrypted attributes are read and searched in plaintext', () =>
    withSql(shards, async (sql, { database }) => {
      const encryption = { fields: { email: ['equality'] } } as const;
      await database.createCollection({
        name: 'users',
        model: 'relational',
        columns: [{ name: 'email', type: 'string' }],
        encryption,
      });
      await sql.rows("INSERT INTO users VALUES ('a', 'a@example.org'), ('b', 'b@example.org')");
      expect(await sql.rows("SELECT * FROM users WHERE email = 'b@example.org'")).toEqual([
        'b|b@example.org',
      ]);
    }));
});

test('conditions use keys and indexes, and a shard key routes to one shard', () =>
  withSql(3, async (sql, { database }) => {
    await database.createCollection({ name: 'people' });
    await sql.rows(
      ...shop,
      'CREATE INDEX by_since ON customers (since)',
      'CREATE INDEX by_lower ON customers (lower(name))',
      "CREATE INDEX by_city ON people ((doc->>'city'))",
      'CREATE TABLE events (tenant text, id int, PRIMARY KEY (tenant, id)) WITH (shard_key = tenant)',
    );
    for (const [rest, access] of [
      ['customers WHERE id = 1', 'Key Lookup'],
      ['orders WHERE n = 2 AND customer = 1', 'Key Lookup'],
      ["customers WHERE name LIKE 'a%'", 'Index Scan'],
      ["customers WHERE NOT (since >= '2021-01-01')", 'using by_since'],
      ["customers WHERE lower(name) = 'ada'", 'using by_lower'],
      ["people WHERE doc->>'city' = 'Bonn'", 'using by_city'],
      ["events WHERE tenant = 'a'", 'single shard'],
    ])
      expect(await planOf(sql, `SELECT * FROM ${rest}`), rest).toContain(access);
  }));

test('the work of a join does not depend on the order in which it is written', longTest, () =>
  withSql(1, async (sql, { database }) => {
    for (const name of ['a', 'b', 'c'])
      await sql.rows(
        `CREATE TABLE ${name} (id int PRIMARY KEY, next int, tag int)`,
        `INSERT INTO ${name} SELECT n, n, n FROM generate_series(1, 300) n`,
      );
    for (const order of ['abc', 'acb', 'bac', 'bca', 'cab', 'cba']) {
      const loops = Array.from(order, (name) => `FOR ${name}1 IN ${name}`).join(' ');
      const run = await database
        .query(`${loops} FILTER a1.next == b1.id && b1.next == c1.id && a1.tag == 7 RETURN c1.id`)
        .run();
      expect(await run.all()).toEqual([7]);
      expect(
        run.stats.scannedFull + run.stats.scannedIndex + run.stats.filtered,
        order,
      ).toBeLessThan(2000);
      const plan = await planOf(
        sql,
        `SELECT c.id FROM ${Array.from(order).join()} WHERE a.next = b.id AND b.next = c.id AND a.tag = 7`,
      );
      expect(plan.match(/(?<= on )\w/g), order).toEqual(['a', 'b', 'c']);
    }
  }),
);

test(
  'a table that the user may not see is in no system table, and no statement reaches it',
  longTest,
  () => {
    const isAllowed: Authorizer = ({ type }, { collection }) =>
      type === 'unrestricted' || !/hush|\*/.test(collection ?? '');
    return withDatabase({ isAllowed }, async ({ open }) => {
      await new TestSql(open).rows(
        "CREATE TABLE hush (hush_id serial PRIMARY KEY, hush_name text UNIQUE CHECK (hush_name > 'hush'))",
        "COMMENT ON TABLE hush IS 'hush'",
        'CREATE TABLE open (id int PRIMARY KEY, other int CONSTRAINT link REFERENCES hush)',
        'CREATE VIEW hush_view AS SELECT * FROM hush',
        'CREATE SCHEMA hush',
        "CREATE TYPE hush.kind AS ENUM ('hush')",
        'CREATE TABLE hush.t (kind hush.kind)',
      );
      // Plans that are cached for one catalog must not serve another.
      await new TestSql(open).rows('SELECT * FROM hush', "SELECT 'hush'::regclass");
      const sql = new TestSql(open, { type: 'user', name: 'ada' });
      for (const name of systemTables().keys())
        expect((await sql.rows(`SELECT * FROM ${name}`)).join(), name).not.toContain('hush');
      const definitions =
        "SELECT n::regclass, pg_get_indexdef(n), pg_get_constraintdef(n), pg_get_viewdef(n), obj_description(n) FROM (SELECT (oid::int + d)::oid n FROM pg_class, generate_series(-1200, 1200) d WHERE relname = 'open') s";
      expect((await sql.rows(definitions)).join()).not.toContain('hush');
      for (const text of [
        'SELECT * FROM hush',
        'TABLE hush_view',
        "SELECT 'hush'::regclass",
        "SELECT nextval('hush_hush_id_seq')",
        "SELECT * FROM aql('FOR h IN hush RETURN h')",
        'DELETE FROM hush',
        'TRUNCATE hush',
        'DROP TABLE hush',
        'DROP SCHEMA hush CASCADE',
        'ALTER TABLE open SET SCHEMA hush',
        'TABLE hush.t',
        'CREATE TABLE hush (a int)',
      ])
        expect(['42P01', '42501'], text).toContain((await sql.outcome(text)).sqlstate);
    });
  },
);

test('AQL writes only the labels of an enum, and an index serves equality', () =>
  withSql(1, async (sql, { database }) => {
    await sql.rows(...moods, 'CREATE INDEX by_mood ON app.days (mood)');
    const insert = (row: string): Promise<unknown> =>
      database.query(`INSERT ${row} INTO \`app-days\``).all();
    for (const row of ['{id: 2, mood: "calm"}', '{id: 2, others: ["sad", "calm"]}'])
      await expect(insert(row), row).rejects.toMatchObject({ code: 'SCHEMA_VIOLATION' });
    await sql.rows("ALTER TYPE app.mood ADD VALUE 'calm' BEFORE 'glad'");
    await insert('{id: 2, mood: "calm"}');
    expect(await sql.rows('SELECT mood FROM app.days ORDER BY 1')).toEqual(['calm', 'glad']);
    expect(await planOf(sql, "SELECT id FROM app.days WHERE mood = 'calm'")).toContain('by_mood');
  }));

test('what only PostgreSQL has is refused with 0A000, and a misspelt name is not', () =>
  withSql(1, async (sql) => {
    for (const [text, sqlstate] of [
      ['SELECT pg_reload_conf()', '0A000'],
      ['SELECT pg_reload_config()', '42883'],
      ['SELECT age(1::text::xid)', '0A000'],
      ['SELECT ROW(1) *< ROW(1)', '0A000'],
      ['SELECT NULL::pg_class', '0A000'],
      ['SELECT * FROM information_schema.sql_features', '0A000'],
      ['CREATE TABLE t (day date PRIMARY KEY) WITH (shard_key = day)', '0A000'],
      ['CREATE TABLE t (id int PRIMARY KEY, tenant text) WITH (shard_key = tenant)', '42P16'],
    ] as const)
      expect((await sql.outcome(text)).sqlstate, text).toBe(sqlstate);
  }));

test(
  'a window partition larger than the memory spills to disk, and an endless recursion fails',
  longTest,
  () =>
    withDatabase({ queryLimits: { memoryBytesMax: 1_000_000 } }, async ({ open }) => {
      const sql = new TestSql(open);
      const windows = `SELECT n, count(*) OVER () AS total, lead(n, 3000) OVER w, cume_dist() OVER w,
        sum(n) OVER (w RANGE BETWEEN 1 PRECEDING AND 1 FOLLOWING)
      FROM generate_series(1, 8000) n WINDOW w AS (ORDER BY n)`;
      expect(await sql.rows(`SELECT * FROM (${windows}) w WHERE n IN (2000, 8000)`)).toEqual([
        '2000|8000|5000|0.25|6000',
        '8000|8000||1|15999',
      ]);
      const endless =
        "WITH RECURSIVE r (s) AS (SELECT 'x' UNION SELECT s || 'x' FROM r) SELECT count(*) FROM r";
      expect((await sql.outcome(endless)).sqlstate).toBe('53200');
    }),
);

test('a statement whose WITH queries expand exponentially is refused', longTest, () =>
  withSql(1, async (sql) => {
    const levels = Array.from(
      { length: 30 },
      (_, n) => `c${n + 1} AS (SELECT a.x FROM c${n} a, c${n} b)`,
    );
    expect(
      (await sql.outcome(`WITH c0 AS (SELECT 1 x), ${levels.join()} TABLE c30`)).sqlstate,
    ).toBe('54001');
  }),
);

test('AQL treats a numeric without a precision as a decimal, and cannot write a ragged array', () =>
  withSql(1, async (sql, { database }) => {
    await sql.rows(
      'CREATE TABLE t (n numeric, list int[])',
      'CREATE INDEX ON t (n)',
      'INSERT INTO t VALUES (9), (100.50)',
    );
    await database.query('INSERT {n: 10} INTO t').all();
    expect(await database.query('FOR r IN t FILTER r.n > 9.5 SORT r.n RETURN r.n').all()).toEqual([
      '10',
      '100.50',
    ]);
    expect(
      await database.query('RETURN SUM(FOR r IN t FILTER r.n != 10 RETURN r.n)').all(),
    ).toEqual(['109.5']);
    await expect(database.query('INSERT {list: [[1], 2]} INTO t').all()).rejects.toMatchObject({
      code: 'SCHEMA_VIOLATION',
    });
  }));

test('a table with encrypted columns needs the permission encrypted:read', () => {
  const isAllowed: Authorizer = ({ type }, { permission }) =>
    type === 'unrestricted' || permission !== 'encrypted:read';
  return withDatabase(
    { isAllowed, rootKeys: () => testRootKeys(1) },
    async ({ open, database }) => {
      const columns = [{ name: 'pay', type: 'int' }] as const;
      await database.createCollection({
        name: 't',
        model: 'relational',
        columns,
        encryption: { fields: { pay: [] } },
      });
      expect(
        await new TestSql(open).rows("INSERT INTO t VALUES ('a', 1)", 'SELECT sum(pay) FROM t'),
      ).toEqual(['1']);
      const outcome = await new TestSql(open, { type: 'user', name: 'ada' }).outcome(
        'SELECT sum(pay) FROM t',
      );
      expect(outcome.sqlstate).toBe('42501');
    },
  );
});

test('views and serial columns protect the collections that they depend on, also outside SQL', () =>
  withSql(1, async (sql, { database }) => {
    await sql.rows(...shop);
    const inUse = (text: string): object => ({
      code: 'COLLECTION_IN_USE',
      message: expect.stringContaining(text),
    });
    const orders = database.collection('orders');
    await expect(orders.drop()).rejects.toMatchObject(inUse('the view totals'));
    await expect(orders.alter({ name: 'sales' })).rejects.toMatchObject(inUse('the view totals'));
    await expect(database.collection('customers_id_seq').drop()).rejects.toMatchObject(
      inUse('the table customers'),
    );
    await sql.rows(
      'CREATE SCHEMA s',
      "CREATE TYPE mood AS ENUM ('ok')",
      'CREATE TABLE s.t (id serial, m mood)',
    );
    for (const name of ['s-', 'mood'])
      await expect(database.collection(name).drop()).rejects.toMatchObject(inUse('s.t'));
    for (const name of ['totals', 'orders', 'customers', 's-t', 's-', 'mood'])
      await database.collection(name).drop();
    expect(database.collections()).toEqual([]);
  }));

test('a view follows the columns of a table that is altered outside SQL', () =>
  withSql(1, async (sql, { database, open }) => {
    await database.createCollection({
      name: 't',
      model: 'relational',
      columns: [
        { name: 'a', type: 'int' },
        { name: 'b', type: 'int' },
      ],
    });
    await sql.rows('INSERT INTO t (a, b) VALUES (1, 2)', 'CREATE VIEW v AS SELECT a FROM t');
    const collections = new Collections(new Session(open, embeddedCaller('default', unrestricted)));
    await collections.alter('t', { renameColumns: { a: 'c' } });
    await collections.alter('t', { renameColumns: { b: 'a' } });
    expect(await sql.rows('TABLE v')).toEqual(['1']);
    for (const change of [
      { dropColumns: ['c'] },
      { alterColumns: [{ name: 'c', type: 'float' as const }] },
    ])
      await expect(collections.alter('t', change)).rejects.toThrow(
        'the view v depends on the column c',
      );
  }));

test('a column keeps its id when a rewrite frees the slots of dropped ones', longTest, () =>
  withSql(1, async (sql) => {
    const spare = (clause: (name: string) => string): string =>
      Array.from({ length: 1598 }, (_, i) => clause(`s${i}`)).join();
    await sql.rows(
      `CREATE TABLE t (${spare((name) => `${name} int`)}, a int, b int)`,
      'INSERT INTO t (a, b) VALUES (1, 2)',
      'CREATE VIEW v AS SELECT b FROM t',
      `ALTER TABLE t ${spare((name) => `DROP ${name}`)}`,
      'ALTER TABLE t ADD c int DEFAULT 3',
      'ALTER TABLE t DROP a, ADD d serial',
    );
    expect(await sql.rows('TABLE v')).toEqual(['2']);
  }),
);
