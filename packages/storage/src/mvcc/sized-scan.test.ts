import { expect, test } from 'vitest';
import { makeMemoryEngine, type ScanOptions } from '@themisdb/kv';
import { sizedScan } from './sized-scan.ts';

async function batchesOf(valueBytes: number, options: ScanOptions): Promise<number[][]> {
  const engine = makeMemoryEngine();
  const value = new Uint8Array(valueBytes);
  await engine.write(all.map((n) => ({ type: 'put', key: Uint8Array.of(1, n), value })));
  const batches: number[][] = [];
  for await (const batch of sizedScan(engine, { gte: Uint8Array.of(1) }, options))
    batches.push(batch.map(({ key }) => key[1]!));
  return batches;
}

const all = Array.from({ length: 100 }, (_, n) => n);

test('the size of the first entries determines the size of the later batches', async () => {
  expect(await batchesOf(100, {})).toEqual([all.slice(0, 32), all.slice(32)]);
  const large = await batchesOf(100_000, {});
  expect(large.map(({ length }) => length)).toEqual([32, 10, 10, 10, 10, 10, 10, 8]);
});

test.each([5, 32, 33, 200])('a reverse scan ends at a limit of %i', async (limit) => {
  const batches = await batchesOf(100, { reverse: true, limit });
  expect(batches.flat()).toEqual(all.toReversed().slice(0, limit));
});
