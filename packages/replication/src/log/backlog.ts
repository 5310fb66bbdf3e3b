import { isThemisError, type Log } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { limitSize, type Entry } from '@themisdb/raft';
import type { Wal, WalRecord } from '@themisdb/wal';
import { bytesOf, type LogPosition } from './entry-cache.ts';

export interface BacklogDeps {
  readonly wal: Wal;
  readonly log: Log;
  readonly shard: number;
  /** Returns undefined if the entry cannot be read. */
  readonly entryOf: (record: WalRecord) => Promise<Entry | undefined>;
}

/** Consecutive entries of one term, which end at `index`. */
interface Run {
  index: number;
  readonly term: number;
  bytes: number;
}

const windowBytes: number = 1024 * 1024;
const windowsMax = 6;
/** Entries are dropped in whole runs, so a run grows only to this share of the backlog. */
const runShareMax = 1 / 64;

/**
 * The applied entries that a leader has evicted from its cache, but keeps in the WAL for lagging followers. Only their
 * terms and sizes stay in memory.
 *
 * The core reads synchronously, so a request for entries that are not loaded returns none and starts a read from the WAL.
 * The core then behaves as if the follower's window were full, and `onLoaded` makes it try again.
 */
export class Backlog {
  readonly #deps: BacklogDeps;
  #before: LogPosition = { index: 0, term: 0 };
  #runs: Run[] = [];
  #bytes = 0;
  /** Loaded entries, least recently loaded first. */
  #windows: (readonly Entry[])[] = [];
  readonly #loading = new Map<number, Promise<void>>();
  onLoaded: () => void = () => undefined;

  constructor(deps: BacklogDeps) {
    this.#deps = deps;
  }

  get isEmpty(): boolean {
    return this.#runs.length === 0;
  }

  /** The position that precedes the first entry, or undefined if the backlog is empty. */
  get before(): LogPosition | undefined {
    return this.isEmpty ? undefined : this.#before;
  }

  get #lastIndex(): number {
    return this.#runs.at(-1)?.index ?? 0;
  }

  /** Adds an entry that the cache evicts. `previous` is the position that precedes it. */
  push(previous: LogPosition, entry: Entry): void {
    // A follower is never sent the log from index 1, because the log does not contain the initial membership.
    if (previous.index === 0) return;
    if (this.isEmpty) this.#before = { index: previous.index, term: previous.term };
    const last = this.#runs.at(-1);
    assert(last === undefined || last.index === previous.index, 'the backlog has no gaps');
    const bytes = bytesOf(entry);
    this.#bytes += bytes;
    if (last?.term === entry.term && last.bytes < this.#bytes * runShareMax) {
      last.index = entry.index;
      last.bytes += bytes;
    } else this.#runs.push({ index: entry.index, term: entry.term, bytes });
  }

  /** Returns the approximate size of the entries after `index`. */
  bytesAfter(index: number): number {
    return this.#runs.reduce((sum, run) => (run.index > index ? sum + run.bytes : sum), 0);
  }

  /** Drops entries up to `index` at most. */
  dropUpTo(index: number): void {
    for (let run = this.#runs[0]; run !== undefined && run.index <= index; run = this.#runs[0]) {
      this.#runs.shift();
      this.#bytes -= run.bytes;
      this.#before = run;
    }
    if (this.#windows.length > 0)
      this.#windows = this.isEmpty
        ? []
        : this.#windows.filter((each) => each.at(-1)!.index > index);
  }

  clear(): void {
    this.dropUpTo(Infinity);
  }

  /** Returns the term of an entry, or of `before`. */
  term(index: number): number | undefined {
    if (this.isEmpty || index < this.#before.index) return undefined;
    if (index === this.#before.index) return this.#before.term;
    return this.#runs.find((run) => run.index >= index)?.term;
  }

  /** Returns the loaded entries from `lo` on, below `hi`, and reads ahead. The backlog must contain `lo`. */
  slice(lo: number, hi: number, bytesMax: number): readonly Entry[] {
    const window = this.#windowAt(lo);
    if (window === undefined) {
      this.#load(lo);
      return [];
    }
    const first = window[0]!.index;
    const next = first + window.length;
    if (next <= this.#lastIndex && this.#windowAt(next) === undefined) this.#load(next);
    return limitSize(window.slice(lo - first, hi - first), bytesMax);
  }

  /** Waits for the reads in flight. */
  async close(): Promise<void> {
    this.clear();
    await Promise.all(this.#loading.values());
  }

  #windowAt(index: number): readonly Entry[] | undefined {
    return this.#windows.find((each) => each[0]!.index <= index && index <= each.at(-1)!.index);
  }

  #load(from: number): void {
    if (!this.#loading.has(from)) this.#loading.set(from, this.#loadWindow(from));
  }

  async #loadWindow(from: number): Promise<void> {
    const { log, shard } = this.#deps;
    const window = await this.#read(from).catch((error: unknown) => {
      if (!isThemisError(error)) throw error;
      log.write('warn', 'the log could not be read for a follower', { shard, error });
      return [];
    });
    this.#loading.delete(from);
    if (from <= this.#before.index || from > this.#lastIndex) return;
    // If the entries cannot be read, the follower gets a snapshot instead.
    if (window[0]?.index !== from) this.clear();
    else if (this.#windows.push(window) > windowsMax) this.#windows.shift();
    this.onLoaded();
  }

  /** Reads only entries that were in the backlog when the read began, because later ones may yet be overwritten. */
  async #read(from: number): Promise<Entry[]> {
    const { wal, shard, entryOf } = this.#deps;
    const last = this.#lastIndex;
    const entries: Entry[] = [];
    let bytes = 0;
    for await (const batch of wal.replay(shard, from)) {
      for (const record of batch) {
        if (record.index !== from + entries.length || record.index > last) return entries;
        const entry = await entryOf({ ...record, payload: record.payload.slice() });
        if (entry === undefined) return entries;
        entries.push(entry);
        bytes += bytesOf(entry);
        if (bytes >= windowBytes || record.index === last) return entries;
      }
    }
    return entries;
  }
}
