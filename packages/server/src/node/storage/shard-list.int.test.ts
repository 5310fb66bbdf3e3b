import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { longTest } from '@themisdb/testing/effort';
import type { NodeData } from '../../contract/node-data.ts';
import { openData, type OpenDataOptions } from './open.ts';

// These tests use RocksDB in a real folder.

let folder: string;
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'themis-shards-'))));
afterEach(() => rmSync(folder, { recursive: true }));

test('data keeps its original number of shards, and its catalog', longTest, async () => {
  const created = await openData(folder, { shards: 4 });
  await created.store.createCollection('default', { name: 'films' });
  await created.close();
  const again = await openData(folder, {});
  expect(again.shardMap.shards).toEqual([1, 2, 3, 4]);
  expect(again.store.catalog().collections('default')).toMatchObject([{ name: 'films' }]);
  await again.close();
  await expect(openData(folder, { shards: 2 })).rejects.toMatchObject({
    code: 'CONFIG_INVALID',
    message: expect.stringMatching(/has 4 shards, and 2 were asked for.*restore a backup/),
  });
  // A higher shard count is accepted. The new shards start empty.
  const grown = await openData(folder, { shards: 8 });
  await grown.coordinator.refreshMap();
  expect(grown.shardMap.shards).toEqual([1, 2, 3, 4]);
  await grown.close();
  expect((await openAndClose({})).shards.size).toBe(8);
});

async function openAndClose(options: OpenDataOptions): Promise<NodeData> {
  const data = await openData(folder, options);
  await data.close();
  return data;
}

test('single-shard data has no shard list file', async () => {
  await (await openData(folder, {})).close();
  expect(existsSync(join(folder, 'shards'))).toBe(false);
  await openAndClose({ shards: 1 });
  expect(existsSync(join(folder, 'shards'))).toBe(false);
});
