import { createHash, Hash } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { silentLog, type Log } from '@themisdb/base';
import { formatTimestamp, timestampOfMs } from '@themisdb/storage';
import { longTest } from '@themisdb/testing/effort';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { FolderTarget } from '../targets/folder-target.ts';
import { manifestName } from './backup-writer.ts';
import type { Manifest } from './manifest.ts';
import type { Predecessor } from '../restore/predecessors.ts';
import { BackupRepository } from './repository.ts';
import type { SourceChoice } from './sources.ts';
import type { BackupHead } from '../format/format.ts';

let folder: string;
beforeEach(() => void (folder = mkdtempSync(join(tmpdir(), 'themis-repository-'))));
afterEach(() => rmSync(folder, { recursive: true }));

const open = (passphrase?: string): BackupRepository =>
  new BackupRepository(new FolderTarget(folder), passphrase);

/** Writes a chain whose backups are as of these times. Each contains its time as its first line. */
async function writeChain(
  repository: BackupRepository,
  times: readonly number[],
  source = 'own',
): Promise<Manifest[]> {
  const manifests: Manifest[] = [];
  for (const timeMs of times)
    manifests.push(await writeBackup(repository, timeMs, manifests.at(-1), source));
  return manifests;
}

async function writeBackup(
  repository: BackupRepository,
  timeMs: number,
  previous?: Manifest,
  source = 'own',
  omitted?: BackupHead['omitted'],
): Promise<Manifest> {
  const version = formatTimestamp(timestampOfMs(timeMs));
  const head = { from: previous?.to, to: version, version, timeMs, omitted } as BackupHead;
  const writer = await repository.begin(head, previous, source);
  return writer.commit(head, [await writer.write('test', [`${timeMs}\n{"$end":{"count":1}}\n`])], {
    source,
  });
}

async function partsFor(
  repository: BackupRepository,
  toMs?: number,
  choice: SourceChoice = { own: 'own' },
): Promise<number[]> {
  const { parts } = await repository.plan({ toMs, ...choice });
  return Promise.all(parts.map(async (part) => Number.parseInt(await text(part()))));
}

test('the erasures of a successor reach the backups of its predecessors, but those of a drill or a stranger do not', async () => {
  const repository = open();
  const predecessors: Record<string, Predecessor[]> = {
    drill: [{ source: 'own', sinceMs: 1500 }],
    next: [{ source: 'own', sinceMs: 3800 }],
    last: [{ source: 'next', sinceMs: 5500 }],
    tenant: [{ source: 'last', namespace: 'other', sinceMs: 0 }],
    importer: [{ source: 'own', sinceMs: 9000 }],
  };
  const erase = async (source: string, timeMs: number): Promise<number> => {
    const version = formatTimestamp(timestampOfMs(timeMs));
    const erasure = {
      id: version.repeat(2),
      namespace: 'default',
      version,
      hashKey: 'ab',
      tables: [],
    };
    const list = repository.erasuresOf(source, predecessors[source]);
    await list.add([erasure]);
    return (await list.holdersOf(erasure)).length;
  };
  const originsIn = async (named: string): Promise<unknown[]> =>
    (await repository.plan({ named })).erasures.map(({ origin }) => origin);
  const [first] = await writeChain(repository, [1000]);
  await writeChain(repository, [2000], 'drill');
  expect(await erase('drill', 2500)).toBe(2);
  await writeBackup(repository, 3000, first);
  expect(await erase('drill', 3500)).toBe(1);
  expect(await originsIn('own')).toEqual([]);

  await writeChain(repository, [4000], 'next');
  expect(await erase('next', 5000)).toBe(2);
  expect(await originsIn('own')).toEqual(['next']);
  expect(await originsIn('next')).toEqual([undefined]);
  expect(await originsIn('drill')).toEqual([undefined, undefined]);

  expect(await erase('last', 6000)).toBe(2);
  for (const [n, source] of ['stranger', 'tenant', 'importer'].entries())
    expect(await erase(source, 7000 + n)).toBe(0);
  expect((await originsIn('own')).toSorted()).toEqual(['last', 'next']);
});

test('a backup keeps to its rate limit', async () => {
  const repository = new BackupRepository(new FolderTarget(folder), undefined, {
    bytesPerSecond: 1e6,
  });
  const version = formatTimestamp(timestampOfMs(1));
  const writer = await repository.begin(
    { to: version, version, timeMs: 1 } as BackupHead,
    undefined,
    'own',
  );
  const startMs = performance.now();
  await writer.write('test', [...Array<string>(30).fill('\n'.repeat(10_000)), '{"$end":{}}\n']);
  expect(performance.now() - startMs).toBeGreaterThan(250);
});

