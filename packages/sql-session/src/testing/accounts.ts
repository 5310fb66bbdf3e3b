import type { Coordinator } from '@themisdb/coordinator';
import {
  withDatabase,
  type TestDatabase,
  type TestDatabaseOptions,
} from '@themisdb/database/testing';
import { tokenOf, uuidOfKey } from '@themisdb/sharding';
import { TestConnection } from './sql-connection.ts';

export interface Fixture extends TestDatabase {
  readonly a: TestConnection;
  readonly b: TestConnection;
  readonly c: TestConnection;
  readonly store: Coordinator;
  shardOf(id: number): number;
}

/** Runs a test with three connections, and a table `t (id, n)` whose rows are (1, 0) to (20, 0). */
export function withAccounts(
  options: TestDatabaseOptions,
  body: (fixture: Fixture) => Promise<void>,
): Promise<void> {
  return withDatabase(options, async (database) => {
    const { open } = database;
    const [a, b, c] = [
      new TestConnection(open),
      new TestConnection(open),
      new TestConnection(open),
    ];
    const store = open.store as Coordinator;
    await a.must(
      'CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t SELECT generate_series(1, 20), 0',
    );
    const table = store.catalog().find('default', 't')!;
    const shardOf = (id: number): number =>
      store.shardMap.shardOf(tokenOf(table, uuidOfKey(table, String(id))));
    await body({ ...database, a, b, c, store, shardOf });
    for (const { session } of [a, b, c]) session.close();
  });
}

export const bump = (id: number): string => `UPDATE t SET n = n + 1 WHERE id = ${id}`;
