import { expect, test } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import { TestConnection } from '../testing/sql-connection.ts';

const setup = 'CREATE TABLE t (n int UNIQUE); INSERT INTO t SELECT generate_series(1, 9)';
const begin = 'BEGIN ISOLATION LEVEL REPEATABLE READ';
const modes = ['REPEATABLE READ READ ONLY', 'REPEATABLE READ', 'SERIALIZABLE', 'READ COMMITTED'];

test.each([1, 3])(
  'an imported snapshot is that of its exporter, and outlives it, on %i shards',
  (shards) =>
    withDatabase({ shards }, async ({ open }) => {
      const exporter = new TestConnection(open);
      const importer = new TestConnection(open);
      const writer = new TestConnection(open);
      for (const mode of modes) {
        await writer.must(setup);
        await exporter.must(`BEGIN ISOLATION LEVEL ${mode}; SELECT count(*) FROM t`);
        if (!mode.endsWith('ONLY')) await exporter.must('INSERT INTO t VALUES (100)');
        await writer.must('DELETE FROM t WHERE n = 1');
        const name = await exporter.query('SELECT pg_export_snapshot()');
        await writer.must('DELETE FROM t WHERE n = 2');
        await importer.must(`${begin}; SET TRANSACTION SNAPSHOT '${name}'`);
        await exporter.must('ROLLBACK');
        await writer.must('DELETE FROM t');
        expect(
          await importer.query('SELECT sum(n), (SELECT n FROM t WHERE n = 2) FROM t'),
          mode,
        ).toBe(mode === 'READ COMMITTED' ? '44|2' : '45|2');
        expect(await importer.query('DELETE FROM t')).toBe('ERROR 25006');
        expect(await importer.query(`ROLLBACK; ${begin}; SET TRANSACTION SNAPSHOT '${name}'`)).toBe(
          'ERROR 22023',
        );
        await importer.must('ROLLBACK; DROP TABLE t');
      }
    }),
);

test('a snapshot is imported only at the start of a transaction, in its own database', () =>
  withDatabase({}, async ({ open }) => {
    const exporter = new TestConnection(open);
    const set = `SET TRANSACTION SNAPSHOT '${await exporter.query(`${begin}; SELECT pg_export_snapshot()`)}'`;
    const outcomeOf = async (text: string, namespace = 'default'): Promise<string> => {
      const importer = new TestConnection(open, undefined, namespace);
      return importer.query(`${text}; ${set}`).finally(() => importer.session.close());
    };
    expect(await outcomeOf(begin)).toBe('SET');
    expect(await outcomeOf(begin, 'other')).toBe('ERROR 0A000');
    expect(await outcomeOf('BEGIN')).toBe('ERROR 0A000');
    expect(await outcomeOf(`${begin}; SELECT 1`)).toBe('ERROR 25001');
    expect(await exporter.query('SAVEPOINT s; SELECT pg_export_snapshot()')).toBe('ERROR 25001');
    await exporter.must('ROLLBACK');
  }));
