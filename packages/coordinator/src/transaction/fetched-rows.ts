import type { Uuid } from '@themisdb/protocol';
import type { PendingEntry, PendingRecord } from '@themisdb/storage/commit';
import type { KeyText, CommittedRecord, RecordPlace } from '@themisdb/storage/format';

/** A record as it is stored. */
export interface FetchedRow {
  readonly place: RecordPlace;
  /** Undefined if there is no such record. */
  readonly envelope: Uint8Array | undefined;
}

/** Larger reads are not kept. Smaller ones displace all earlier ones once these exceed either limit. */
export const keptRowsMax = 1000;
const keptBytesMax = 4 * 2 ** 20;
export const heldRowsMax = 128;
const heldRowBytesMax = 8 * 1024;

/** The latest results of point reads from one view and the staged layers above it. */
export class ViewCache {
  readonly #rows = new Map<Uuid, FetchedRow>();
  #entries: Map<KeyText, Uint8Array | undefined> | undefined;
  #bytes = 0;

  row(collectionId: number, uuid: Uuid): FetchedRow | undefined {
    const row = this.#rows.get(uuid);
    return row?.place.collectionId === collectionId ? row : undefined;
  }

  /** Whether the row is known not to exist. */
  lacksRow(collectionId: number, uuid: Uuid): boolean {
    const row = this.row(collectionId, uuid);
    return row !== undefined && row.envelope === undefined;
  }

  /** Call this before adding the results of one read, so that they stay together. */
  makeRoom(): void {
    if (this.#rows.size + (this.#entries?.size ?? 0) <= keptRowsMax && this.#bytes <= keptBytesMax)
      return;
    this.#rows.clear();
    this.#entries = undefined;
    this.#bytes = 0;
  }

  addRow(place: RecordPlace, envelope: Uint8Array | undefined): void {
    this.#rows.set(place.uuid, { place, envelope });
    this.#bytes += envelope?.length ?? 0;
  }

  hasEntry(key: KeyText): boolean {
    return this.#entries?.has(key) === true;
  }

  entry(key: KeyText): Uint8Array | undefined {
    return this.#entries?.get(key);
  }

  /** Whether the index entry is known not to exist. */
  lacksEntry(key: KeyText): boolean {
    return this.hasEntry(key) && this.entry(key) === undefined;
  }

  addEntry(key: KeyText, value: Uint8Array | undefined): void {
    (this.#entries ??= new Map()).set(key, value);
    this.#bytes += value?.length ?? 0;
  }

  /** Call this when writes are staged. Nothing else has changed beneath the write buffer. */
  forget(records: readonly PendingRecord[], entries: readonly PendingEntry[]): void {
    for (const { parts } of records) this.#rows.delete(parts.uuid);
    if (this.#entries !== undefined) for (const { text } of entries) this.#entries.delete(text);
  }
}

/**
 * The stored rows that a transaction has fetched or locked, so that the writes which follow need not fetch them again. The
 * write buffer takes precedence over all of them. A row stays valid for as long as the reason for which it cannot change:
 *
 * - `cache`: it was read from the snapshot, until the view changes, the row is staged, or a layer is loaded or undone.
 * - `locked`: the running statement has locked it before reading it. This version can be newer than the snapshot.
 * - `held`: a locking read has returned it, until the transaction releases any lock.
 */
export class FetchedRows {
  #cache: ViewCache | undefined;
  #locked: CommittedRecord | undefined;
  #held: Map<KeyText, Uint8Array> | undefined;

  get cache(): ViewCache | undefined {
    return this.#cache;
  }

  /** Call this before the read. If the view changes in the meantime, its results then go to a cache that nobody uses. */
  openCache(): ViewCache {
    return (this.#cache ??= new ViewCache());
  }

  forgetCache(): void {
    this.#cache = undefined;
  }

  get locked(): CommittedRecord | undefined {
    return this.#locked;
  }

  setLocked(row: CommittedRecord | undefined): void {
    this.#locked = row;
  }

  held(key: KeyText): Uint8Array | undefined {
    return this.#held?.get(key);
  }

  /** The caller must hold a lock that has excluded the row's writers since it was read. */
  hold(key: KeyText, envelope: Uint8Array): void {
    if (envelope.length > heldRowBytesMax) return;
    const held = (this.#held ??= new Map<KeyText, Uint8Array>()).set(key, envelope);
    if (held.size > heldRowsMax) held.delete(held.keys().next().value!);
  }

  forgetHeld(): void {
    this.#held = undefined;
  }
}
