import { isThemisError } from '@themisdb/base';
import { redactResponse } from '@themisdb/database';
import type { ShardStore } from '@themisdb/storage';
import type { NodeData } from '../../contract/node-data.ts';

/** The wait before each attempt. Meanwhile, removed replicas are discarded. */
const delayMs = 3000;

/** Deletes data from one replica. For the result, see `ShardStore.eraseMoved`. */
type Erase = (store: ShardStore, shard: number) => Promise<number | undefined>;

/** Tries once to erase data from all replicas of this node, and then from its files. Resolves with whether that has succeeded. */
export async function tryPurge(
  data: NodeData,
  erase: Erase,
  signal: AbortSignal,
): Promise<boolean> {
  const { env, shards } = data;
  try {
    await env.timers.sleep(delayMs, signal);
    await data.coordinator.refreshMap();
    // Every replica gets its turn, because other nodes wait for the ones that lead.
    const waits: number[] = [];
    for (const [shard, replica] of shards) {
      if (!replica.status().isMember) continue;
      await replica.awaitReadable({ type: 'strong' }, { timeoutMs: delayMs });
      const waitMs = await erase(replica.store, shard);
      if (waitMs !== undefined) waits.push(waitMs);
    }
    if (waits.length > 0) {
      const waitMs = Math.max(...waits);
      env.log.write('info', 'the purge waits for recent changes and responses to be erased', {
        waitMs,
      });
      await env.timers.sleep(waitMs, signal);
      return false;
    }
    for (const replica of shards.values()) await replica.releaseLog({ timeoutMs: delayMs });
    await data.purgeFiles(signal);
    env.log.write('info', 'purged deleted data from all files');
    return true;
  } catch (error) {
    if (signal.aborted) return false;
    if (!isThemisError(error)) throw error;
    env.log.write('warn', 'could not purge the files; retrying', { reason: error.message });
    return false;
  }
}

/** Removes the tables that a namespace has dropped or rewritten until a time, and its stored responses, from this node's files. */
export async function purgeDropped(
  data: NodeData,
  { namespace, untilMs }: { readonly namespace: string; readonly untilMs: number },
  signal: AbortSignal,
): Promise<void> {
  const erase: Erase = (store) =>
    store.eraseDropped(namespace, {
      untilMs,
      redact: (name, body) =>
        name.startsWith(`${namespace}/`) ? redactResponse(name, body) : undefined,
    });
  while (!(await tryPurge(data, erase, signal))) signal.throwIfAborted();
}
