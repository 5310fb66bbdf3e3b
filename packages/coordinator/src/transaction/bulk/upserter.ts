import type { Awaitable, ValueObject } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import { uuidFromBytes, type Uuid } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import {
  keyText,
  type Changer,
  type Conflict,
  type Loader,
  type Upserter,
} from '@themisdb/storage';
import { ownerBytes, space, spaceOf, type KeyText } from '@themisdb/storage/format';
import type { TransactionState } from '../state.ts';

/** A unique index on which rows can conflict. */
export type Arbiter = IndexInfo | 'primary key';

/** The value of a claim does not depend on its owner. */
const anyOwner = new Uint8Array(ownerBytes);

/**
 * Implements `Upserter`. It looks up the unique values of a batch together, and divides its rows between a loader and a changer.
 * The table is locked, and its earlier writes are staged. No update changes a unique value, so the two cannot interfere.
 */
export class BulkUpserter implements Upserter {
  readonly #state: TransactionState;
  readonly #table: CollectionInfo;
  readonly #arbiters: readonly Arbiter[];
  readonly #loader: Loader;
  readonly #changer: Changer;
  /** The record keys and claims of the inserted rows, as far as they belong to arbiters. */
  readonly #taken = new Set<KeyText>();
  #inserted = 0;
  #hasUpdates = false;

  constructor(
    state: TransactionState,
    table: CollectionInfo,
    arbiters: readonly Arbiter[],
    writers: { readonly loader: Loader; readonly changer: Changer },
  ) {
    this.#state = state;
    this.#table = table;
    this.#arbiters = arbiters;
    this.#loader = writers.loader;
    this.#changer = writers.changer;
  }

  async insertAbsent(rows: readonly ValueObject[]): Promise<(Conflict | undefined)[]> {
    const { slice } = this.#state;
    const keysByRow: Uint8Array[][] = [];
    for (const row of rows) {
      keysByRow.push(this.#arbiters.flatMap((arbiter) => this.#keysOf(row, arbiter)));
      if (slice.isOver) await slice.pause();
    }
    const values = await this.#state.stored().get(keysByRow.flat());

    const conflicts: (Conflict | undefined)[] = [];
    let at = 0;
    for (const [i, keys] of keysByRow.entries()) {
      const conflict = this.#conflictOf(keys, values.slice(at, (at += keys.length)));
      conflicts.push(conflict);
      if (conflict !== undefined) continue;
      for (const key of keys) this.#taken.add(keyText(key));
      const adding = this.#loader.add(rows[i]!, this.#inserted++);
      if (adding !== undefined) await adding;
    }
    return conflicts;
  }

  update(uuid: Uuid, patch: ValueObject): Awaitable<void> {
    this.#hasUpdates = true;
    return this.#changer.add(uuid, patch);
  }

  async finish(): Promise<void> {
    if (this.#hasUpdates) await this.#changer.finish();
    if (this.#inserted > 0) await this.#loader.finish();
  }

  async close(): Promise<void> {
    await Promise.all([this.#changer.close(), this.#loader.close()]);
  }

  /** Returns the key that a row would take in a unique index. It has none if a value is null, or outside a partial index. */
  #keysOf(row: ValueObject, arbiter: Arbiter): Uint8Array[] {
    const state = this.#state;
    const table = this.#table;
    if (arbiter === 'primary key')
      return [state.recordKey(table, uuidOfKey(table, row['_key'] as string))];
    const encoder = state.deps.encoderOf(arbiter);
    return encoder
      .entriesOf(row, anyOwner)
      .filter(({ key }) => encoder.hasClaim(key))
      .map(({ key }) => encoder.claimOf(key).key);
  }

  #conflictOf(
    keys: readonly Uint8Array[],
    values: readonly (Uint8Array | undefined)[],
  ): Conflict | undefined {
    for (const [i, key] of keys.entries()) {
      const value = values[i];
      if (value !== undefined) return uuidAtEnd(spaceOf(key) === space.record ? key : value);
      if (this.#taken.has(keyText(key))) return 'inserted';
    }
    return undefined;
  }
}

/** A record key and the value of a claim both end with the uuid. */
function uuidAtEnd(bytes: Uint8Array): Uuid {
  return uuidFromBytes(bytes, bytes.length - 16);
}
