import { hasCode, type Env } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { StateMachine } from '@themisdb/storage';
import type { RaftTransport } from '../contract/contract.ts';
import { IncomingSnapshot } from './incoming-snapshot.ts';
import type { ReplicaLog } from '../log/replica-log.ts';

const pauseMs = 500;

/**
 * Fetches a snapshot for a replica whose engine is corrupt or lost but whose log and votes are intact.
 * Any peer can serve it, and the replica does not join the group until it is done. A snapshot older than
 * the start of the log is rejected. One that is newer than the end of the log replaces the log.
 */
export async function fetchState(deps: {
  readonly env: Env;
  readonly log: ReplicaLog;
  readonly machine?: StateMachine;
  readonly shard: number;
  readonly transport: RaftTransport;
  /** The ids of the nodes to try. */
  readonly sources: readonly number[];
  readonly signal?: AbortSignal | undefined;
}): Promise<void> {
  const { env, log, shard, transport, sources } = deps;
  const signal = deps.signal ?? new AbortController().signal;
  if (sources.length === 0)
    throw themisError('DATA_CORRUPT', { message: 'the only copy of the data is damaged' });
  for (let attempt = 0; ; attempt++) {
    signal.throwIfAborted();
    const from = sources[attempt % sources.length]!;
    try {
      const incoming = new IncomingSnapshot(env, { shard, id: undefined }, deps.machine);
      const { index, term, confState } = await incoming.fetch(transport, from, signal);
      // A node outside the group serves an empty snapshot at index 0.
      if (index > 0 && index >= log.snapshotIndexMin) {
        await log.saveState({ installing: { index, term, confState, file: incoming.file } });
        return;
      }
      if (index > 0)
        env.log.write('warn', 'the state of a peer is too old for a rebuild', {
          shard,
          from,
          index,
          needed: log.snapshotIndexMin,
        });
    } catch (error) {
      if (hasCode(error, 'STORE_FAILED', 'DISK_IO', 'DISK_FULL')) throw error;
      env.log.write('warn', 'could not fetch the state from a peer', {
        from,
        error: String(error),
      });
    }
    await env.timers.sleep(pauseMs, signal);
  }
}
