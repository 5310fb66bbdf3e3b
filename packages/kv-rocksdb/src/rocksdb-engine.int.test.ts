import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { runKvContract, type KvFixture } from '@themisdb/testing/kv-contract';
import { describe, expect, onTestFinished, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { openRocksDB } from './rocksdb-engine.ts';

// Without a cache, with a tiny one, and with the default.
describe.each(byEffort([4_000], [0, 4_000, undefined]))('%s bytes of cache', (cacheBytes) => {
  runKvContract('RocksDB', () => makeFixture(cacheBytes), { isPersistent: true });
});

test('the batches of a scan follow the size of the values, from the first if an earlier scan has met them', async () => {
  const fixture = await makeFixture(0);
  onTestFinished(() => fixture.dispose());
  const value = new Uint8Array(2 * 2 ** 20);
  for (let n = 0; n < 20; n++)
    await fixture.engine.write([{ type: 'put', key: Uint8Array.of(1, n), value }]);
  const batchLengths = async (limit?: number): Promise<number[]> => {
    const lengths: number[] = [];
    for await (const batch of fixture.engine.scan({}, { limit })) lengths.push(batch.length);
    return lengths;
  };
  expect(await batchLengths(1)).toEqual([1]);
  expect(await batchLengths()).toEqual([4, 4, 4, 4, 4]);
});

async function makeFixture(cacheBytes: number | undefined): Promise<KvFixture> {
  const path = await mkdtemp(join(tmpdir(), 'themis-kv-'));
  const options = cacheBytes === undefined ? { path } : { path, cacheBytes };
  let engine = await openRocksDB(options);
  return {
    engine,
    async reopen() {
      await engine.close();
      engine = await openRocksDB(options);
      return engine;
    },
    async dispose() {
      await engine.close();
      await rm(path, { recursive: true });
    },
  };
}
