import { hasCode, type Disk, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/**
 * The name of a marker file. Its presence means that the storage engine's files in `state/` are damaged,
 * and must be replaced with a copy from a peer.
 */
const mark = 'state.damaged';
/** The marker has this name once the damaged files are set aside, and until every shard has been fetched. */
const rebuildingMark = 'state.rebuilding';
const oldPrefix = 'state.old-';

/**
 * Called before the process exits because of a damaged engine. The next start fetches the state from a
 * peer.
 */
export async function markDamaged(disk: Disk): Promise<void> {
  const file = await disk.open(mark, { create: true });
  await file.datasync();
  await file.close();
  await disk.syncDirectory('');
}

export interface Opened<Engine, Parts> {
  readonly engine: Engine;
  readonly parts: Parts;
}

/**
 * Opens the engine and the components built on it. A damaged engine is rebuilt beside its old files:
 *
 * 1. Rename `state/` to `state.old-N/`, and then the marker to `state.rebuilding`.
 * 2. Open a new engine with `rebuild` set, which fetches each shard that it lacks from a peer.
 * 3. Once all shards are verified and durable, remove the old files, and then the marker.
 *
 * After a crash, the next start repeats the step. The log is kept, because without it the node would lose its Raft
 * votes and entries and would have to rejoin as a new node.
 *
 * @throws DISK_FULL if the disk has no room for both copies.
 */
export async function openOrRebuild<Engine extends { close(): Promise<void> }, Parts>(
  env: Pick<Env, 'disk' | 'log'>,
  openEngine: () => Promise<Engine>,
  openOn: (engine: Engine, rebuild: boolean) => Promise<Parts>,
): Promise<Opened<Engine, Parts>> {
  const { disk, log } = env;
  const isMarked = await disk.exists(mark);
  if (isMarked) await setAside(disk);
  const rebuild = await disk.exists(rebuildingMark);
  let opened: Opened<Engine, Parts>;
  try {
    opened = await openBoth(openEngine, (engine) => openOn(engine, rebuild));
  } catch (error) {
    if (rebuild && hasCode(error, 'DISK_FULL'))
      throw themisError('DISK_FULL', {
        message: `the disk has no room to rebuild the damaged data beside its old copy; enlarge the disk, or delete ${oldPrefix}* in the data folder once themisdb scrub shows that the other nodes are intact`,
        cause: error,
      });
    if (isMarked || !hasCode(error, 'DATA_CORRUPT')) throw error;
    log.write('error', 'the engine is damaged; its state is fetched from a peer', {
      reason: error.message,
    });
    await markDamaged(disk);
    return await openOrRebuild(env, openEngine, openOn);
  }
  if (!rebuild) return opened;
  for (const name of await disk.list('')) if (name.startsWith(oldPrefix)) await disk.remove(name);
  await disk.remove(rebuildingMark);
  await disk.syncDirectory('');
  log.write('info', 'the state was fetched from a peer', {});
  return opened;
}

async function setAside(disk: Disk): Promise<void> {
  let number = 1;
  while (await disk.exists(oldPrefix + number)) number++;
  if (await disk.exists('state')) await disk.rename('state', oldPrefix + number);
  await disk.syncDirectory('');
  await disk.rename(mark, rebuildingMark);
  await disk.syncDirectory('');
}

/**
 * Opens the data of a node without peers. A damaged engine is left as it is and reported as DATA_CORRUPT.
 */
export async function openOrFailIfCorrupt<Engine extends { close(): Promise<void> }, Parts>(
  { disk }: Pick<Env, 'disk'>,
  openEngine: () => Promise<Engine>,
  openOn: (engine: Engine, rebuild: boolean) => Promise<Parts>,
): Promise<Opened<Engine, Parts>> {
  for (const name of [mark, rebuildingMark]) {
    if (await disk.exists(name))
      throw themisError('DATA_CORRUPT', {
        message: `the data was found to be damaged earlier (see the file ${name}), and cluster.peers has no other node to fetch it from`,
      });
  }
  return openBoth(openEngine, (engine) => openOn(engine, false));
}

/** Opens an in-memory database, which cannot have been damaged before. */
export function openNew<Engine extends { close(): Promise<void> }, Parts>(
  _env: unknown,
  openEngine: () => Promise<Engine>,
  openOn: (engine: Engine, rebuild: boolean) => Promise<Parts>,
): Promise<Opened<Engine, Parts>> {
  return openBoth(openEngine, (engine) => openOn(engine, false));
}

async function openBoth<Engine extends { close(): Promise<void> }, Parts>(
  openEngine: () => Promise<Engine>,
  openOn: (engine: Engine) => Promise<Parts>,
): Promise<Opened<Engine, Parts>> {
  const engine = await openEngine();
  try {
    return { engine, parts: await openOn(engine) };
  } catch (error) {
    await engine.close();
    throw error;
  }
}
