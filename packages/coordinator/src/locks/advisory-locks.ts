import type { AdvisoryLocks } from '@themisdb/storage';
import { lockModes } from '@themisdb/storage/commit';
import { type KeyText } from '@themisdb/storage/format';
import { catalogShardId } from '@themisdb/sharding';
import { isLockError, LockHolder, namedKey, type LockHolderDeps } from './lock-holder.ts';

/** Implements `Store.openAdvisoryLocks`. */
export function openAdvisoryLocks(
  deps: LockHolderDeps,
  session: string,
  onLost: (error: Error) => void,
): AdvisoryLocks {
  const holder = new LockHolder(deps, { session, onLost });
  const keyOf = (name: string): KeyText => namedKey(`advisory ${name}`);
  return {
    get grant() {
      return holder.grants.get(catalogShardId);
    },
    async acquire(name, mode, wait) {
      const { mark } = holder;
      try {
        const lock = { key: keyOf(name), modes: lockModes[mode] };
        await holder.acquire(1, [lock], wait ?? { policy: 'nowait' });
        return true;
      } catch (error) {
        // The leader may have granted the lock just as the wait ended.
        holder.releaseTo(mark);
        if (wait === undefined && isLockError(error, '55P03')) return false;
        throw error;
      }
    },
    release: (name, mode) => holder.release(1, { key: keyOf(name), modes: lockModes[mode] }),
    close: () => holder.close(),
  };
}
