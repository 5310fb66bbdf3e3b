import { isThemisError } from '@themisdb/base';
import {
  eraserOf,
  readErasures,
  redactResponse,
  objectsWithPast,
  timeOfErasure,
  type OpenDatabase,
} from '@themisdb/database';
import type { Eraser, Redaction, ShardStore } from '@themisdb/storage';
import type { NodeData, PurgeOrder } from '../../contract/node-data.ts';

/** The wait before each attempt. Meanwhile, removed replicas are discarded. */
const delayMs = 3000;
/** The second attempt of an erasure usually only confirms the first. */
const retryMsMin = 250;

/** Deletes data from one replica. For the result, see `ShardStore.eraseMoved`. */
type Erase = (store: ShardStore, shard: number) => Promise<number | undefined>;

/** Tries once to erase data from all replicas of this node, and then by default from its files. Resolves with whether that has succeeded. */
export async function tryPurge(
  data: NodeData,
  erase: Erase,
  signal: AbortSignal,
  { rewritesFiles = true, afterMs = delayMs }: { rewritesFiles?: boolean; afterMs?: number } = {},
): Promise<boolean> {
  const { env, shards } = data;
  try {
    await env.timers.sleep(afterMs, signal);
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
    if (!rewritesFiles) return true;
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
  const erase: Erase = (store) => store.eraseDropped(namespace, redactionOf([namespace], untilMs));
  while (!(await tryPurge(data, erase, signal))) signal.throwIfAborted();
}

/** Removes the rows of some erasures from this node's history, or also from its files. Any stored response of their namespaces may quote them. */
export async function purgeErased(
  data: NodeData,
  database: OpenDatabase,
  { kind, erasures: ids }: Extract<PurgeOrder, { readonly erasures: unknown }>,
  signal: AbortSignal,
): Promise<void> {
  let known: { readonly eraser: Eraser; readonly redaction: Redaction } | undefined;
  const load = async (): Promise<NonNullable<typeof known>> => {
    const erasures = (await readErasures(database)).filter(({ id }) => ids.includes(id));
    const namespaces = erasures.map(({ namespace }) => namespace);
    return {
      eraser: eraserOf(erasures, (name) => objectsWithPast(database.store.catalog(), name)),
      redaction: { ...redactionOf(namespaces, timeOfErasure(erasures.at(-1)!)), keptMs: delayMs },
    };
  };
  const erase: Erase = async (store) => {
    known ??= await load();
    const waitMs = await store.eraseHistory(known.eraser, known.redaction);
    return waitMs ?? (kind === 'files' ? await store.eraseRemnants(known.eraser) : undefined);
  };
  // The first wait also lets the readers of the change feed get the keys of the removed rows.
  for (let retries = 0; ; retries++) {
    const afterMs = retries === 0 ? delayMs : Math.min(delayMs, retryMsMin * retries);
    if (await tryPurge(data, erase, signal, { rewritesFiles: kind === 'files', afterMs })) return;
    signal.throwIfAborted();
  }
}

function redactionOf(namespaces: readonly string[], untilMs: number): Redaction {
  return {
    untilMs,
    redact: (name, body) =>
      namespaces.includes(name.split('/', 1)[0]!) ? redactResponse(name, body) : undefined,
  };
}
