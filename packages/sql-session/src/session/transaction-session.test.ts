import { expect, test } from 'vitest';
import { makeDatabase } from '@themisdb/database';
import { withDatabase } from '@themisdb/database/testing';
import { loadSqlParser } from '@themisdb/sql';
import { SqlEngine } from './engine.ts';
import { embeddedSql } from './json-statement.ts';

await loadSqlParser();

test.each([1, 3])(
  'the locks of a schema change end with the commit, or when it is abandoned (%i shards)',
  (shards) =>
    withDatabase({ shards }, async ({ open }) => {
      const db = makeDatabase(open, 'default', embeddedSql(new SqlEngine(open)));
      await db.sql('CREATE TABLE t (a int)');
      await db.transaction((tx) => tx.sql('INSERT INTO t VALUES (1); ALTER TABLE t ADD b int'));
      const abandoned = db.transaction(async (tx) => {
        await tx.sql(`SET lock_timeout = '1s'; ALTER TABLE t DROP b`);
        // This statement is outside the transaction, and waits for it.
        await db.sql('LOCK t; UPDATE t SET b = 2');
      });
      await expect(abandoned).rejects.toMatchObject({ details: { sqlstate: '25P03' } });
      expect((await db.sql('TABLE t')).rows).toEqual([{ a: 1, b: 2 }]);
    }),
);
