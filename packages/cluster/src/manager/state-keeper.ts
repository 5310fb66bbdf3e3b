import { Serial, toHex, type Env } from '@themisdb/base';
import type { MetadataEntry, MetadataStore } from '@themisdb/metadata';
import { themisError } from '@themisdb/protocol';
import { tryClusterState, type ClusterState } from './cluster-state.ts';
import type { StateCopy } from './state-copy.ts';

/** Where the state of a cluster is kept. */
export interface Metadata {
  readonly kind: string;
  readonly store: MetadataStore;
  /** The store within the cluster's own data, which has its uuid whatever `store` is. */
  readonly embedded: MetadataStore;
  /** The name of the cluster. */
  readonly cluster: string;
  /** Makes a message authentication code. Given for a store that others may be able to write to. */
  readonly mac?: ((secret: string, text: string) => string) | undefined;
}

export interface StateKeeperOptions {
  readonly env: Pick<Env, 'random'>;
  readonly metadata: Metadata;
  readonly copy: StateCopy;
  /** This node and the term in which it leads shard 1. Throws NOT_LEADER if it does not. */
  readonly mustManage: () => ClusterState['manager'];
}

type Change = (state: ClusterState) => ClusterState;

/**
 * The manager's access to the metadata store. Every write is a compare-and-swap that names the manager's term, and the
 * first thing a new manager does is such a write: from then on its predecessor can change nothing.
 *
 * In an external store the state has a `mac`, whose secret stays in the cluster's own data. So whoever can write there
 * can hold changes up, but not order any.
 *
 * All methods reject with NOT_LEADER, METADATA_UNAVAILABLE, and METADATA_MISMATCH where the store does not have what
 * this cluster put there.
 */
export class StateKeeper {
  readonly #options: StateKeeperOptions;
  readonly #serial = new Serial();
  #secret: string | undefined;

  constructor(options: StateKeeperOptions) {
    this.#options = options;
  }

  read(): Promise<ClusterState> {
    return this.change((state) => state);
  }

  /** `change` may run several times, and may throw to refuse. Resolves with the new state. */
  change(change: Change): Promise<ClusterState> {
    return this.#serial.run(() => this.#swap(change, false));
  }

  /** Fills a store that was emptied, damaged or set back with this node's copy. */
  restore(): Promise<ClusterState> {
    return this.#serial.run(() => this.#swap((state) => state, true));
  }

  get #key(): string {
    return `/themis/${this.#options.metadata.cluster}/state`;
  }

  async #swap(change: Change, mayRestore: boolean): Promise<ClusterState> {
    const { metadata, copy, mustManage } = this.#options;
    for (;;) {
      const manager = mustManage();
      const known = copy.state ?? (await this.#firstState());
      if (metadata.mac !== undefined) this.#secret ??= await this.#ownRandom('secret', 32);
      const entry = await metadata.store.get(this.#key);
      const before = this.#checked(entry, known, mayRestore);
      if (before.manager.term > manager.term)
        throw themisError('NOT_LEADER', {
          message: `node ${before.manager.node} has taken over as the manager`,
          details: { leader: before.manager.node },
        });
      let state = { ...change(before), manager, store: metadata.kind };
      if (this.#textOf(state) !== entry?.value) {
        state = { ...state, version: before.version + 1 };
        const text = this.#textOf(state);
        if ((await metadata.store.put(this.#key, text, entry?.revision)) === undefined) continue;
      }
      await copy.adopt(state);
      return state;
    }
  }

  #textOf(state: ClusterState): string {
    const mac = this.#options.metadata.mac?.(this.#secret!, JSON.stringify(state));
    return JSON.stringify({ ...state, mac });
  }

  /** The state to go on from: the stored one, unless the store is new to this cluster. */
  #checked(
    entry: MetadataEntry | undefined,
    known: ClusterState,
    mayRestore: boolean,
  ): ClusterState {
    const { store, kind } = this.#options.metadata;
    const stored = entry && tryClusterState(entry.value.replace(/,"mac":"\w+"\}$/, '}'));
    if (stored !== undefined && stored.uuid !== known.uuid)
      throw themisError('METADATA_MISMATCH', {
        message: `${this.#key} in ${store.description} belongs to another cluster of the same name: give this one another cluster.metadata, or delete that key if the other cluster is gone`,
      });
    const isCurrent = stored !== undefined && stored.version >= known.version;
    if (isCurrent && this.#isAuthentic(entry!.value, stored, known)) return stored;
    const isDamaged = entry !== undefined && stored === undefined;
    if (mayRestore || (known.store !== kind && !isDamaged)) return known;
    const what = isDamaged
      ? 'cannot be read'
      : stored === undefined
        ? 'is gone'
        : isCurrent
          ? 'was changed by somebody who is not the manager'
          : `has version ${stored.version}, and the nodes know version ${known.version}`;
    throw themisError('METADATA_MISMATCH', {
      message: `${this.#key} in ${store.description} ${what}; if that is the right server, themisdb restore-metadata writes the copy of the nodes there`,
    });
  }

  /** What the nodes know already needs no proof: earlier versions wrote none. */
  #isAuthentic(text: string, stored: ClusterState, known: ClusterState): boolean {
    const { mac } = this.#options.metadata;
    if (mac === undefined || text === JSON.stringify(known)) return true;
    // Comparing codes of both texts keeps the time from telling how much of a guess was right.
    return mac(this.#secret!, text) === mac(this.#secret!, this.#textOf(stored));
  }

  /** A random value that the first manager chooses for all. */
  async #ownRandom(key: string, bytes: number): Promise<string> {
    const { env, metadata } = this.#options;
    await metadata.embedded.put(key, toHex(env.random.bytes(bytes)), undefined);
    return (await metadata.embedded.get(key))!.value;
  }

  async #firstState(): Promise<ClusterState> {
    return {
      format: 1,
      uuid: await this.#ownRandom('uuid', 16),
      version: 0,
      store: 'none',
      manager: { node: 0, term: 0 },
      nodes: [],
      shards: 1,
      leaving: [],
      lost: [],
      isPaused: false,
      jobs: [],
      map: [],
    };
  }
}
