// Migrates the files of a data folder that an earlier release has written. `storage/format/migrations.ts` lists the changes.
//
// 1. Take the folder's lock, and check that this build can read every shard. Nothing has changed so far.
// 2. Raise `required` in the version file. From then on, earlier builds refuse the folder.
// 3. Rename the files. Each rename is atomic, and replaces nothing.
// 4. Raise `active`, which is the commit point. After a crash before it, the next start repeats all steps.
import { clusterVersions, hasCode, readTextFile, type Disk, type Env } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { decodeMembership } from '@themisdb/replication';
import { migrations, readableShards, storedMembership } from '@themisdb/storage';
import type { FolderVersion } from './folder-version.ts';
import { loadRocksDB } from './load-rocksdb.ts';
import { mustHaveLog, mustHaveShardList } from './missing-files.ts';
import { mustNotBeHalfRestored } from './restore-marker.ts';
import { readShardList } from './shard-list.ts';

interface MigrationOptions {
  /** Whether other nodes can replace a damaged engine, which then does not prevent the migration. */
  readonly hasPeers?: boolean;
  readonly openEngine?: (() => Promise<KvEngine>) | undefined;
}

/** Does nothing unless the folder is outdated. @throws DATA_LOCKED, and the errors of a folder that cannot be opened. */
export async function migrateFolder(
  { disk, log }: Pick<Env, 'disk' | 'log'>,
  version: FolderVersion,
  { hasPeers = false, openEngine = () => openBareEngine(disk) }: MigrationOptions = {},
): Promise<void> {
  if (!version.isOutdated) return;
  const [from, to] = [version.active, clusterVersions.oldest];
  await mustNotBeHalfRestored(disk);
  for (const name of ['clock', 'retention'])
    await mustBeJson(withCurrentNames(disk, version), name);
  let engine: KvEngine | undefined;
  try {
    try {
      engine = await openEngine();
      await readableShards(engine);
    } catch (error) {
      if (!hasPeers || !hasCode(error, 'DATA_CORRUPT')) throw error;
    }
    if (engine !== undefined && !hasPeers) {
      await mustHaveLog(disk, engine);
      await mustHaveShardList(disk, engine);
      await mustBeOnlyMember(disk, engine);
    }
    await version.require(to);
    for (const [name, earlier] of renamesAfter(from))
      if ((await disk.exists(earlier)) && !(await disk.exists(name)))
        await disk.rename(earlier, name);
    await disk.syncDirectory('');
    await version.activate(to);
  } finally {
    await engine?.close();
  }
  log.write('info', 'the data folder was migrated; earlier releases refuse it now', { from, to });
}

/** These files are read only after the migration, which must not begin if they would then stop the node. */
async function mustBeJson(disk: Disk, name: string): Promise<void> {
  const text = await readTextFile(disk, name);
  try {
    JSON.parse(text ?? 'null');
  } catch (cause) {
    const message = `the file ${name} in the data folder is damaged, so the folder was not migrated; mend or remove that file`;
    throw themisError('DATA_CORRUPT', { message, cause });
  }
}

/** A member's folder that is opened without its peers, as by `--data`, must stay usable for the release that they run. */
async function mustBeOnlyMember(disk: Disk, engine: KvEngine): Promise<void> {
  const stored = await storedMembership(engine, 1);
  const members =
    stored === undefined
      ? ((await readShardList(disk))?.initialVoters[0]!.length ?? 1)
      : decodeMembership(stored).nodes.size;
  // A node that was killed in its first start, before it could join, has no members yet.
  if (members <= 1) return;
  throw themisError('CONFIG_INVALID', {
    message:
      'the data folder belongs to a node of a cluster, and is migrated only together with a majority; start that node with its cluster settings',
  });
}

/** Returns a disk that finds the files of a folder by their current names, even if it has not been migrated yet. */
export function withCurrentNames(disk: Disk, version: FolderVersion): Disk {
  if (!version.isOutdated) return disk;
  const renames = renamesAfter(version.active).reverse();
  const find = async (path: string): Promise<string> => {
    let found = path;
    for (const [name, earlier] of renames)
      if (found === name && !(await disk.exists(name))) found = earlier;
    return found;
  };
  return {
    pendingReads: disk.pendingReads,
    list: (path) => disk.list(path),
    makeDirectory: (path) => disk.makeDirectory(path),
    rename: (from, to) => disk.rename(from, to),
    link: (from, to) => disk.link(from, to),
    remove: (path, options) => disk.remove(path, options),
    syncDirectory: (path) => disk.syncDirectory(path),
    availableBytes: (path) => disk.availableBytes(path),
    nativePath: (path) => disk.nativePath(path),
    exists: async (path) => disk.exists(await find(path)),
    open: async (path, options) => disk.open(options.create ? path : await find(path), options),
  };
}

function renamesAfter(version: number): [name: string, earlier: string][] {
  return migrations
    .filter(({ clusterVersion }) => clusterVersion > version)
    .flatMap(({ earlierNames }) => Object.entries(earlierNames));
}

async function openBareEngine(disk: Disk): Promise<KvEngine> {
  const { openRocksDB } = await loadRocksDB();
  await disk.makeDirectory('state');
  return await openRocksDB({ path: disk.nativePath('state'), cacheBytes: 0 });
}
