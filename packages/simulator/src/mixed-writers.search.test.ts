// Optimistic transactions of an SDK beside SQL transactions that lock the same row.
import { expect, test } from 'vitest';
import { countersIn, increment, withSqlCluster } from './testing/sql-cluster.ts';

test('a transaction of an SDK gets its turn on a row that SQL keeps locked', () =>
  withSqlCluster({}, async ({ cluster, leader, connect }) => {
    let [increments, isOver] = [0, false];
    const writers = cluster.servers.map(async (server) => {
      for (const sql = await connect(server); !isOver; increments++)
        for (const text of ['BEGIN', increment(1), 'COMMIT']) await sql.query(text);
    });
    const client = cluster.client();
    for (let round = 0; round < 3; round++, increments++)
      await client.transaction(
        async (transaction) => {
          const row = await transaction.get('t/1');
          await cluster.sleep(50);
          await transaction.put('t/1', { id: 1, n: (row!['n'] as number) + 1 });
        },
        { attemptsMax: 2 },
      );
    isOver = true;
    await Promise.all(writers);
    expect(await countersIn(await connect(leader))).toEqual([increments, 0, 0]);
  }));

test('a client that stops retrying loses its locks', () =>
  withSqlCluster({}, async ({ cluster, leader, connect }) => {
    const sql = await connect(leader);
    const attempts = cluster.client().transaction(
      async (transaction) => {
        await transaction.get('t/2');
        await transaction.put('t/1', { id: 1, n: 100 });
        await sql.query('BEGIN');
        await sql.query(increment(2));
        await sql.query('COMMIT');
      },
      { attemptsMax: 3 },
    );
    await expect(attempts).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
    await sql.query("SET lock_timeout = '3s'");
    await sql.query(increment(1));
    expect(await countersIn(sql)).toEqual([1, 3, 0]);
  }));

test('a retry begins elsewhere if the node of its first attempt is unknown', () =>
  withSqlCluster({}, async ({ cluster }) => {
    const transaction = await cluster.client().begin({ retry_of: 'n9-abcdefgh' });
    expect(await transaction.get('t/1')).toMatchObject({ n: 0 });
  }));
