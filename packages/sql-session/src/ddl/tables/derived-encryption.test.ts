import { hasServerKeys } from '@themisdb/catalog';
import { testRootKeys, withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestConnection } from '../../testing/sql-connection.ts';

const secret = (column: string): string => `WITH (encryption = '{"fields": {"${column}": []}}')`;

test('a table that is derived from encrypted columns encrypts them too', () =>
  withDatabase({ rootKeys: () => testRootKeys(1) }, async ({ open }) => {
    const sql = new TestConnection(open);
    expect(await sql.query(`CREATE TABLE t (ssn text) ${secret('snn')}`)).toMatch(/^ERROR/);
    await sql.must(`CREATE TABLE t (id int PRIMARY KEY, ssn text) ${secret('ssn')}; INSERT INTO t VALUES (1, 'x');
      CREATE TABLE d () USING document ${secret('ssn')}; CREATE TABLE plain AS SELECT 1 AS n; CREATE VIEW v AS TABLE t;
      CREATE TABLE e () USING edge;
      CREATE FUNCTION lookup(n int) RETURNS text LANGUAGE plpgsql AS 'BEGIN RETURN (SELECT ssn FROM t WHERE id = n); END'`);
    const derivations = {
      'CREATE TABLE c AS TABLE t': ['ssn'],
      'CREATE TABLE c (a, b) AS TABLE t WITH NO DATA': ['b'],
      [`CREATE TABLE c ${secret('id')} AS TABLE t`]: ['id', 'ssn'],
      'SELECT id, upper(ssn) AS u INTO c FROM t': ['u'],
      'CREATE TABLE c AS SELECT t FROM t': ['t'],
      'CREATE TABLE c AS SELECT ssn FROM v': ['ssn'],
      'CREATE TABLE c AS SELECT doc FROM d': ['doc'],
      [`CREATE TABLE c AS SELECT ssn FROM t UNION SELECT 'y'`]: ['ssn'],
      'CREATE TABLE c AS SELECT n, lookup(n) FROM plain': ['lookup'],
      [`CREATE TABLE c AS SELECT vertex FROM traverse('e', 't/1')`]: ['vertex'],
      [`CREATE TABLE c AS SELECT vertex FROM shortest_path('e', 't/1', 't/1')`]: ['vertex'],
      [`CREATE TABLE c AS SELECT value FROM aql('RETURN DOCUMENT("t/1").ssn')`]: ['value'],
      'CREATE TABLE c (LIKE t INCLUDING ALL)': ['ssn'],
      'CREATE MATERIALIZED VIEW c AS TABLE t; REFRESH MATERIALIZED VIEW c': ['ssn'],
      'CREATE TABLE c AS SELECT n + 1 AS m FROM plain': [],
    };
    for (const [statement, fields] of Object.entries(derivations)) {
      await sql.must(statement);
      const copy = open.store.catalog().find('default', 'c')!;
      expect(Object.keys(copy.encryption?.fields ?? {}).sort(), statement).toEqual(fields);
      expect(hasServerKeys(copy)).toBe(fields.length > 0);
      const kind = statement.includes('VIEW') ? 'MATERIALIZED VIEW' : 'TABLE';
      if (kind !== 'TABLE') expect(await sql.must('TABLE c')).toBe('1|x');
      await sql.must(`DROP ${kind} c`);
    }
    await sql.must(`CREATE VIEW w AS SELECT 'a' AS s; CREATE MATERIALIZED VIEW m AS TABLE w;
      CREATE OR REPLACE VIEW w AS SELECT ssn AS s FROM t`);
    expect(await sql.query('REFRESH MATERIALIZED VIEW m')).toBe('ERROR 55000');
  }));

test('a document table refuses to encrypt a near miss of a declared attribute', () =>
  withDatabase({ rootKeys: () => testRootKeys(1) }, async ({ open }) => {
    const sql = new TestConnection(open);
    const create = (columns: string, field: string): string =>
      `CREATE TABLE d (${columns}) USING document ${secret(field)}; DROP TABLE d`;
    expect(await sql.query(create('ssn text', 'snn'))).toBe('ERROR 22023');
    expect(await sql.query(create('birthday text', 'birthDay'))).toBe('ERROR 22023');
    await sql.must(create('name text', 'ssn'));
    await sql.must(create('phone1 text, phone2 text', 'phone2'));
  }));
