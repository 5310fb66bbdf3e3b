// A commit hands a contended row to the next writer as soon as it is proposed. See `LockTable.releaseWith`.
import { withDatabase } from '@themisdb/database/testing';
import type { SimEnv } from '@themisdb/testing';
import { byEffort } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';

const increment = 'UPDATE t SET n = n + 1 WHERE id = 1';

describe.each(byEffort([3], [1, 3]))('on %i shards', (shards) => {
  const withCounter = (
    body: (connect: () => TestConnection, env: SimEnv) => Promise<void>,
  ): Promise<void> =>
    withDatabase({ shards }, async ({ open, env }) => {
      const connect = (): TestConnection => new TestConnection(open);
      await connect().must('CREATE TABLE t (id int PRIMARY KEY, n int CHECK (n < 1000))');
      await connect().must('INSERT INTO t VALUES (1, 0)');
      env.disk.slowDown(20);
      await body(connect, env);
    });

  test('one sync commits several updates of one row', () =>
    withCounter(async (connect, { clock }) => {
      const msOf = async (clients: number): Promise<number> => {
        const startMs = clock.monotonicMs();
        await Promise.all(
          Array.from({ length: clients }, connect).map(async (sql) => {
            for (let n = 0; n < 80 / clients; n++) await sql.must(`BEGIN; ${increment}; COMMIT`);
          }),
        );
        return clock.monotonicMs() - startMs;
      };
      expect((await msOf(8)) / (await msOf(1))).toBeLessThan(0.5);
      expect(await connect().query('SELECT n FROM t')).toBe('160');
    }));

  test.each([
    [increment, 'UPDATE 1', '0'],
    [`${increment} RETURNING n`, '2', '1'],
    [`${increment} AND n = 1`, 'UPDATE 0', '0'],
    [`${increment} AND n < 1`, 'UPDATE 0', '1'],
    [`${increment}; SELECT n FROM t`, '2', '1'],
    [`${increment}; ${increment} RETURNING n`, '3', '1'],
    [`${increment}; UPDATE t SET n = 1 / (n - 2) WHERE id = 1`, 'ERROR 22012', '1'],
    ['UPDATE t SET n = n + 999 WHERE id = 1', 'ERROR 23514', '1'],
    ['SELECT n FROM t WHERE id = 1 FOR UPDATE', '1', '1'],
    ['DELETE FROM t WHERE id = 1', 'DELETE 1', '1'],
  ])('behind a commit, %s returns %s while others see %s', (statement, outcome, visible) =>
    withCounter(async (connect, { timers }) => {
      const [first, second, other] = [connect(), connect(), connect()];
      await first.must(`BEGIN; ${increment}`);
      const waiting = second.query(`BEGIN; ${statement}`);
      await timers.sleep(10);
      const committing = first.must('COMMIT');
      expect([await waiting, await other.query('SELECT n FROM t WHERE id = 1')]).toEqual([
        outcome,
        visible,
      ]);
      await committing;
      await second.must('ROLLBACK');
    }),
  );

  test('an update that builds on a commit fails with it', () =>
    withCounter(async (connect, { timers, disk }) => {
      const [first, second] = [connect(), connect()];
      await first.must(`BEGIN; ${increment}`);
      const waiting = second.query(`BEGIN; ${increment}`);
      await timers.sleep(10);
      disk.fail({ operation: 'write' });
      expect(await Promise.all([first.query('COMMIT'), waiting])).toEqual([
        expect.stringMatching(/^ERROR/),
        'UPDATE 1',
      ]);
      expect(await second.query('COMMIT')).toMatch(/^ERROR/);
    }));
});
