import { setFlagsFromString } from 'node:v8';
import { constants, createContext } from 'node:vm';
import { expect, onTestFinished, test } from 'vitest';
import { makeConfig, startServer } from '@themisdb/server';

function liveBytes(): number {
  setFlagsFromString('--expose-gc');
  (createContext(constants.DONT_CONTEXTIFY)['gc'] as () => void)();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

test('a million different statements leave the memory of a server bounded', async () => {
  const server = await startServer(makeConfig({ port: 0, engine: 'memory', 'log-level': 'warn' }));
  onTestFinished(() => server.stop());
  const { database } = server;
  const run = async (from: number, to: number): Promise<number> => {
    for (let n = from; n < to; n++)
      await (n % 50 === 0
        ? database.sql(`SELECT 1 AS a${n}`)
        : database.query(`RETURN { a${n}: 1 }`).all());
    return liveBytes();
  };
  // The caches are full after the first part. A leak of 20 bytes for each statement would fail the test.
  const before = await run(0, 100_000);
  expect((await run(100_000, 1_000_000)) - before).toBeLessThan(18e6);
  const { statements } = (await (
    await fetch(`${server.url}/api/admin/statements?limit=1`)
  ).json()) as { statements: unknown[] };
  expect(statements).toHaveLength(1);
}, 1_800_000);
