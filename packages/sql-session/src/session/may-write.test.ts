import { expect, test } from 'vitest';
import { makeDatabase } from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { SqlEngine } from './engine.ts';
import { embeddedSql } from './json-statement.ts';
import { mayWrite } from './may-write.ts';

const reads = ["SELECT 'update' AS delete", 'SELECT constant(), md5(a) FROM t', 'SHOW timezone'];
const writes = [
  'SELECT * FROM t WHERE public.place() > 0',
  'WITH gone AS (DELETE FROM t RETURNING *) TABLE gone',
  'SELECT * FROM t FOR SHARE',
  'CALL anything()',
  "DO 'BEGIN END'",
];

test('the syntax tree and the catalog tell which statements may write', () =>
  withDatabase({}, async ({ open }) => {
    const engine = new SqlEngine(open);
    await makeDatabase(open, 'default', embeddedSql(engine)).sql(`
      CREATE FUNCTION place() RETURNS int RETURN 1;
      CREATE FUNCTION constant() RETURNS int IMMUTABLE RETURN 1`);
    const found: string[] = [];
    for (const text of [...reads, ...writes]) {
      const [statement] = await engine.cache.parse(text);
      if (mayWrite(statement!, open.store.catalog(), 'default')) found.push(text);
    }
    expect(found).toEqual(writes);
  }));
