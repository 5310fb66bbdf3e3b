import { compareBytes, type Env, TimeSlice } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';
import { closingError } from '../../contract/errors.ts';
import type { Counters } from '../../format/counters.ts';
import {
  keyText,
  ownedPrefixBytes,
  rangeOf,
  space,
  type KeySpace,
  type KeyText,
} from '../../format/keys.ts';
import type { ReadViews } from '../../mvcc/read-views.ts';
import { Adjacency, type AdjacencySource } from './adjacency.ts';
import type { OwnerRange, RecordWrite } from './record-writes.ts';

export interface AdjacencyBuildDeps {
  readonly env: Env;
  readonly engine: KvEngine;
  readonly keys: KeySpace;
  readonly views: ReadViews;
  readonly counters: Counters;
}

/**
 * One build of a collection's adjacency lists: loaded from the records at log index `from`, and updated by every
 * command applied since. Once loaded, it serves all snapshots from that index on.
 */
export class AdjacencyBuild {
  readonly from: number;
  /** Resolves when all records are loaded, or rejects if loading fails. */
  readonly loaded: Promise<void>;
  isLoaded = false;
  isStopped = false;
  /** The number of edges when the load began. */
  readonly expected: number;
  readonly lists: Adjacency;
  readonly source: AdjacencySource;
  /** The keys written during the load, each with the log index of its first write. */
  readonly #written = new Map<KeyText, number>();
  readonly #cleared: (OwnerRange & { readonly at: number })[] = [];

  /** @param onGrown Called after each loaded batch, so that the owner can enforce the memory budget. */
  constructor(deps: AdjacencyBuildDeps, source: AdjacencySource, onGrown: () => void) {
    this.source = source;
    this.expected = deps.counters.get(source.collection.id);
    this.lists = new Adjacency(source, this.expected);
    this.from = deps.views.current.index;
    this.loaded = this.#load(deps, onGrown);
  }

  get bytes(): number {
    return this.lists.bytes;
  }

  /** Applies a write of the batch that ends at log index `at`. */
  note(write: RecordWrite, at: number): void {
    this.lists.write(write, at);
    if (this.isLoaded) return;
    if (!('key' in write)) this.#cleared.push({ ...write, at });
    else if (!this.#written.has(keyText(write.key))) this.#written.set(keyText(write.key), at);
  }

  /** Aborts loading. */
  stop(): void {
    this.isStopped = true;
  }

  async #load(
    { engine, env, keys, views }: AdjacencyBuildDeps,
    onGrown: () => void,
  ): Promise<void> {
    const view = views.current;
    const range = rangeOf(keys.owned(space.record, this.source.collection.id));
    const slice = TimeSlice.urgent(env);
    view.hold();
    try {
      for await (const batch of engine.scan(range, { snapshot: view.snapshot() })) {
        if (this.isStopped) throw closingError();
        for (const { key, value } of batch) this.lists.load(key, value, this.#supersededAt(key));
        onGrown();
        await slice.pause();
      }
    } finally {
      view.release();
    }
    for (const _ of this.lists.finishLoad()) {
      await slice.pause();
      if (this.isStopped) throw closingError();
    }
    this.isLoaded = true;
    this.#written.clear();
    this.#cleared.length = 0;
  }

  #supersededAt(key: Uint8Array): number {
    const written = this.#written.size === 0 ? undefined : this.#written.get(keyText(key));
    const cleared = this.#cleared.find(({ gte, lt }) => {
      const owner = key.subarray(ownedPrefixBytes);
      return compareBytes(gte, owner) <= 0 && (lt === undefined || compareBytes(owner, lt) < 0);
    });
    return Math.min(written ?? Infinity, cleared?.at ?? Infinity);
  }
}
