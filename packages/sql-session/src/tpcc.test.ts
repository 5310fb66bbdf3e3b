import { openTestDatabase, withDatabase, type TestDatabase } from '@themisdb/database/testing';
import { makeMemoryEngine, withLayers } from '@themisdb/kv';
import { regions } from '@themisdb/storage';
import { makeSimEnv } from '@themisdb/testing';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { TestConnection } from './testing/sql-connection.ts';
import { TestSql } from './testing/sql.ts';
import { runTpcc, tpccSchema, tpccViolations, type TpccQuery } from './testing/tpcc.ts';

function connect({ open, env }: TestDatabase): TpccQuery {
  const sql = new TestSql(open);
  return async (text, ...values) => {
    await env.timers.sleep(env.prng.float() / 10);
    const { rows = [], message } = await sql.outcome(text, values.map(String));
    if (message !== undefined) throw new Error(`${text}: ${message}`);
    return rows.map((row) => row.map(Number));
  };
}

async function runTransactions(database: TestDatabase, count: number): Promise<void> {
  const terminals = Array.from({ length: 5 }, async () => {
    const query = connect(database);
    for (let n = 0; n < count / 5; n++) await runTpcc(query, database.env.prng);
  });
  await Promise.all(terminals);
}

test.each(byEffort([4], [1, 4]))('TPC-C stays consistent on %i shards', (shards) =>
  withDatabase({ shards }, async (database) => {
    await new TestConnection(database.open).must(tpccSchema);
    await runTransactions(database, byEffort(10, 100, 2000));
    const query = connect(database);
    expect(await tpccViolations(query)).toEqual([]);
    await query('UPDATE district SET ytd = ytd + 1');
    expect(await tpccViolations(query)).toEqual([1, 9]);
  }),
);

test('a transaction of TPC-C takes at most 0.05 plans and 0.1 iterators', longTest, async () => {
  const inner = makeMemoryEngine();
  const env = makeSimEnv(1);
  await env.run(async () => {
    const engine = await withLayers(inner, env, {
      ...regions,
      folder: 'runs',
      cacheBytes: 2 ** 20,
    });
    const database = await openTestDatabase(env, { files: { engine, directory: 'log' } });
    const { queries } = database.open;
    await new TestConnection(database.open).must(tpccSchema);
    await runTransactions(database, 700);
    const { plansMade } = queries;
    const { scans } = inner.stats();
    await runTransactions(database, 300);
    expect((queries.plansMade - plansMade) / 300).toBeLessThan(0.05);
    expect((inner.stats().scans - scans) / 300).toBeLessThan(0.1);
  });
});
