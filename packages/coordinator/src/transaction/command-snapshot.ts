import { noItems, type Awaitable, andThen } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type { Pending, PendingMap, PendingRecord, PendingEntry } from '@themisdb/storage/commit';
import { SortedTexts } from '@themisdb/storage/mvcc';
import type { KeyText } from '@themisdb/storage/format';
import type { CommandSnapshot } from '@themisdb/storage';
import type { StagedLayer } from './bulk/staged-layer.ts';
import type { PendingPoints } from '@themisdb/storage/series';
import type { TransactionState } from './state.ts';
import { readRecord } from './reader.ts';

const nestedKeysMax = 20_000;

/** A visible version that has left the buffer. */
interface Evicted<Item> {
  readonly version: Item;
  /** For each layer that has its key, the command that has written it there. A rollback can remove a layer. */
  readonly commands: readonly { readonly layer: StagedLayer; readonly command: number }[];
}

/** The buffered items of one sort that a snapshot sees. */
class VisibleItems<Item extends Pending> {
  readonly #buffered: PendingMap<Item>;
  readonly #last: number;
  #evicted: SortedTexts<Evicted<Item>> | undefined;

  constructor(buffered: PendingMap<Item>, last: number) {
    this.#buffered = buffered;
    this.#last = last;
  }

  get(text: KeyText): Item | undefined {
    return this.#buffered.get(text)?.versionAt(this.#last) ?? this.#evicted?.get(text)?.version;
  }

  /** The items of [gte, lt), in key order. */
  slice(gte: KeyText, lt: KeyText): Item[] {
    const items = this.#buffered.slice(gte, lt);
    let count = 0;
    for (const item of items) {
      const version = item.versionAt(this.#last);
      if (version !== undefined) items[count++] = version;
    }
    items.length = count;
    const evicted = this.#evicted?.slice(gte, lt).map(({ version }) => version) ?? noItems;
    if (evicted.length === 0) return items;
    // A rollback can have put an evicted version back.
    return [...new Set([...items, ...evicted])].sort((a, b) => (a.text < b.text ? -1 : 1));
  }

  /** The command that has last written a key, unless only a layer knows it. */
  commandOf(text: KeyText, layers: readonly StagedLayer[] = noItems): number | undefined {
    return (
      this.#buffered.get(text) ??
      this.#evicted?.get(text)?.commands.findLast(({ layer }) => layers.includes(layer))
    )?.command;
  }

  keep(items: readonly Item[], layer: StagedLayer): void {
    for (const item of items) {
      const version = item.versionAt(this.#last) ?? this.#evicted?.get(item.text)?.version;
      if (version === undefined) continue;
      const { text, command } = item;
      const earlier = this.#evicted?.get(text)?.commands ?? noItems;
      (this.#evicted ??= new SortedTexts()).set(text, {
        version,
        commands: [...earlier, { layer, command }],
      });
    }
  }
}

/**
 * Implements `CommandSnapshot`. A read through it sees the committed data, then `layers`, and then `records` and `entries`.
 *
 * Invariants:
 * V1. A write that is made while the snapshot is open has a higher number than `last`.
 * V2. The buffer keeps a replaced version for as long as an open snapshot sees it.
 * V3. A layer that an open snapshot sees is not extended. Later layers are hidden as a whole, so the visible versions that
 *     go into them stay in memory. They were all in the buffer at once, which bounds their size.
 */
export class VisibleWrites implements CommandSnapshot {
  /** The number of the last visible command. The snapshot's own statement has the next. */
  readonly last: number;
  readonly records: VisibleItems<PendingRecord>;
  readonly entries: VisibleItems<PendingEntry>;
  readonly layers: readonly StagedLayer[];
  readonly counts: ReadonlyMap<number, number>;
  readonly points: PendingPoints | undefined;
  readonly #state: TransactionState;
  /** For the later layers in which nested statements have changed rows: their keys, or `many`. */
  #stagedByNested: Map<StagedLayer, Set<KeyText> | 'many'> | undefined;
  #nestedKeys = 0;

  constructor(state: TransactionState) {
    // This numbers the rows of a bulk insert, so it must come first.
    const { records, entries } = state.writes.buffer;
    this.#state = state;
    this.last = state.statements.lastCommand;
    this.records = new VisibleItems(records, this.last);
    this.entries = new VisibleItems(entries, this.last);
    this.layers = state.hasLayers ? state.layers.slice() : noItems;
    this.counts = new Map(state.writes.counts);
    this.points = state.writes.points?.copy();
    state.statements.addSnapshot(this);
  }

  /** Establishes V3 for writes that are about to leave the buffer. */
  keep(
    records: readonly PendingRecord[],
    entries: readonly PendingEntry[],
    layer: StagedLayer,
  ): void {
    this.records.keep(records, layer);
    this.entries.keep(entries, layer);
    for (const { command, committed, text } of records) {
      if (command <= this.last + 1 || committed === undefined) continue;
      const keys = (this.#stagedByNested ??= new Map()).get(layer) ?? new Set();
      this.#stagedByNested.set(
        layer,
        keys === 'many' || ++this.#nestedKeys > nestedKeysMax ? 'many' : keys.add(text),
      );
    }
  }

  writerOf(collection: CollectionInfo, uuid: Uuid): Awaitable<'own' | 'nested' | undefined> {
    const state = this.#state;
    const { text } = state.placeOf(collection, uuid);
    const command = this.records.commandOf(text, state.layers);
    if (command !== undefined)
      return command <= this.last ? undefined : command === this.last + 1 ? 'own' : 'nested';
    const later = state.layers
      .slice(this.layers.length)
      .filter(({ collectionId }) => collectionId === collection.id);
    if (later.length === 0) return undefined;
    return andThen(readRecord(state, collection, uuid), (record) => {
      if (record !== undefined && !later.some((layer) => layer.values.has(record.bytes)))
        return undefined;
      // In doubt, the answer is the one that fails the statement.
      const nested = later.map((layer) => this.#stagedByNested?.get(layer));
      return nested.some((keys) => keys === 'many' || keys?.has(text)) ? 'nested' : 'own';
    });
  }

  close(): void {
    this.#state.statements.removeSnapshot(this);
  }
}
