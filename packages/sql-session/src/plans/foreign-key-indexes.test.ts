import { withDatabase } from '@themisdb/database/testing';
import { expect, test } from 'vitest';
import { TestSql } from '../testing/sql.ts';

test.each([1, 3])(
  'a declared index replaces that of a foreign key, for as long as it exists, on %i shards',
  (shards) =>
    withDatabase({ shards }, async ({ open }) => {
      const sql = new TestSql(open);
      const indexesAfter = async (...statements: string[]): Promise<string[]> => {
        await sql.rows(...statements);
        const { indexes } = open.store.catalog().find('default', 'c')!;
        return indexes.map(
          ({ fields, state }) => `${fields.join()}${state === 'ready' ? '' : '?'}`,
        );
      };
      expect(
        await indexesAfter(
          'CREATE TABLE p (id int PRIMARY KEY)',
          'CREATE TABLE c (p int REFERENCES p ON DELETE CASCADE, n int, t text)',
          'INSERT INTO p VALUES (1), (2), (3)',
          "INSERT INTO c VALUES (1, 1, 'a'), (1, NULL, 'a'), (2, NULL, 'b'), (3, 3, 'c'), (3, 3, 'c')",
        ),
      ).toEqual(['p']);
      for (const other of ['(n, p)', '(p, n) WHERE n > 0', '(p, lower(t))']) {
        expect(await indexesAfter(`CREATE INDEX i ON c ${other}`)).toContain('p');
        await sql.rows('DROP INDEX i');
      }
      expect(await indexesAfter('BEGIN', 'CREATE INDEX i ON c (p, n)', 'ROLLBACK')).toEqual(['p']);
      expect(
        (await sql.outcome('CREATE UNIQUE INDEX CONCURRENTLY ON c (p, n)')).tag,
      ).toBeUndefined();
      expect(await indexesAfter('SELECT 1')).toEqual(['p']);

      expect(await indexesAfter('CREATE INDEX i ON c (p, n DESC)')).toEqual(['p,n']);
      expect(await sql.rows('DELETE FROM p WHERE id = 1', 'SELECT count(*) FROM c')).toEqual(['3']);
      expect(await indexesAfter('DROP INDEX i')).toEqual(['p']);
      expect(await indexesAfter('CREATE INDEX CONCURRENTLY ON c (p, n)')).toEqual(['p,n']);
      expect(await indexesAfter('ALTER TABLE c DROP n')).toEqual(['p']);
      expect(await sql.rows('DELETE FROM p WHERE id = 2', 'SELECT p FROM c')).toEqual(['3', '3']);

      // The entries of a unique index lie on other shards than their rows.
      await sql.rows('DELETE FROM c', "INSERT INTO c VALUES (3, 'a'), (3, 'b')");
      for (const key of ['UNIQUE', 'PRIMARY KEY']) {
        expect(await indexesAfter(`ALTER TABLE c ADD CONSTRAINT k ${key} (p, t)`)).toEqual(['p,t']);
        expect(await sql.rows('BEGIN', 'DELETE FROM p', 'SELECT count(*) FROM c')).toEqual(['0']);
        expect(await indexesAfter('ROLLBACK', 'ALTER TABLE c DROP CONSTRAINT k')).toEqual(['p']);
      }
    }),
);
