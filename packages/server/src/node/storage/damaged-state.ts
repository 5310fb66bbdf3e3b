import { hasCode, type Disk, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

/**
 * The name of a marker file. Its presence means that the storage engine's files in `state/` are damaged,
 * and must be replaced with a copy from a peer.
 */
const mark = 'state.damaged';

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
 * Opens the engine and the components built on it. If the engine is damaged or was marked as damaged, it
 * is deleted and everything is opened again with `rebuild` set, which fetches the state from a peer. The
 * log is kept, because without it the node would lose its Raft votes and entries and would have to
 * rejoin as a new node.
 */
export async function openOrRebuild<Engine extends { close(): Promise<void> }, Parts>(
  env: Pick<Env, 'disk' | 'log'>,
  openEngine: () => Promise<Engine>,
  openOn: (engine: Engine, rebuild: boolean) => Promise<Parts>,
): Promise<Opened<Engine, Parts>> {
  const { disk, log } = env;
  if (!(await disk.exists(mark))) {
    try {
      return await openBoth(openEngine, (engine) => openOn(engine, false));
    } catch (error) {
      if (!hasCode(error, 'DATA_CORRUPT')) throw error;
      log.write('error', 'the engine is damaged; its state is fetched from a peer', {
        reason: error.message,
      });
      await markDamaged(disk);
    }
  }
  await disk.remove('state');
  const opened = await openBoth(openEngine, (engine) => openOn(engine, true));
  await disk.remove(mark);
  await disk.syncDirectory('');
  log.write('info', 'the state was fetched from a peer', {});
  return opened;
}

/**
 * Opens the data of a node without peers. A damaged engine is left as it is and reported as DATA_CORRUPT.
 */
export async function openOrFailIfCorrupt<Engine extends { close(): Promise<void> }, Parts>(
  { disk }: Pick<Env, 'disk'>,
  openEngine: () => Promise<Engine>,
  openOn: (engine: Engine, rebuild: boolean) => Promise<Parts>,
): Promise<Opened<Engine, Parts>> {
  if (await disk.exists(mark)) {
    throw themisError('DATA_CORRUPT', {
      message: `the data was found to be damaged earlier (see the file ${mark}), and cluster.peers has no other node to fetch it from`,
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
