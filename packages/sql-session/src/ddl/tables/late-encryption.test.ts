import { KeyManager } from '@themisdb/database';
import { testRootKeys, withDatabase } from '@themisdb/database/testing';
import { verify } from '@themisdb/storage';
import { expect, test } from 'vitest';
import { TestConnection } from '../../testing/sql-connection.ts';

const encrypt = (table: string, fields: object): string =>
  `ALTER TABLE ${table} SET (encryption = '${JSON.stringify({ fields })}')`;
const options = { rootKeys: () => testRootKeys(1), shards: 2 };

test('existing values are encrypted beside writers, and their indexes go on working', () =>
  withDatabase(options, async ({ open, database, stores }) => {
    const [a, b] = [new TestConnection(open), new TestConnection(open)];
    await a.must('CREATE TABLE t (id int PRIMARY KEY, email text UNIQUE, note text)');
    await a.must(`CREATE TABLE p (id int, note text) PARTITION BY RANGE (id); CREATE TABLE part PARTITION OF p DEFAULT;
      CREATE TABLE d () USING document; CREATE VIEW v AS TABLE t;
      INSERT INTO t SELECT i, 'secret' || i, 'secret' FROM generate_series(1, 9) i;
      INSERT INTO p VALUES (1, 'secret'); INSERT INTO d (doc) VALUES ('{"email": "secret1", "note": "secret"}')`);
    await database
      .collection('d')
      .createIndex({ type: 'persistent', fields: ['email'], unique: true });
    await b.must("BEGIN; INSERT INTO t VALUES (10, 'secret10')");
    const altering = a.must(encrypt('t', { email: ['equality'] }));
    await open.env.timers.sleep(1000);
    await b.must("UPDATE t SET email = 'secret0' WHERE id = 1; COMMIT");
    await altering;
    await a.must(encrypt('t', { note: [] }));
    await a.must(encrypt('p', { note: [] }));
    await a.must(encrypt('d', { email: ['equality'], '*': [] }));

    const snapshot = await open.store.beginSnapshot({ readOnly: true });
    for (const name of ['t', 'part', 'd']) {
      const table = snapshot.catalog.find('default', name)!;
      expect(table.encryption?.keyring?.needsPurge).toBe(true);
      const stored = [];
      for await (const rows of snapshot.reader(table).scan())
        stored.push(...rows.map((row) => row.document()));
      expect(JSON.stringify(stored)).toContain('$encrypted');
      expect(JSON.stringify(stored)).not.toContain('secret');
    }
    snapshot.rollback();
    expect(await a.must("SELECT id, note FROM v WHERE email = 'secret0'")).toBe('1|secret');
    expect(await a.must('SELECT count(*) FROM t')).toBe('10');
    expect(await a.must('TABLE p')).toBe('1|secret');
    expect(await a.query("INSERT INTO t VALUES (11, 'secret10')")).toBe('ERROR 23505');
    expect(await a.query(`INSERT INTO d (doc) VALUES ('{"email": "secret1"}')`)).toBe(
      'ERROR 23505',
    );
    expect((await verify(...stores.values())).faults).toEqual([]);
  }));

test.for([
  ['', { snn: [] }, /no such column/],
  ['', { id: [] }, /primary key/],
  ['CREATE INDEX ON t (ssn)', { ssn: [] }, /without "equality"/],
  ['CREATE INDEX ON t (lower(ssn))', { ssn: ['equality'] }, /computes with/],
  ['ALTER TABLE t ADD u text GENERATED ALWAYS AS (upper(ssn)) STORED', { ssn: [] }, /would reveal/],
  [
    'ALTER TABLE t ADD UNIQUE (ssn); CREATE TABLE r (ssn text REFERENCES t (ssn))',
    { ssn: ['equality'] },
    /foreign key/,
  ],
  ["CREATE POLICY own ON t USING (to_jsonb(t)->>'ssn' = 'x')", { ssn: [] }, /in a policy/],
  ['ALTER TABLE t DROP CONSTRAINT t_pkey', { id: [] }, /former primary key/],
  ['CREATE MATERIALIZED VIEW m AS SELECT to_jsonb(t) FROM t', { ssn: [] }, /materialized view m/],
  [
    `CREATE FUNCTION f() RETURNS text LANGUAGE sql AS 'SELECT ssn FROM t'; CREATE MATERIALIZED VIEW m AS SELECT f()`,
    { ssn: [] },
    /materialized view m/,
  ],
  ["CREATE POLICY own ON t USING (ssn = 'x')", { ssn: [] }, /policy/],
  [
    'CREATE VIEW v AS TABLE t; CREATE MATERIALIZED VIEW m AS TABLE v',
    { ssn: [] },
    /materialized view m/,
  ],
  [
    `CREATE VIEW v AS SELECT ssn FROM t; CREATE MATERIALIZED VIEW m AS TABLE v;
     CREATE OR REPLACE VIEW v AS SELECT text '' AS ssn`,
    { ssn: [] },
    /materialized view m/,
  ],
  [
    `CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
     CREATE TRIGGER g BEFORE INSERT ON t FOR EACH ROW EXECUTE FUNCTION f()`,
    { ssn: [] },
    /triggers/,
  ],
] as const)('encryption is refused with the reason: %s %j', ([setup, fields, reason]) =>
  withDatabase(options, async ({ open }) => {
    const sql = new TestConnection(open);
    await sql.must(
      `CREATE TABLE t (id int PRIMARY KEY, ssn text); INSERT INTO t VALUES (1, 'x'); ${setup}`,
    );
    expect(await sql.query(encrypt('t', fields))).toMatch(/^ERROR/);
    expect(sql.lastMessage).toMatch(reason);
    expect(open.store.catalog().find('default', 't')!.encryption).toBeUndefined();
  }),
);

