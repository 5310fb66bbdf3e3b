import { crc32c, equalBytes, TimeSlice } from '@themisdb/base';
import type { KvEntry } from '@themisdb/kv';
import { shownNameOf, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';
import { decodeCount } from './format/counters.ts';
import { envelopeBytes } from './format/envelope.ts';
import { metaName, ownerOf, rangeOf, space } from './format/keys.ts';
import { onShard } from './format/ring-keys.ts';
import { ownerOfEntry, type RawEntry } from './index/entries.ts';
import type { StoreContext } from './log/context.ts';
import type { ReadView } from './mvcc/read-views.ts';
import type { ShardStore } from './store.ts';
import { hasPlacedEntries } from './catalog/persistent-index.ts';
import { decodeBody } from './format/codec/row-codec.ts';

/** One inconsistency. `what` describes its location and never contains user data. */
export interface VerifyFault {
  readonly collection: string;
  readonly index?: string | undefined;
  readonly what: string;
}

export interface VerifyReport {
  readonly records: number;
  readonly entries: number;
  readonly faults: readonly VerifyFault[];
}

/** The maximum number of faults listed. */
const faultsMax = 100;

/**
 * Checks a store against itself, on one snapshot and in constant memory: every record and every kept
 * version passes its checksum; the index entries and the claims of unique values match the records exactly; and the
 * counts are exact. Indexes that are still being built are skipped.
 *
 * For a sharded database, pass all shards, because a claim may be on a different shard from its entity.
 * There must be no concurrent writes.
 */
export async function verify(
  ...stores: readonly Pick<ShardStore, 'context'>[]
): Promise<VerifyReport> {
  const shards = stores.map((store): Shard => {
    return { context: store.context, view: store.context.views.hold() };
  });
  const verifier = new Verifier(shards);
  try {
    for (const shard of shards)
      for (const collection of shard.view.catalog.all())
        await verifier.collection(shard, collection);
    await verifier.claims();
    return verifier.report();
  } finally {
    for (const { context, view } of shards) context.views.release(view);
  }
}

export interface ReplicaReport extends VerifyReport {
  /** The log index at which the replica was checked. */
  readonly index: number;
  /**
   * A checksum of all records, as 8 hexadecimal digits. Replicas at the same log index have the same
   * one.
   */
  readonly checksum: string;
}

/**
 * Like `verify` for one replica, and safe during writes. It skips the entries that reserve unique values,
 * because they may be on other shards.
 */
export async function verifyReplica(
  store: Pick<ShardStore, 'context'>,
  signal: AbortSignal,
): Promise<ReplicaReport> {
  const { context } = store;
  const view = context.views.hold();
  const shard = { context, view };
  const verifier = new Verifier([shard], { claims: false, signal });
  try {
    for (const collection of view.catalog.all()) await verifier.collection(shard, collection);
    return { ...verifier.report(), index: view.index, checksum: verifier.checksum };
  } finally {
    context.views.release(view);
  }
}

interface Shard {
  readonly context: StoreContext;
  readonly view: ReadView;
}

interface ExpectedClaims {
  readonly collection: CollectionInfo;
  readonly index: IndexInfo;
  count: number;
}

class Verifier {
  readonly #shards: readonly Shard[];
  readonly #faults: VerifyFault[] = [];
  /**
   * For each unique index that was checked, the expected number of claims (the entries that reserve unique
   * values).
   */
  readonly #claims = new Map<number, ExpectedClaims>();
  readonly #hasClaims: boolean;
  readonly #signal: AbortSignal | undefined;
  #records = 0;
  #entries = 0;
  #checksum = 0;

  constructor(
    shards: readonly Shard[],
    { claims = true, signal }: { readonly claims?: boolean; readonly signal?: AbortSignal } = {},
  ) {
    this.#shards = shards;
    this.#hasClaims = claims;
    this.#signal = signal;
  }

  get checksum(): string {
    return this.#checksum.toString(16).padStart(8, '0');
  }

  report(): VerifyReport {
    return { records: this.#records, entries: this.#entries, faults: this.#faults };
  }

  async collection(shard: Shard, collection: CollectionInfo): Promise<void> {
    const { indexKinds, keys } = shard.context;
    const ready = collection.indexes.filter(({ state }) => state === 'ready');
    const indexes = ready.filter((index) => indexKinds.has(index));
    for (const index of ready)
      if (!indexKinds.has(index))
        this.#fault(
          collection,
          `this version does not know indexes of type "${index.type}"`,
          index,
        );
    const expected = new Map(indexes.map(({ id }) => [id, 0]));
    for (const index of this.#hasClaims ? indexes.filter(hasPlacedEntries) : [])
      if (!this.#claims.has(index.id)) this.#claims.set(index.id, { collection, index, count: 0 });
    let count = 0;
    for await (const batch of scan(shard, keys.owned(space.record, collection.id))) {
      this.#signal?.throwIfAborted();
      count += batch.length;
      // Sum the checksums, so that the result does not depend on the order of the records.
      for (const { key, value } of batch)
        this.#checksum = (this.#checksum + crc32c(value, 0, value.length, crc32c(key))) >>> 0;
      await this.#checkRecords(shard, { collection, indexes }, batch, expected);
    }
    this.#records += count;
    await this.#checkCount(shard, collection, count);
    for (const index of indexes) {
      const count = expected.get(index.id)!;
      await this.#checkEntries(shard, { collection, index }, count);
    }
    // The engine verifies the checksum of each block that is read.
    for await (const _ of scan(shard, keys.owned(space.history, collection.id)));
  }

  /**
   * Counts the claims (the entries that reserve unique values) of all indexes, which share one key space.
   * Claims of unfinished indexes are skipped.
   */
  async claims(): Promise<void> {
    const counts = new Map<number, number>();
    for (const shard of this.#shards)
      for await (const batch of scan(shard, shard.context.keys.whole(space.placed)))
        for (const { key } of batch) counts.set(ownerOf(key), (counts.get(ownerOf(key)) ?? 0) + 1);
    for (const [id, { collection, index, count }] of this.#claims) {
      const there = counts.get(id) ?? 0;
      if (there !== count)
        this.#fault(collection, `there are ${there} claims instead of ${count}`, index);
      counts.delete(id);
    }
    for (const shard of this.#shards) {
      for (const { indexes } of shard.view.catalog.all())
        for (const { id } of indexes) counts.delete(id);
    }
    for (const [id, count] of counts)
      this.#faults.push({ collection: '', what: `${count} claims belong to no index (${id})` });
  }

  async #checkRecords(
    shard: Shard,
    {
      collection,
      indexes,
    }: { readonly collection: CollectionInfo; readonly indexes: readonly IndexInfo[] },
    batch: readonly KvEntry[],
    expected: Map<number, number>,
  ): Promise<void> {
    const { context } = shard;
    const wanted: Wanted[] = [];
    const claims: Wanted[] = [];
    const slice = TimeSlice.background(context.env);
    for (const record of batch) {
      for (const index of indexes) {
        const document = decodeBody(collection, record.value, envelopeBytes);
        const encoder = context.encoderOf(index);
        for (const _ of encoder.precompute?.(document) ?? []) await slice.pause();
        const entries = encoder.entriesOf(document, ownerOfEntry(record.key));
        expected.set(index.id, expected.get(index.id)! + entries.length);
        for (const entry of entries) {
          wanted.push({ ...entry, index, what: 'an entry' });
          const placed = this.#hasClaims ? encoder.placedOf(entry) : undefined;
          const what = index.unique ? 'a claim' : 'a global entry';
          if (placed !== undefined) claims.push({ ...placed, index, what });
        }
      }
    }
    for (const { index } of claims) this.#claims.get(index.id)!.count++;
    const stored = await read(shard, wanted);
    const claimed = await Promise.all(this.#shards.map((each) => read(each, claims)));
    for (const i of claims.keys()) stored.push(claimed.map((all) => all[i]).find(Boolean));
    [...wanted, ...claims].forEach(({ index, value, what }, i) => {
      const there = stored[i];
      if (there === undefined) this.#fault(collection, `${what} is missing`, index);
      else if (!equalBytes(there, value))
        this.#fault(collection, `${what} has a wrong value`, index);
    });
  }

  /**
   * Checks that an index has no extra entries. Every expected entry has already been looked up, so it is
   * enough to compare the counts.
   */
  async #checkEntries(
    shard: Shard,
    { collection, index }: { readonly collection: CollectionInfo; readonly index: IndexInfo },
    expected: number,
  ): Promise<void> {
    let count = 0;
    const prefix = shard.context.keys.owned(space.index, index.id);
    const isOwned = shard.context.splits.disowned.filterFor(shard.view, prefix);
    for await (const batch of scan(shard, prefix))
      count += (isOwned === undefined ? batch : batch.filter(isOwned)).length;
    this.#entries += count;
    if (count !== expected)
      this.#fault(collection, `there are ${count} entries instead of ${expected}`, index);
  }

  async #checkCount(
    { context, view }: Shard,
    collection: CollectionInfo,
    count: number,
  ): Promise<void> {
    const { engine, keys } = context;
    const key = keys.meta(metaName.count, collection.id);
    const stored = decodeCount(await engine.get(key, { snapshot: view.snapshot() }));
    if (stored !== count)
      this.#fault(collection, `the count says ${stored}, there are ${count} records`);
  }

  #fault(collection: CollectionInfo, what: string, index?: IndexInfo): void {
    if (this.#faults.length > faultsMax) return;
    const isLast = this.#faults.length === faultsMax;
    this.#faults.push({
      collection: shownNameOf(collection),
      index: index?.name,
      what: isLast ? 'and so on' : what,
    });
  }
}

interface Wanted extends RawEntry {
  readonly index: IndexInfo;
  readonly what: string;
}

/** Reads the wanted keys from a shard, in order. Each key is first given the prefix of that shard. */
async function read(
  { context, view }: Shard,
  wanted: readonly Wanted[],
): Promise<(Uint8Array | undefined)[]> {
  const keys = wanted.map(({ key }) => onShard(key, context.keys.shard));
  return context.engine.multiGet(keys, { snapshot: view.snapshot() });
}

function scan({ context, view }: Shard, prefix: Uint8Array): AsyncIterable<KvEntry[]> {
  return context.engine.scan(rangeOf(prefix), { snapshot: view.snapshot(), batchEntries: 1000 });
}
