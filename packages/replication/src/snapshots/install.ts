import { hasCode, type Env } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { StateMachine } from '@themisdb/storage';
import { readSnapshotFile, removeSnapshotFiles } from './incoming-snapshot.ts';
import type { ReplicaLog } from '../log/replica-log.ts';

const retryMs = 200;

/**
 * Snapshot installation: replaces the state and the log with a downloaded snapshot.
 *
 * 1. The snapshot file is downloaded and synced (`IncomingSnapshot`). A crash leaves the old state intact.
 * 2. The caller records `installing` in the WAL. This is the commit point.
 * 3. The engine's keys are replaced from the file, and the log is cut to start at the snapshot.
 * 4. `installing` is cleared and the file is removed.
 *
 * After a crash between steps 2 and 4, the next start repeats step 3 from the same file. Invariants:
 *
 * 1. `installing` is set from before the first old key is deleted until the last new key is durable.
 * 2. The installed state has the index and term that `installing` names.
 */
export async function finishInstall(deps: {
  readonly env: Pick<Env, 'clock' | 'disk' | 'log' | 'timers'>;
  readonly log: ReplicaLog;
  readonly machine: StateMachine;
  readonly shard: number;
  /** The file of another snapshot, fetched in the meantime, that must not be removed. */
  readonly keep?: string | undefined;
  /** Receives the number of bytes installed so far. */
  readonly onProgress?: ((bytes: number) => void) | undefined;
  /** Whether to throw DISK_FULL instead of waiting for space. */
  readonly failsIfFull?: boolean | undefined;
  /** Aborts the wait for disk space. */
  readonly signal?: AbortSignal | undefined;
}): Promise<void> {
  const { env, log, machine, shard, keep } = deps;
  const pending = log.state.installing;
  if (pending === undefined) return;
  // The old state is already partly overwritten after a failure, so the only option is to wait for disk space.
  await retryWhileDiskIsFull(deps, () =>
    machine.install(readSnapshotFile(env.disk, pending.file, deps.onProgress)),
  );
  const { index, term } = machine.applied;
  assert(
    index === pending.index && term === pending.term,
    'the installed state is at the position that the snapshot names',
  );
  await log.startFrom({ index, term });
  await log.saveCommitted(index, { installing: undefined });
  await removeSnapshotFiles(env.disk, shard, keep);
  env.log.write('info', 'a snapshot was installed', { shard, index, term });
}

/**
 * Repeats a step of an installation until the disk has space for it.
 * @throws DISK_FULL if the replica is closing.
 */
export async function retryWhileDiskIsFull<T>(
  deps: Pick<
    Parameters<typeof finishInstall>[0],
    'env' | 'log' | 'shard' | 'signal' | 'failsIfFull'
  >,
  step: () => Promise<T>,
): Promise<T> {
  const { env, log, shard, signal } = deps;
  for (;;) {
    try {
      return await step();
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL') || log.isGivenUp || deps.failsIfFull === true) throw error;
      env.log.write('warn', 'the engine has no space left for a snapshot; trying again', { shard });
      await env.timers.sleep(retryMs, signal);
    }
  }
}
