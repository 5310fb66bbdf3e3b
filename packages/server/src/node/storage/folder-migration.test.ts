import {
  clusterVersions,
  readTextFile,
  replaceTextFile,
  silentLog,
  type Disk,
} from '@themisdb/base';
import { makeMemoryEngine, type KvEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { migrateFolder } from './folder-migration.ts';
import { FolderVersion } from './folder-version.ts';

const versionText = (version: number): string =>
  JSON.stringify({ active: version, required: version });
const earlier = {
  'version.json': versionText(1),
  'identity.json': 'an identity',
  'retention.json': '{"historyMs":"1000"}',
  'cluster.json': 'an earlier state',
  'cluster-state': 'a later state',
};
const current = {
  identity: 'an identity',
  retention: '{"historyMs":"1000"}',
  'cluster-state': 'a later state',
};

async function writeEarlierFolder(disk: Disk): Promise<void> {
  await disk.makeDirectory('log');
  for (const [name, text] of Object.entries(earlier)) await replaceTextFile(disk, name, text);
}

async function textsOf(disk: Disk, names: readonly string[]): Promise<object> {
  const texts = names.map(async (name) => [name, await readTextFile(disk, name)] as const);
  return Object.fromEntries(await Promise.all(texts));
}

async function migrate(
  disk: Disk,
  openEngine: () => Promise<KvEngine> = async () => makeMemoryEngine(),
): Promise<void> {
  await migrateFolder({ disk, log: silentLog }, await FolderVersion.open(disk), { openEngine });
}

/** Returns a disk that refuses everything from one of its steps on. */
function killedAt(disk: Disk, step: number): Disk {
  let steps = 0;
  const alive = async <Result>(call: () => Promise<Result>): Promise<Result> => {
    if (steps++ >= step) throw new Error('killed');
    return await call();
  };
  return Object.assign(Object.create(disk) as Disk, {
    open: (path, options) => alive(() => disk.open(path, options)),
    rename: (from, to) => alive(() => disk.rename(from, to)),
    syncDirectory: (path) => alive(() => disk.syncDirectory(path)),
    exists: (path) => disk.exists(path),
    list: (path) => disk.list(path),
    remove: (path) => disk.remove(path),
  } satisfies Partial<Disk>);
}

test('a kill at any step of a migration loses nothing', async () => {
  for (let step = 0, isDone = false; !isDone; step++) {
    const env = makeSimEnv(step);
    const { disk } = env;
    await env.run(async () => {
      await writeEarlierFolder(disk);
      const outcome = await migrate(killedAt(disk, step)).then(() => 'done', String);
      expect(['done', 'Error: killed']).toContain(outcome);
      isDone = outcome === 'done';
      // An earlier build either finds all its files, or refuses the folder.
      if ((await readTextFile(disk, 'version.json')) === versionText(1))
        expect(await textsOf(disk, Object.keys(earlier))).toEqual(earlier);
      await migrate(disk);
      const after = { ...current, 'format-version': versionText(clusterVersions.oldest) };
      expect(await textsOf(disk, Object.keys(after))).toEqual(after);
    });
  }
});

test('a folder whose engine cannot be opened is left as it is', async () => {
  const env = makeSimEnv(1);
  const { disk } = env;
  await env.run(async () => {
    await writeEarlierFolder(disk);
    const before = await disk.list('');
    for (const code of ['DATA_LOCKED', 'DATA_CORRUPT'] as const) {
      const refuse = (): Promise<never> => Promise.reject(themisError(code, { message: code }));
      await expect(migrate(disk, refuse)).rejects.toMatchObject({ code });
    }
    expect(await disk.list('')).toEqual(before);
    expect(await textsOf(disk, Object.keys(earlier))).toEqual(earlier);
  });
});

test.each(['clock', 'retention.json'])(
  'a folder whose %s is damaged is left as it is',
  async (name) => {
    const env = makeSimEnv(1);
    const { disk } = env;
    await env.run(async () => {
      await writeEarlierFolder(disk);
      await replaceTextFile(disk, name, '{"cut');
      const before = await disk.list('');
      await expect(migrate(disk)).rejects.toMatchObject({ code: 'DATA_CORRUPT' });
      expect(await disk.list('')).toEqual(before);
    });
  },
);

test("a member's folder is not migrated without its peers", async () => {
  const env = makeSimEnv(1);
  const { disk } = env;
  await env.run(async () => {
    await writeEarlierFolder(disk);
    const list = { first: 1, initialVoters: [[1, 2, 3]], joined: [] };
    await replaceTextFile(disk, 'shards', JSON.stringify(list));
    await expect(migrate(disk)).rejects.toThrow('belongs to a node of a cluster');
    expect(await textsOf(disk, Object.keys(earlier))).toEqual(earlier);
    expect(await disk.exists('format-version')).toBe(false);
  });
});