test('no policy decides by ciphertext', () =>
  withDatabase(options, async ({ open }) => {
    const sql = new TestConnection(open);
    const secret = `WITH (encryption = '{"fields": {"s": []}}')`;
    await sql.must(`CREATE TABLE t (id int PRIMARY KEY, s text); CREATE VIEW v AS TABLE t;
      CREATE TABLE other (id int); CREATE TABLE d () USING document ${secret};
      CREATE TABLE p (id int, s text) PARTITION BY LIST (id); CREATE TABLE part (id int, s text) ${secret};
      INSERT INTO t VALUES (1, 'hidden'), (2, 'open'); INSERT INTO other VALUES (1), (2);
      INSERT INTO part TABLE t; INSERT INTO d (doc) SELECT to_jsonb(t) FROM t;
      CREATE POLICY own ON t USING (id > 1 AND random() < 2);
      CREATE POLICY own ON d USING ((doc->>'id')::int > 1);
      CREATE POLICY own ON other USING (id NOT IN (SELECT id FROM v WHERE s = 'hidden'));
      CREATE POLICY own ON p USING (s <> 'hidden'); ALTER TABLE p ATTACH PARTITION part DEFAULT;
      CREATE ROLE r; GRANT ALL ON t, other, v, p, part, d TO r`);
    for (const table of ['t', 'd', 'other', 'p'])
      await sql.must(`ALTER TABLE ${table} ENABLE ROW LEVEL SECURITY`);
    await sql.must(encrypt('t', { s: [] }));
    expect(await sql.query("CREATE POLICY whole ON t USING (t::text > '')")).toBe('ERROR 0A000');
    await sql.must('SET ROLE r');
    for (const where of ['true', 'id IN (1, 2)']) {
      expect(await sql.must(`SELECT * FROM t WHERE ${where}`)).toBe('2|open');
      expect(await sql.must(`SELECT * FROM other WHERE ${where}`)).toBe('2');
      expect(await sql.query(`SELECT * FROM p WHERE ${where}`)).toBe('ERROR 0A000');
    }
    expect(await sql.must("SELECT doc->>'s' FROM d")).toBe('open');
  }));

test.for([
  'ALTER TABLE t DROP ssn',
  'TRUNCATE t; DROP TABLE t',
  'DROP SCHEMA public CASCADE',
  'the namespace',
])('the purge stays due after a drop, however long it waits: %s', (drop) =>
  withDatabase(
    { ...options, retention: { historyMs: 1000, changesMs: 1000 } },
    async ({ open, database, stores, env }) => {
      const [a, keys] = [new TestConnection(open), new KeyManager(open)];
      const expire = async (): Promise<void> => {
        await env.timers.sleep(120_000);
        for (let round = 0; round < 2; round++)
          for (const store of stores.values()) await store.checkpoint();
      };
      await a.must("CREATE TABLE t (id int PRIMARY KEY, ssn text); INSERT INTO t VALUES (1, 'x')");
      await a.must(encrypt('t', { ssn: [] }));
      const due = keys.pendingPurges();
      expect(due).toHaveLength(1);
      await (drop === 'the namespace' ? database.dropNamespace() : a.must(drop));
      await expire();
      expect(keys.pendingPurges()).toEqual(due);
      await keys.endPurge(due[0]!);
      expect(keys.pendingPurges()).toEqual([]);
      await expire();
      expect(stores.get(1)!.context.views.current.catalog.dropped).toEqual([]);
    },
  ),
);