test('a restore reads one chain, up to the first backup after the wanted time', async () => {
  const repository = open();
  await writeChain(repository, [100, 200, 300, 450]);
  await writeChain(repository, [400]);
  expect(await partsFor(repository, 150)).toEqual([100, 200]);
  expect(await partsFor(repository, 400)).toEqual([400]);
  // The older chain was continued while the second full backup ran.
  expect(await partsFor(repository)).toEqual([100, 200, 300, 450]);
  await expect(repository.plan({ toMs: 99 })).rejects.toMatchObject({ code: 'BACKUP_NOT_FOUND' });
});

test('a restore reads the chains of one source, and asks if that is not clear', async () => {
  const repository = open();
  await writeChain(repository, [50, 150], 'lost');
  expect(await partsFor(repository, undefined, {})).toEqual([50, 150]);
  await expect(repository.plan({ own: 'own', needsOwn: true })).rejects.toThrow(
    /no backup of this cluster; choose a cluster with --source: lost \(/,
  );
  await writeChain(repository, [100, 300]);
  await writeChain(repository, [200, 400], 'drill');
  for (const toMs of [250, undefined]) expect(await partsFor(repository, toMs)).toEqual([100, 300]);
  await expect(partsFor(repository, 350)).rejects.toThrow('does not have the changes');
  expect(await partsFor(repository, 250, { own: 'own', named: 'dr' })).toEqual([200, 400]);
  await expect(partsFor(repository, 70)).rejects.toThrow(/earlier time.*--source: lost [^,]*$/);
  await expect(repository.plan()).rejects.toMatchObject({
    code: 'INVALID_FIELD',
    details: { sources: ['drill', 'own', 'lost'] },
  });
  await expect(repository.plan({ named: 'x' })).rejects.toMatchObject({ code: 'BACKUP_NOT_FOUND' });
});

test("damage to another cluster's chain does not concern this one", async () => {
  const repository = open();
  await writeChain(repository, [100]);
  const [, last] = await writeChain(repository, [200, 300], 'drill');
  writeFileSync(join(folder, manifestName(last!)), '');
  expect(await partsFor(repository)).toEqual([100]);
  expect(await repository.verify({ own: 'own', isLatestOnly: true })).toBe(1);
  expect(await repository.lastOf({ source: 'own' })).toMatchObject({ timeMs: 100 });
  await repository.prune({ source: 'own', log: silentLog, keepFromMs: 500, nowMs: 500 });
});

test('retention keeps the chain that covers its start, and the chains of other clusters', async () => {
  const repository = open();
  await writeChain(repository, [50], 'other');
  for (const times of [[100, 150], [200, 250], [300]]) await writeChain(repository, times);
  await repository.prune({ source: 'own', log: silentLog, keepFromMs: 220, nowMs: 400 });
  expect((await repository.list()).map(({ from_ms }) => from_ms)).toEqual([50, 200, 300]);
  await repository.prune({ source: 'own', log: silentLog, keepFromMs: 1e12, nowMs: 1e12 });
  expect(readdirSync(folder)).toHaveLength(2);
  expect(await partsFor(repository)).toEqual([300]);
});

test('retention removes only what is known to be its own, and logs it', async () => {
  const repository = open();
  const beginAt = async (timeMs: number, source: string): Promise<string> => {
    const version = formatTimestamp(timestampOfMs(timeMs));
    const head = { to: version, version, timeMs } as BackupHead;
    const writer = await repository.begin(head, undefined, source);
    await writer.write('test', ['{"$end":{"count":0}}\n']);
    return writer.chain;
  };
  const chainAt = async (timeMs: number): Promise<Manifest> => writeBackup(repository, timeMs);
  const unfinished = await beginAt(10, 'own');
  const foreign = await beginAt(20, 'other');
  const unmarked = await beginAt(30, 'own');
  rmSync(join(folder, unmarked, 'source'));
  const [renamed, annotated, damaged, expired, cover, gutted] = [
    await chainAt(40),
    await chainAt(50),
    await chainAt(60),
    await chainAt(70),
    await chainAt(80),
    await chainAt(90),
  ];
  renameSync(join(folder, manifestName(renamed)), join(folder, renamed.chain, '000001.index'));
  writeFileSync(join(folder, annotated.chain, 'notes.txt'), '');
  writeFileSync(join(folder, manifestName(damaged)), '');
  writeFileSync(join(folder, expired.chain, '.DS_Store'), '');
  rmSync(join(folder, gutted.files[0]!.name));

  const logged: Record<string, unknown[]> = { info: [], warn: [] };
  const log: Log = {
    ...silentLog,
    write: (level, _, fields) => logged[level]!.push(fields!['chain']),
  };
  await repository.prune({ source: 'own', log, keepFromMs: 1e12, nowMs: 1e12 });
  const doubtful = [gutted.chain, damaged.chain, annotated.chain, renamed.chain, unmarked];
  expect(logged).toEqual({ info: [expired.chain, unfinished], warn: doubtful });
  expect(readdirSync(folder)).toEqual([...doubtful, foreign, cover.chain].sort());
});

test('a backup that cannot be read is neither missing nor passed over', async () => {
  const repository = open();
  await expect(repository.plan()).rejects.toMatchObject({ code: 'BACKUP_NOT_FOUND' });
  const lost = await writeBackup(repository, 50);
  rmSync(join(folder, manifestName(lost)));
  await expect(repository.plan()).rejects.toThrow(`${lost.chain} has no manifest`);
  await writeBackup(repository, 100);
  const later = await writeBackup(repository, 200);
  renameSync(join(folder, manifestName(later)), join(folder, later.chain, '000001.index'));
  await expect(repository.plan()).rejects.toMatchObject({ code: 'FORMAT_UNKNOWN' });
  expect(await partsFor(repository, 100)).toEqual([100]);
});

test('retention keeps the last complete chain through an outage', async () => {
  const repository = open();
  const omitted = { shards: [2], collections: [] };
  for (const timeMs of [100, 200]) await writeChain(repository, [timeMs]);
  for (const timeMs of [300, 400]) await writeBackup(repository, timeMs, undefined, 'own', omitted);
  await repository.prune({ source: 'own', log: silentLog, keepFromMs: 500, nowMs: 500 });
  expect(await repository.list()).toMatchObject([
    { from_ms: 200, is_partial: false },
    { from_ms: 400, is_partial: true },
  ]);
});

test('a restore hashes each byte once, and gets none of a damaged block', async () => {
  const repository = open();
  const version = formatTimestamp(timestampOfMs(1));
  const head = { to: version, version, timeMs: 1 } as BackupHead;
  const writer = await repository.begin(head, undefined, 'own');
  const lines = ['\n'.repeat(17 * 2 ** 20), '{"$end":{"count":0}}\n'];
  const written = await writer.write('test', lines, { hasRuns: true });
  await writer.commit(head, [written], { source: 'own' });
  let read = 0;
  const restore = async (): Promise<void> => {
    read = 0;
    for await (const { length } of (await repository.plan()).parts[0]!()) read += length;
  };
  const update = vi.spyOn(Hash.prototype, 'update');
  await restore();
  const hashed = update.mock.calls.reduce((sum, [data]) => sum + Buffer.byteLength(data), 0);
  update.mockRestore();
  expect(read).toBe(written.file.bytes);
  expect(hashed / read).toBeCloseTo(1);

  const path = join(folder, written.file.name);
  const stored = readFileSync(path);
  stored[2 ** 24]! ^= 1;
  writeFileSync(path, stored);
  await expect(restore()).rejects.toThrow('its checksum differs');
  expect(read).toBeLessThanOrEqual(2 ** 24);
  writeFileSync(path, stored.subarray(0, 2 ** 24));
  await expect(restore()).rejects.toThrow('truncated');
  expect(read).toBe(0);
});

test('of two writers that continue the same backup, the second fails', async () => {
  const repository = open();
  const [full] = await writeChain(repository, [100, 200]);
  await expect(writeBackup(repository, 210, full)).rejects.toMatchObject({
    code: 'WRITE_CONFLICT',
  });
  expect(await partsFor(repository)).toEqual([100, 200]);
});

test('a missing or edited manifest is reported, and earlier times stay restorable', async () => {
  const repository = open();
  const path = join(folder, manifestName((await writeChain(repository, [100, 200, 300, 400]))[2]!));
  writeFileSync(path, readFileSync(path, 'utf8').replace('"timeMs": 300', '"timeMs": 301'));
  await expect(repository.plan()).rejects.toMatchObject({ code: 'BACKUP_CORRUPT' });
  rmSync(path);
  await expect(repository.plan()).rejects.toThrow('000003.manifest is missing');
  await expect(repository.lastOf({ source: 'own' })).rejects.toThrow('000003.manifest is missing');
  expect(await partsFor(repository, 150)).toEqual([100, 200]);
});

test(
  'an encrypted backup needs its passphrase, and its manifest cannot be forged',
  longTest,
  async () => {
    const repository = open('the right passphrase');
    const [full] = await writeChain(repository, [100]);
    expect(await partsFor(repository)).toEqual([100]);
    await expect(open().plan()).rejects.toMatchObject({ code: 'BACKUP_KEY_MISMATCH' });
    const path = join(folder, manifestName(full!));
    const forge = (backup: Manifest): void => {
      const sha256 = createHash('sha256').update(JSON.stringify(backup)).digest('hex');
      writeFileSync(
        path,
        JSON.stringify({ ...JSON.parse(readFileSync(path, 'utf8')), backup, sha256 }),
      );
    };
    forge({ ...full!, files: [] });
    await expect(repository.plan()).rejects.toThrow('was altered');
    forge({ ...full!, encryption: undefined });
    await expect(repository.plan()).rejects.toThrow('is not encrypted');
  },
);
