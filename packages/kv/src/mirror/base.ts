import { emptyBytes } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type {
  KvEngine,
  KvEntry,
  KvRange,
  KvSnapshot,
  KvStats,
  ReadOptions,
  ScanOptions,
} from '../engine.ts';
import type { LayersOwner } from '../layers/layered-engine.ts';
import { keyAfter } from '../runs/block.ts';

/**
 * The calls of a mirror to its owner. A base is a snapshot of the engine beneath the owner's
 * layers, and is named by a number.
 */
export interface OwnerCalls extends LayersOwner {
  get(base: number, keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]>;
  scan(base: number, request: PageRequest): Promise<Page>;
  approximateSize(range: KvRange): Promise<number>;
  /** The mirror no longer reads this base, or the run files that only this base names. */
  releaseBase(base: number): void;
  /** The mirror has read all earlier segments of the feed. */
  reachSegment(segment: number): void;
}

export interface PageRequest extends KvRange {
  readonly reverse: boolean;
  readonly keysOnly: boolean;
  readonly limit: number;
}

export interface Page {
  readonly entries: KvEntry[];
  /** Whether the range has no further entries. */
  readonly isLast: boolean;
}

class Base {
  readonly number: number;
  holders = 1;

  constructor(number: number) {
    this.number = number;
  }
}

interface BaseSnapshot extends KvSnapshot {
  readonly base: Base;
}

/** The lowest engine of a mirror. It stores nothing, and reads the bases of the owner. */
export class BaseEngine implements KvEngine {
  /** The base that the next `write` makes current. */
  next: number | undefined;
  readonly #owner: OwnerCalls;
  readonly #counts = { gets: 0, scans: 0, batches: 0, operations: 0, snapshotsOpen: 0 };
  #current: Base;

  constructor(owner: OwnerCalls, first: number) {
    this.#owner = owner;
    this.#current = new Base(first);
  }

  async get(key: Uint8Array, options?: ReadOptions): Promise<Uint8Array | undefined> {
    const [value] = await this.multiGet([key], options);
    return value;
  }

  multiGet(
    keys: readonly Uint8Array[],
    options?: ReadOptions,
  ): Promise<(Uint8Array | undefined)[]> {
    const base = this.#baseOf(options);
    base.holders++;
    this.#counts.gets += keys.length;
    return this.#owner.get(base.number, keys).finally(() => this.#release(base));
  }

  async *scan(range: KvRange, options: ScanOptions = {}): AsyncIterableIterator<KvEntry[]> {
    const { reverse = false, keysOnly = false, batchEntries = 256 } = options;
    const base = this.#baseOf(options);
    let { gte, lt } = range;
    base.holders++;
    this.#counts.scans++;
    try {
      for (let left = options.limit ?? Infinity; left > 0;) {
        const limit = Math.min(left, batchEntries);
        const request = { gte, lt, reverse, keysOnly, limit };
        const { entries, isLast } = await this.#owner.scan(base.number, request);
        const lastKey = entries.at(-1)?.key ?? emptyBytes;
        left -= entries.length;
        if (entries.length > 0) yield entries;
        if (isLast) return;
        if (reverse) lt = lastKey;
        else gte = keyAfter(lastKey);
      }
    } finally {
      this.#release(base);
    }
  }

  /** The owner has written the batch already, so this only moves on to the base that has it. */
  write(): void {
    assert(this.next !== undefined, 'a mirror writes only what its owner has written');
    const old = this.#current;
    this.#current = new Base(this.next);
    this.next = undefined;
    this.#counts.batches++;
    this.#release(old);
  }

  snapshot(): BaseSnapshot {
    const base = this.#current;
    let isHeld = true;
    base.holders++;
    this.#counts.snapshotsOpen++;
    return {
      base,
      release: () => {
        if (!isHeld) return;
        isHeld = false;
        this.#counts.snapshotsOpen--;
        this.#release(base);
      },
    };
  }

  approximateSize({ gte, lt }: KvRange): Promise<number> {
    return this.#owner.approximateSize({ gte, lt });
  }

  stats(): KvStats {
    return { engine: 'mirror', ...this.#counts };
  }

  async flush(): Promise<void> {}

  async compact(): Promise<void> {}

  async close(): Promise<void> {}

  #baseOf(options: ReadOptions | undefined): Base {
    return (options?.snapshot as BaseSnapshot | undefined)?.base ?? this.#current;
  }

  #release(base: Base): void {
    if (--base.holders === 0) this.#owner.releaseBase(base.number);
  }
}
