import { crc32c } from '@themisdb/base';
import { ingestedFileOf } from '@themisdb/storage';
import type { WalRecord } from '@themisdb/wal';

/** The WAL group that holds a replica's local state (see `replica-log.ts` in `replication`). */
export const stateGroupOf = (shard: number): number => (shard | 0x8000_0000) >>> 0;

export interface LoggedEntry {
  readonly term: number;
  readonly hash: number;
}

/**
 * Records what was appended to the log of one node and what the log reported as durable. It survives
 * restarts of the node.
 */
export class Ledger {
  readonly shard: number;
  /** Appended entries, durable or not. */
  written: Map<number, LoggedEntry> = new Map();
  durable: Map<number, LoggedEntry> = new Map();
  lastWritten = 0;
  lastDurable = 0;
  /**
   * The highest log index that has been durable at any time since the node last started. The entry at that
   * index may have been replaced since.
   */
  #farthestDurable = 0;
  /** Entries before this index were truncated or are in a snapshot. */
  truncatedBefore = 0;
  durableTerm = 0;
  #inFlight: WalRecord[][] = [];

  constructor(shard: number) {
    this.shard = shard;
  }

  appending(records: readonly WalRecord[], onReplaced: () => void): WalRecord[] {
    const mine = [...records];
    this.#inFlight.push(mine);
    for (const record of mine) {
      if (record.group !== this.shard) continue;
      if (record.index <= this.lastWritten) onReplaced();
      this.lastWritten = put(this.written, record, this.lastWritten);
    }
    return mine;
  }

  appended(records: WalRecord[]): void {
    this.#inFlight = this.#inFlight.filter((other) => other !== records);
    for (const record of records) {
      if (record.group === this.shard) {
        this.lastDurable = put(this.durable, record, this.lastDurable);
        this.#farthestDurable = Math.max(this.#farthestDurable, this.lastDurable);
      } else if (record.group === stateGroupOf(this.shard))
        this.durableTerm = Math.max(this.durableTerm, record.term);
    }
  }

  /**
   * Returns the highest log index that the node may acknowledge in `term`. For an earlier term, this can
   * exceed the current end of the log: the node may have stored an entry and then replaced it with a new
   * leader's entry before sending the acknowledgement.
   */
  durableIn(term: number): number {
    return term < this.durableTerm ? this.#farthestDurable : this.lastDurable;
  }

  /**
   * Records a failed append. If `isCertain` is set, none of the records are in the log. Otherwise the
   * sync failed, and the records may still turn up later.
   */
  refused(records: WalRecord[], isCertain: boolean): void {
    if (isCertain) this.#inFlight = this.#inFlight.filter((other) => other !== records);
    this.written = new Map(this.durable);
    this.lastWritten = this.lastDurable;
  }

  truncate(group: number, index: number): void {
    if (group !== this.shard) return;
    for (const map of [this.written, this.durable])
      for (const key of map.keys()) if (key < index) map.delete(key);
    this.truncatedBefore = Math.max(this.truncatedBefore, index);
    // The snapshot replaces the whole log.
    if (index > this.lastDurable) this.lastWritten = this.lastDurable = index - 1;
    this.#farthestDurable = Math.max(this.#farthestDurable, this.lastDurable);
  }

  /** Adopts the log found after a restart. Returns a description of any durable entry that is missing. */
  reopened(found: ReadonlyMap<number, LoggedEntry>): string | undefined {
    const inFlight = this.#inFlight.flat().filter(({ group }) => group === this.shard);
    const cut = inFlight.reduce((least, { index }) => Math.min(least, index), Infinity);
    let lost: string | undefined;
    for (const [index, entry] of this.durable) {
      if (index >= cut) continue;
      const there = found.get(index);
      if (there?.term === entry.term && there.hash === entry.hash) continue;
      const what = there === undefined ? 'gone' : `another: term ${there.term}`;
      lost ??= `entry ${index} of term ${entry.term} was durable and is ${what}`;
    }
    this.#inFlight = [];
    this.written = new Map(found);
    this.durable = new Map(found);
    this.lastWritten = this.lastDurable = Math.max(0, ...found.keys());
    this.#farthestDurable = this.lastDurable;
    return lost;
  }

  /** The node has lost its disk. */
  wipe(): void {
    this.written = new Map();
    this.durable = new Map();
    this.lastWritten = this.lastDurable = this.truncatedBefore = this.durableTerm = 0;
    this.#farthestDurable = 0;
    this.#inFlight = [];
  }
}

function put(
  map: Map<number, LoggedEntry>,
  { index, term, payload }: WalRecord,
  last: number,
): number {
  for (let at = index + 1; at <= last; at++) map.delete(at);
  map.set(index, { term, hash: hashOf(payload) });
  return index;
}

export function hashOf(payload: Uint8Array | undefined): number {
  if (payload === undefined) return 0;
  const file = ingestedFileOf(payload);
  if (file === undefined) return crc32c(payload, 0, payload.length, payload.length);
  // The WAL has only the summary of a run file, which ends with its checksum and its length.
  return crc32c(payload, payload.length - 8, payload.length, crc32c(payload, 0, file.start));
}
