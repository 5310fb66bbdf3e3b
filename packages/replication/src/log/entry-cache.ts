import { assert } from '@themisdb/base/shared-state';
import { limitSize, type Compacted, type Entry, type Unavailable } from '@themisdb/raft';

export interface LogPosition {
  readonly index: number;
  readonly term: number;
}

/** Placeholder for a dropped entry, so that its data (possibly megabytes) can be garbage collected. */
const dropped: Entry = { term: 0, index: 0, type: undefined, data: undefined };

/**
 * A contiguous run of durable entries, kept in memory for lagging peers, and the log position that
 * precedes it. The oldest entries are evicted to stay within a size limit. A peer that needs them is served
 * from the `Backlog`, or gets a snapshot.
 */
export class EntryCache {
  #before: LogPosition;
  #entries: Entry[] = [];
  /** Slots before this array index are dropped but not yet removed from the array. */
  #head = 0;
  #bytes = 0;

  constructor(before: LogPosition) {
    this.#before = before;
  }

  get before(): LogPosition {
    return this.#before;
  }

  get firstIndex(): number {
    return this.#before.index + 1;
  }

  get lastIndex(): number {
    return this.#before.index + this.#entries.length - this.#head;
  }

  /** Payload bytes held. */
  get bytes(): number {
    return this.#bytes;
  }

  term(index: number): number | Compacted | Unavailable {
    if (index < this.#before.index) return 'compacted';
    if (index === this.#before.index) return this.#before.term;
    return this.#at(index)?.term ?? 'unavailable';
  }

  slice(lo: number, hi: number, bytesMax: number): readonly Entry[] | Compacted | Unavailable {
    if (lo < this.firstIndex) return 'compacted';
    if (hi > this.lastIndex + 1) return 'unavailable';
    const start = this.#head + lo - this.firstIndex;
    return limitSize(this.#entries.slice(start, start + hi - lo), bytesMax);
  }

  /** Appends entries, replacing any cached entries from the first new index on. */
  append(entries: readonly Entry[]): void {
    const first = entries[0];
    if (first === undefined) return;
    const last = this.lastIndex;
    assert(
      first.index > this.#before.index && first.index <= last + 1,
      () => `an append at ${first.index}, not from ${this.firstIndex} to ${last + 1}`,
    );
    for (let index = first.index; index <= last; index++) this.#bytes -= bytesOf(this.#at(index)!);
    this.#entries.length = this.#head + first.index - this.firstIndex;
    for (const entry of compacted(entries)) {
      this.#entries.push(entry);
      this.#bytes += bytesOf(entry);
    }
  }

  /** Drops entries up to `index`. */
  compact(index: number): void {
    if (index <= this.#before.index) return;
    assert(
      index <= this.lastIndex,
      () => `compact to ${index}, the last entry is ${this.lastIndex}`,
    );
    const { term } = this.#at(index)!;
    for (let at = this.firstIndex; at <= index; at++) this.#bytes -= bytesOf(this.#at(at)!);
    const head = this.#head + index - this.#before.index;
    this.#entries.fill(dropped, this.#head, head);
    this.#head = head;
    this.#before = { index, term };
    if (this.#head < 1024 && this.#head < this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#head);
    this.#head = 0;
  }

  /** Evicts the oldest entries, but none after `index`, until at most `bytesMax` remain. */
  shrink(
    index: number,
    bytesMax: number,
    onEvict?: (previous: LogPosition, entry: Entry) => void,
  ): void {
    let bytes = this.#bytes;
    let last = this.#before;
    while (last.index < index && bytes > bytesMax) {
      const entry = this.#at(last.index + 1)!;
      onEvict?.(last, entry);
      bytes -= bytesOf(entry);
      last = entry;
    }
    this.compact(last.index);
  }

  /** Drops all entries because a snapshot has replaced them. */
  restart(before: LogPosition): void {
    this.#before = before;
    this.#entries = [];
    this.#head = this.#bytes = 0;
  }

  #at(index: number): Entry | undefined {
    return this.#entries[this.#head + index - this.firstIndex];
  }
}

/**
 * Copies data that is a small part of its buffer. A received entry is a view of a network buffer, which it would keep
 * alive with all other traffic in it, and the cache would then hold many times the bytes that it counts.
 */
function compacted(entries: readonly Entry[]): Entry[] {
  let buffer = new ArrayBuffer(0);
  let used = 0;
  return entries.map((entry, at) => {
    const { term, index, type, data } = entry;
    if (data === undefined || data.buffer.byteLength <= 1.25 * data.length) return entry;
    if (used + data.length > buffer.byteLength) {
      buffer = new ArrayBuffer(sharedBytes(entries, at));
      used = 0;
    }
    const copy = new Uint8Array(buffer, used, data.length);
    copy.set(data);
    used += data.length;
    return { term, index, type, data: copy };
  });
}

/** Neighbouring entries share a buffer of at most this size, because an allocation costs more than the copy. */
const sharedBytesMax = 32 * 1024;

/** Returns the size of a buffer for the entry at `from`, and for as many following ones as fit `sharedBytesMax`. */
function sharedBytes(entries: readonly Entry[], from: number): number {
  let bytes = entries[from]!.data!.length;
  for (let at = from + 1; at < entries.length; at++) {
    const length = entries[at]!.data?.length ?? 0;
    if (bytes + length > sharedBytesMax) break;
    bytes += length;
  }
  return bytes;
}

/** Includes a fixed overhead, so that empty entries count too. */
export function bytesOf({ data }: Entry): number {
  return 64 + (data?.length ?? 0);
}
