import { BugBoundary, isThemisError } from '@themisdb/base';
import { KeyManager, type OpenDatabase } from '@themisdb/database';
import type { NodeData } from '../contract/node-data.ts';
import { purgeDropped } from '../node/storage/purge.ts';

const pollMs = 1000;

/** Does the work of a server's job `purge` in an embedded database, until that closes. */
export function keepPurging(data: NodeData, database: OpenDatabase): void {
  const { env, closing } = database;
  const keys = new KeyManager(database);
  const purgeAll = async (): Promise<void> => {
    try {
      for (const purge of keys.pendingPurges()) {
        await purgeDropped(data, { ...purge, untilMs: env.clock.nowMs() + pollMs }, closing);
        await keys.endPurge(purge);
      }
    } catch (error) {
      if (!isThemisError(error) && !closing.aborted) throw error;
    }
  };
  const poll = (): void => {
    if (closing.aborted) return;
    const boundary = new BugBoundary(env, poll);
    const timer = boundary.after(pollMs, () => {
      closing.removeEventListener('abort', cancel);
      boundary.adopt(purgeAll().then(poll));
    });
    const cancel = (): void => timer.cancel();
    closing.addEventListener('abort', cancel);
  };
  poll();
}
