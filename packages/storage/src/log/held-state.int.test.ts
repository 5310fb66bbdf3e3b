import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32c } from '@themisdb/base';
import { packEntries, type PackedEntries } from '@themisdb/kv';
import { openRocksDB } from '@themisdb/kv-rocksdb';
import { makeSimEnv } from '@themisdb/testing';
import { expect, onTestFinished, test } from 'vitest';
import { openHeld } from '../testing/held-log.ts';
import { doc } from '../testing/test-store.ts';
import { runTransaction } from '../transaction/run.ts';

async function checksumOf(chunks: AsyncIterable<PackedEntries>): Promise<number> {
  let checksum = 0;
  for await (const { bytes } of chunks) checksum = crc32c(bytes, 0, bytes.length, checksum);
  return checksum;
}

test('a large state is read without a scan on the main thread, as of the time when it was held', async () => {
  const path = mkdtempSync(join(tmpdir(), 'themis-held-'));
  const engine = await openRocksDB({ path, cacheBytes: 0 });
  onTestFinished(async () => {
    await engine.close();
    rmSync(path, { recursive: true });
  });
  const { store, machine } = await openHeld({ env: makeSimEnv(1), engine });
  const notes = await store.createCollection('default', { name: 'notes' });
  const insert = (): Promise<unknown> =>
    runTransaction(store, {}, (t) => t.insert(notes, doc({ text: 'x'.repeat(500_000) })));
  for (let n = 0; n < 80; n++) await insert();
  await engine.flush();
  await insert();
  const state = machine.hold();
  await insert();

  const expected = await checksumOf(packEntries(state.entries(), 1e6));
  const { scans } = engine.stats();
  expect(await checksumOf(state.packed(undefined, 1e6))).toBe(expected);
  expect(engine.stats().scans).toBe(scans);
  state.release();
});
