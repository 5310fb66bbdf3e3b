import { rangeOfSubject, type ClusterState, type Policy } from '@themisdb/cluster';
import { redactResponse } from '@themisdb/database';
import type { TokenRange } from '@themisdb/sharding';
import { wholeRing, type Redaction, type ShardStore } from '@themisdb/storage';
import type { NodeData } from '../../contract/node-data.ts';
import { tryPurge } from '../storage/purge.ts';

/**
 * Removes deleted data from this node's files when the manager asks for it (see `Policy.purge` and `forbiddenCopies`). Nothing is
 * persisted, so a restart repeats a purge for which the manager is still waiting.
 */
export class FilePurge {
  purgedVersion: number | undefined;
  readonly #data: NodeData;
  readonly #closing = new AbortController();
  #wantedVersion = 0;
  #pending: readonly Policy[] = [];
  #ranges: readonly TokenRange[] = [];
  #isRunning = false;

  constructor(data: NodeData) {
    this.#data = data;
  }

  follow({ policies = [], forbiddenCopies }: ClusterState): void {
    this.#wantedVersion = Math.max(
      forbiddenCopies?.purge ?? 0,
      ...policies.map(({ purge }) => (typeof purge === 'number' ? purge : 0)),
    );
    this.#pending = policies.filter(({ purge }) => typeof purge === 'number');
    this.#ranges =
      forbiddenCopies?.purge === undefined
        ? this.#pending.map(({ subject }) => rangeOfSubject(subject))
        : wholeRing;
    if (!this.#isRunning) void this.#run();
  }

  close(): void {
    this.#closing.abort();
  }

  /**
   * A stored response does not say whose data it quotes, so all are erased in the namespaces that have shard keys.
   * A namespace that had data when it was co-located has left its responses behind.
   */
  #redactionOn(shard: number): Redaction | undefined {
    const { coordinator, shardMap } = this.#data;
    const catalog = coordinator.catalog();
    const excluded = this.#pending.filter(
      ({ subject }) =>
        (subject.type === 'shard_key' ||
          (subject.type === 'namespace' && (catalog.named.colocated.get(subject.name) ?? 0) > 0)) &&
        coordinator.placement?.mayCopy(shardMap.shardOf(rangeOfSubject(subject).start), shard) ===
          false,
    );
    if (excluded.length === 0) return undefined;
    const known = new Map<string, boolean>();
    const mayQuote = (namespace: string): boolean => {
      if (!known.has(namespace))
        known.set(
          namespace,
          excluded.some(({ subject: { type, name } }) =>
            type === 'namespace'
              ? name === namespace
              : catalog.mayHaveStored(`sharded ${namespace}`),
          ),
        );
      return known.get(namespace)!;
    };
    return {
      untilMs: Math.max(...excluded.map(({ purgeMs = 0 }) => purgeMs)),
      redact: (name, body) =>
        mayQuote(name.split('/', 1)[0]!) ? redactResponse(name, body) : undefined,
    };
  }

  async #run(): Promise<void> {
    const { signal } = this.#closing;
    this.#isRunning = true;
    while (this.#wantedVersion > (this.purgedVersion ?? 0) && !signal.aborted) {
      const version = this.#wantedVersion;
      const ranges = this.#ranges;
      const erase = (store: ShardStore, shard: number): Promise<number | undefined> =>
        store.eraseMoved(ranges, this.#redactionOn(shard));
      if (await tryPurge(this.#data, erase, signal)) this.purgedVersion = version;
    }
    this.#isRunning = false;
  }
}
