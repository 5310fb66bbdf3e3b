import {
  fstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { open, type FileHandle } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { KvEngine } from '@themisdb/kv';
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { redactManifest } from './manifest-format.ts';
import { openRocksDB } from './rocksdb-engine.ts';

const marker = 'q7zk2xw9lp4rv8tn';
/** The edit that quotes this key spans several blocks of the manifest. */
const erased = Buffer.from(`m${marker.repeat(3000)}`);
const value = Buffer.from('value');
const { signal } = new AbortController();
let path: string;
let engine: KvEngine;

const put = async (key: Uint8Array): Promise<void> => {
  await engine.write([{ type: 'put', key, value }]);
  await engine.flush();
};

beforeEach(async () => {
  path = mkdtempSync(join(tmpdir(), 'themis-kv-'));
  engine = await openRocksDB({ path, cacheBytes: 0 });
  for (const key of [Buffer.from('a'), Buffer.from('z'), erased]) await put(key);
  await engine.write([{ type: 'delete', key: erased }]);
});
afterEach(async () => {
  await engine.close();
  rmSync(path, { recursive: true });
});

/** RocksDB logs keys in hexadecimal. Reading `LOCK` would release it. */
function kindsWithMarker(): string[] {
  const forms = [marker, Buffer.from(marker).toString('hex').toUpperCase()];
  const files = readdirSync(path).filter(
    (file) =>
      file !== 'LOCK' && forms.some((each) => readFileSync(join(path, file)).includes(each)),
  );
  return [...new Set(files.map((file) => file.replace(/[-.\d]+/g, '')))].toSorted();
}

async function keysAfterRestart(whileClosed?: () => Promise<void>): Promise<string> {
  await engine.close();
  await whileClosed?.();
  engine = await openRocksDB({ path, cacheBytes: 0 });
  const keys: string[] = [];
  for await (const batch of engine.scan({}))
    keys.push(...batch.map(({ key }) => Buffer.from(key).toString()));
  return keys.join();
}

test('a purge removes a key from the manifest and the logs, under an open snapshot', async () => {
  const compact = (): Promise<void> => engine.compact({ gte: erased.subarray(0, 40) });
  await compact();
  await keysAfterRestart();
  await put(erased);
  await engine.write([{ type: 'delete', key: erased }]);
  await compact();
  expect(kindsWithMarker()).toEqual(['LOG', 'LOGold', 'MANIFEST']);

  const snapshot = engine.snapshot();
  await put(Buffer.from('b'));
  for (const _ of ['first', 'second']) await engine.purge!(signal);
  expect(kindsWithMarker()).toEqual([]);
  expect(await engine.get(Buffer.from('b'), { snapshot })).toBeUndefined();
  await put(Buffer.from('c'));
  expect(await keysAfterRestart()).toBe('a,b,c,z');
});

test('a purge waits for a scan that keeps the replaced files', async () => {
  const scan = engine.scan({}, { batchEntries: 1 });
  await scan.next();
  await expect(engine.purge!(AbortSignal.abort())).rejects.toMatchObject({ name: 'AbortError' });
  expect(kindsWithMarker()).toEqual(['sst']);
  await scan.return!();
  await engine.purge!(signal);
  expect(kindsWithMarker()).toEqual([]);
});

const manifestPath = (): string => join(path, readFileSync(join(path, 'CURRENT'), 'latin1').trim());

/** Leaves the folder as a failure in the middle of overwriting the manifest does. */
async function tearManifest(): Promise<void> {
  const torn = readFileSync(manifestPath());
  const { bytes } = await redactManifest(Buffer.from(torn), () => Promise.resolve());
  bytes.copy(torn, 0, 0, 4096);
  writeFileSync(manifestPath(), torn, { flag: 'r+' });
  writeFileSync(`${manifestPath()}.redo`, bytes);
}

test('a manifest that a crash has left half overwritten is completed', async () => {
  await engine.compact({ gte: Uint8Array.of() });
  expect(await keysAfterRestart(tearManifest)).toBe('a,z');
  expect(readdirSync(path).join()).not.toContain('redo');
});

test('a purge completes one that has failed, and does without a deleted log', async () => {
  await engine.compact({ gte: Uint8Array.of() });
  await tearManifest();
  rmSync(join(path, 'LOG'));
  await engine.purge!(signal);
  expect(kindsWithMarker()).toEqual([]);
  expect(await keysAfterRestart()).toBe('a,z');
});

test('the edits that have deleted files are durable before their keys are given up', async () => {
  const handle = await open(manifestPath());
  const sync = vi.spyOn(Object.getPrototypeOf(handle) as FileHandle, 'sync');
  onTestFinished(() => sync.mockRestore());
  await handle.close();
  const synced: number[] = [];
  sync.mockImplementation(function (this: FileHandle) {
    synced.push(fstatSync(this.fd).ino);
    return Promise.resolve();
  });
  await engine.purge!(signal);
  expect(synced[0]).toBe(statSync(manifestPath()).ino);
});

test('purges between concurrent flushes and compactions lose no key', async () => {
  const keys = Array.from({ length: 30 }, (_, n) => `k${100 + n}`);
  const write = async (): Promise<void> => {
    for (const key of keys) await put(Buffer.from(key));
  };
  const purge = async (): Promise<void> => {
    for (let n = 0; n < 3; n++) await engine.purge!(signal);
  };
  await Promise.all([write(), purge(), purge()]);
  expect(await keysAfterRestart()).toBe(`a,${keys.join()},z`);
});
