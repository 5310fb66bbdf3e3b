import { Serial, toHex, type Env } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { MetadataEntry, MetadataStore } from '@themisdb/metadata';
import { themisError } from '@themisdb/protocol';
import { tryClusterState, type ClusterState } from '../state/cluster-state.ts';
import { recordName } from '../state/shard-directory.ts';
import type { StateCopy } from '../state/state-copy.ts';

/** The metadata store that holds the cluster state. */
export interface Metadata {
  readonly kind: string;
  readonly store: MetadataStore;
  /** The store in shard 1. It holds a secret and a copy of the state even if `store` is external. */
  readonly embedded: MetadataStore;
  /** The name of the cluster. */
  readonly cluster: string;
  /**
   * Computes a message authentication code. Set for stores to which third parties may have write access.
   */
  readonly mac?: ((secret: string, text: string) => string) | undefined;
}

export interface StateKeeperOptions {
  readonly env: Pick<Env, 'random' | 'clusterVersion'>;
  readonly metadata: Metadata;
  readonly copy: StateCopy;
  /** Returns the identity of the cluster; see `ClusterIdentity`. */
  readonly uuid: () => string;
  /** Returns this node's id and its term as the leader of shard 1. @throws NOT_LEADER */
  readonly mustManage: () => ClusterState['manager'];
}

type Change = (state: ClusterState) => ClusterState;

/**
 * The manager's access to the metadata store, with fencing. The fencing token is the manager's Raft term
 * in shard 1. Every access, including a read, takes these steps:
 *
 * 1. Check that this node leads shard 1, and read the stored state with its revision.
 * 2. Reject with NOT_LEADER if the state carries a later term.
 * 3. Apply the change and set this manager's term. If the result differs, write it with a
 * compare-and-swap on the revision, and restart from step 1 if that fails. The swap is the commit point.
 * 4. If the metadata store is external, also commit the state to shard 1, from which all nodes read it.
 *
 * A crash before the swap changes nothing. After a crash between steps 3 and 4, the copies on the nodes
 * lag until the next manager reads the store.
 *
 * Invariants:
 * 1. The stored term never decreases. After a new manager's first access, its predecessor cannot write.
 * 2. Every write has a higher version than the state it is based on, which is at least as new as the
 * local copy.
 * 3. In an external store, the state carries a MAC whose secret stays in the cluster's own data. An
 * attacker with write access to the store can block changes, but cannot forge them.
 *
 * All methods reject with NOT_LEADER, METADATA_UNAVAILABLE, or METADATA_MISMATCH if the store no longer
 * holds the state that this cluster wrote.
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

  /**
   * Applies `change` atomically and resolves with the new state. `change` may run several times, and may
   * throw to abort.
   */
  change(change: Change): Promise<ClusterState> {
    return this.#serial.run(() => this.#swap(change, false));
  }

  /** Writes the local copy to a store that was emptied, damaged or rolled back. */
  restore(): Promise<ClusterState> {
    return this.#serial.run(() => this.#swap((state) => state, true));
  }

  get #key(): string {
    const { store, embedded, cluster } = this.#options.metadata;
    return store === embedded ? recordName.state : `/themis/${cluster}/state`;
  }

  async #swap(change: Change, mayRestore: boolean): Promise<ClusterState> {
    const { metadata, copy, mustManage } = this.#options;
    for (;;) {
      const manager = mustManage();
      const logged = await metadata.embedded.get(recordName.state);
      const known =
        newerOf(copy.state, logged && tryClusterState(logged.value)) ?? this.#firstState();
      const isExternal = metadata.store !== metadata.embedded;
      if (metadata.mac !== undefined) this.#secret ??= await this.#ownSecret();
      const entry = isExternal ? await metadata.store.get(this.#key) : logged;
      const before = this.#checked(entry, known, mayRestore);
      assert(
        before.version >= known.version,
        'invariant 2: a change is based on the newest known state',
      );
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
      const plain = JSON.stringify(state);
      if (isExternal && plain !== logged?.value) {
        if ((await metadata.embedded.put(recordName.state, plain, logged?.revision)) === undefined)
          return this.#swap((same) => same, false);
      }
      await copy.adopt(state);
      return state;
    }
  }

  #textOf(state: ClusterState): string {
    const mac = this.#options.metadata.mac?.(this.#secret!, JSON.stringify(state));
    return JSON.stringify({ ...state, mac });
  }

  /**
   * Returns the state on which to base a change: the stored one, or the local copy if the store is new
   * to this cluster.
   */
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
          ? 'was not written by the manager'
          : `has version ${stored.version}, and the nodes know version ${known.version}`;
    throw themisError('METADATA_MISMATCH', {
      message: `${this.#key} in ${store.description} ${what}; if that is the right server, run themisdb restore-metadata to restore the key from the nodes' copy`,
    });
  }

  /**
   * Verifies the message authentication code (MAC) of the stored state. A state that equals this node's copy
   * needs none.
   */
  #isAuthentic(text: string, stored: ClusterState, known: ClusterState): boolean {
    const { mac } = this.#options.metadata;
    if (mac === undefined || text === JSON.stringify(known)) return true;
    // Comparing the MACs of both texts, rather than the texts, prevents a timing attack.
    return mac(this.#secret!, text) === mac(this.#secret!, this.#textOf(stored));
  }

  /** Returns the key of the MAC, which the first manager generates. */
  async #ownSecret(): Promise<string> {
    const { env, metadata } = this.#options;
    await metadata.embedded.put('secret', toHex(env.random.bytes(32)), undefined);
    return (await metadata.embedded.get('secret'))!.value;
  }

  #firstState(): ClusterState {
    return {
      format: 1,
      clusterVersion: this.#options.env.clusterVersion?.active,
      uuid: this.#options.uuid(),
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

function newerOf(
  a: ClusterState | undefined,
  b: ClusterState | undefined,
): ClusterState | undefined {
  return (a?.version ?? -1) >= (b?.version ?? -1) ? a : b;
}
