import { mkdtemp, readdir, rm, stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { utf8Decode, utf8Encode } from '@themisdb/base';
import type { KvEngine, KvOperation, ScanOptions } from '@themisdb/kv';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { middleOf } from './compactor.ts';
import { openRocksDB } from './rocksdb-engine.ts';

let path: string;
let engine: KvEngine;

beforeEach(async () => {
  path = await mkdtemp(join(tmpdir(), 'themis-compactor-'));
  engine = await openRocksDB({ path, cacheBytes: 0, regionBytes: () => 1, compactorRoundMs: 20 });
});

afterEach(async () => {
  await engine.close();
  await rm(path, { recursive: true });
});

const keysOf = (region: string, count: number): Uint8Array[] =>
  Array.from({ length: count }, (_, n) => utf8Encode(`${region}${String(n).padStart(5, '0')}`));
const put = (key: Uint8Array): KvOperation => ({ type: 'put', key, value: new Uint8Array(4000) });
const remove = (key: Uint8Array): KvOperation => ({ type: 'delete', key });

async function tableBytes(): Promise<number> {
  let bytes = 0;
  for (const name of await readdir(path))
    if (name.endsWith('.sst'))
      bytes += (await stat(join(path, name)).catch(() => undefined))?.size ?? 0;
  return bytes;
}

async function scanned(options: ScanOptions = {}): Promise<string[]> {
  const keys: string[] = [];
  for await (const batch of engine.scan({}, options))
    keys.push(...batch.map(({ key }) => utf8Decode(key)));
  return keys;
}

test.each<[string, KvOperation[]]>([
  ['a range deletion', [{ type: 'deleteRange', gte: utf8Encode('b'), lt: utf8Encode('c') }]],
  ['point deletes', keysOf('b', 2000).map(remove)],
])(
  'space is freed after %s, once older snapshots are released',
  async (_, deletes) => {
    await engine.write([...keysOf('a', 10), ...keysOf('b', 2000), ...keysOf('c', 10)].map(put));
    await engine.flush();
    expect(await tableBytes()).toBeGreaterThan(8_000_000);
    const snapshot = engine.snapshot();
    await engine.write(deletes);
    for (let i = 0; i < 5; i++) expect(await scanned({ snapshot })).toHaveLength(2020);
    snapshot.release();
    await expect.poll(tableBytes, { timeout: 60_000 }).toBeLessThan(400_000);
    expect(await scanned()).toHaveLength(20);
  },
  90_000,
);

test('a range that was deleted just before a restart is found again', async () => {
  await engine.write([...keysOf('a', 10), ...keysOf('b', 2000), ...keysOf('c', 10)].map(put));
  await engine.flush();
  await engine.write([{ type: 'deleteRange', gte: utf8Encode('b'), lt: utf8Encode('c') }]);
  await engine.close();
  engine = await openRocksDB({
    path,
    regionBytes: () => 1,
    compactorRoundMs: 20,
    findsDeletedRanges: true,
  });
  await expect.poll(tableBytes, { timeout: 60_000 }).toBeLessThan(400_000);
  expect(await scanned()).toHaveLength(20);
}, 90_000);

test('guard keys are stored, but scans neither return nor count them', async () => {
  await engine.write([...keysOf('a', 2), ...keysOf('b', 1), ...keysOf('c', 2)].map(put));
  await engine.write(keysOf('b', 600).slice(1).map(remove));
  await engine.flush();
  expect(await engine.get(utf8Encode('b'))).toHaveLength(0);
  const all = ['a00000', 'a00001', 'b00000', 'c00000', 'c00001'];
  for (const batchEntries of [1, 2, 3, 256]) {
    expect(await scanned({ batchEntries })).toEqual(all);
    expect(await scanned({ batchEntries, limit: 4 })).toEqual(all.slice(0, 4));
    expect(await scanned({ batchEntries, reverse: true })).toEqual(all.toReversed());
  }
});

test('the middle of two keys lies between them', () => {
  expect([...middleOf(Uint8Array.of(0, 1), Uint8Array.of(0, 2))]).toEqual([0, 1, 128]);
  expect([...middleOf(new Uint8Array(0), Uint8Array.of(4, 0, 2))]).toEqual([2, 0, 1, 0]);
});
