import { isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { ReadViews, ShardStore } from '@themisdb/storage/internal';
import type { SnapshotProvider } from './snapshot-provider.ts';

export interface RenewalDeps {
  readonly env: Pick<Env, 'timers' | 'log'>;
  readonly snapshots: SnapshotProvider;
  readonly views: ReadViews;
  /** This node's replicas. */
  readonly stores: ReadonlyMap<number, ShardStore>;
}

const everyMs = 2000;

/**
 * Replaces the current moment of a node when entities have changed and no request has asked for a newer one. That moment
 * holds a state of every shard, and their leaders keep in memory all that is written after a state that is held.
 */
export function renewSnapshots({ env, snapshots, views, stores }: RenewalDeps): TimerHandle {
  let seen = views.current;
  const look = (): void => {
    timer = env.timers.after(everyMs, look);
    const isUnused = seen === views.current && snapshots.map !== undefined;
    seen = views.current;
    if (!isUnused || ![...stores.values()].some(({ lastChange }) => lastChange > seen.timestamp))
      return;
    void snapshots.refresh()?.catch((error: unknown) => {
      if (!isThemisError(error)) throw error;
      env.log.write('debug', 'the moment of this node is renewed later', { reason: error.message });
    });
  };
  let timer = env.timers.after(everyMs, look);
  return { cancel: () => timer.cancel() };
}
