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
  ["CREATE POLICY own ON t USING (ssn = 'x')", { ssn: [] }, /policy/],
  [
    'CREATE VIEW v AS TABLE t; CREATE MATERIALIZED VIEW m AS TABLE v',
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
