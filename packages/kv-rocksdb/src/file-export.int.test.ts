import { existsSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32c } from '@themisdb/base';
import { packEntries, type KvEngine, type KvOperation, type PackedEntries } from '@themisdb/kv';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { guardsOf } from './guard-keys.ts';
import { openRocksDB } from './rocksdb-engine.ts';

let path: string;
let engine: KvEngine;
const open = (): Promise<KvEngine> =>
  openRocksDB({ path, writeBufferBytes: 128 * 1024, regionBytes: () => 1 });
beforeEach(async () => {
  path = mkdtempSync(join(tmpdir(), 'themis-export-'));
  engine = await open();
});
afterEach(async () => {
  await engine.close();
  rmSync(path, { recursive: true });
});

const keyOf = (prefix: number, n: number): Uint8Array => Uint8Array.of(prefix, n >> 8, n & 255);
const rangeOf = (prefix: number) => ({ gte: Uint8Array.of(prefix), lt: Uint8Array.of(prefix + 1) });

/** Overwrites 500 of 4,000 keys, and deletes a range of others. */
function batchOf(prefix: number, round: number): KvOperation[] {
  const first = (round * 700) % 3500;
  const puts = Array.from({ length: 500 }, (_, n): KvOperation => {
    return { type: 'put', key: keyOf(prefix, first + n), value: new Uint8Array(200).fill(round) };
  });
  const gone = (round * 311) % 3900;
  return [{ type: 'deleteRange', gte: keyOf(prefix, gone), lt: keyOf(prefix, gone + 50) }, ...puts];
}

async function digestOf(chunks: AsyncIterable<PackedEntries>): Promise<[number, number]> {
  let [count, checksum] = [0, 0];
  for await (const { bytes, count: more } of chunks) {
    count += more;
    checksum = crc32c(bytes, 0, bytes.length, checksum);
  }
  return [count, checksum];
}

test('an export equals a snapshot taken with it, despite writes, flushes and compactions', async () => {
  let isRunning = true;
  // Another shard's writes are in flight whenever an export is taken.
  const neighbour = (async () => {
    for (let round = 0; isRunning; round++) await engine.write(batchOf(2, round));
  })();
  // Exports must hide the engine's guard keys, as scans do.
  await engine.write(guardsOf(Uint8Array.of(1)));
  const taken = [];
  for (let round = 0; round < 32; round++) {
    await engine.write(batchOf(1, round));
    const exported = round % 8 === 7 ? engine.export!() : undefined;
    if (exported !== undefined) taken.push({ exported, snapshot: engine.snapshot() });
  }
  isRunning = false;
  await neighbour;
  await engine.compact();
  expect(taken.length).toBeGreaterThan(0);
  for (const { exported, snapshot } of taken) {
    const expected = await digestOf(packEntries(engine.scan(rangeOf(1), { snapshot }), 50_000));
    expect(expected[0]).toBeGreaterThan(400);
    expect(await digestOf(exported.read(rangeOf(1), 50_000))).toEqual(expected);
  }
});

test('closing the engine ends a read, and removes the files of its exports', async () => {
  await engine.write(batchOf(1, 0));
  const chunks = engine.export!()!.read(rangeOf(1), 1000)[Symbol.asyncIterator]();
  await chunks.next();
  await engine.close();
  const rest = digestOf({ [Symbol.asyncIterator]: () => chunks });
  await expect(rest).rejects.toMatchObject({ code: 'STORE_FAILED' });
  expect(readdirSync(join(path, 'exports'))).toEqual([]);
  engine = await open();
  expect(existsSync(join(path, 'exports'))).toBe(false);
});
