import { concatBytes, emptyBytes, prefixEnd, type Awaitable, type Prng } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import { MapCursor } from '../cursors.ts';
import type {
  KvBatch,
  KvEngine,
  KvEntry,
  KvRange,
  KvSnapshot,
  KvStats,
  KvWrite,
  ReadOptions,
  ScanOptions,
  CursorOptions,
  KvCursor,
  KvSpan,
} from '../engine.ts';
import { unpackRun } from '../runs/pack.ts';
import { scanMap, SortedMap } from '../sorted-map.ts';
import { isRemovalMarker } from '../runs/block.ts';

export interface MemoryEngineOptions {
  /** Remember the batches since the last flush, so that `crash()` can lose some. Default false. */
  readonly crashable?: boolean;
}

/**
 * An in-memory `KvEngine` that can simulate the crash behaviour of a real one. It is deterministic: it
 * uses no clock, disk or randomness of its own.
 */
export interface MemoryEngine extends KvEngine {
  /**
   * Simulates a crash and returns the recovered engine, which has all batches up to the last `flush` and
   * a random prefix of the later ones. This engine is unusable afterwards. Requires `crashable: true`.
   */
  crash(prng: Prng): MemoryEngine;
}

/** Creates an empty in-memory engine. */
export function makeMemoryEngine(options: MemoryEngineOptions = {}): MemoryEngine {
  return new Engine(new SortedMap(), options.crashable ?? false);
}

class Snapshot implements KvSnapshot {
  readonly map: SortedMap<Uint8Array>;
  readonly #onRelease: () => void;
  released = false;

  constructor(map: SortedMap<Uint8Array>, onRelease: () => void) {
    this.map = map;
    this.#onRelease = onRelease;
  }

  release(): void {
    if (this.released) return;
    this.released = true;
    this.#onRelease();
  }
}

class Engine implements MemoryEngine {
  #map: SortedMap<Uint8Array>;
  /** State of the last flush; only kept when crashable. */
  #durable: SortedMap<Uint8Array> | undefined;
  #unflushed: KvBatch[] = [];
  #open = true;
  #gets = 0;
  #scans = 0;
  #batches = 0;
  #operations = 0;
  #snapshotsOpen = 0;

  constructor(map: SortedMap<Uint8Array>, crashable: boolean) {
    this.#map = map;
    this.#durable = crashable ? map.fork() : undefined;
  }

  get(key: Uint8Array, options?: ReadOptions): Awaitable<Uint8Array | undefined> {
    this.#gets++;
    return this.#view(options).get(key);
  }

  multiGet(
    keys: readonly Uint8Array[],
    options?: ReadOptions,
  ): Awaitable<(Uint8Array | undefined)[]> {
    this.#gets += keys.length;
    const view = this.#view(options);
    return keys.map((key) => view.get(key));
  }

  cursor(range: KvSpan, options: CursorOptions): KvCursor {
    this.#scans++;
    return MapCursor.of(this.#view(options), range, options.reverse);
  }

  async *scan(range: KvRange, options: ScanOptions = {}): AsyncIterableIterator<KvEntry[]> {
    this.#scans++;
    const isOwnView = options.snapshot === undefined;
    const view = isOwnView ? this.#view().fork() : this.#view(options);
    for (const batch of scanMap(view, range, options)) {
      yield batch;
      this.#mustBeOpen();
    }
  }

  write(batch: KvBatch): Awaitable<void> {
    this.#mustBeOpen();
    for (const operation of batch) apply(this.#map, operation);
    if (this.#durable !== undefined) this.#unflushed.push(batch);
    this.#batches++;
    this.#operations += batch.length;
  }

  snapshot(): KvSnapshot {
    this.#mustBeOpen();
    this.#snapshotsOpen++;
    return new Snapshot(this.#map.fork(), () => this.#snapshotsOpen--);
  }

  async flush(): Promise<void> {
    this.#mustBeOpen();
    if (this.#durable === undefined) return;
    this.#durable = this.#map.fork();
    this.#unflushed = [];
  }

  async compact(_range?: KvRange): Promise<void> {
    this.#mustBeOpen();
  }

  async approximateSize(range: KvRange): Promise<number> {
    let bytes = 0;
    for (const { key, value } of this.#view().read(range.gte, range.lt, Infinity, false)) {
      bytes += key.length + value.length;
    }
    return bytes;
  }

  stats(): KvStats {
    return {
      engine: 'memory',
      gets: this.#gets,
      scans: this.#scans,
      batches: this.#batches,
      operations: this.#operations,
      snapshotsOpen: this.#snapshotsOpen,
    };
  }

  async close(): Promise<void> {
    this.#open = false;
  }

  crash(prng: Prng): MemoryEngine {
    assert(this.#durable !== undefined, 'crash() needs an engine made with crashable: true');
    this.#open = false;
    const survived = this.#durable.fork();
    const count = prng.between(0, this.#unflushed.length);
    for (const batch of this.#unflushed.slice(0, count)) {
      for (const operation of batch) apply(survived, operation);
    }
    return new Engine(survived, true);
  }

  #view(options?: ReadOptions): SortedMap<Uint8Array> {
    this.#mustBeOpen();
    const snapshot = options?.snapshot;
    if (snapshot === undefined) return this.#map;
    assert(snapshot instanceof Snapshot, 'a snapshot of another engine was given');
    assert(!snapshot.released, 'a released snapshot was read');
    return snapshot.map;
  }

  #mustBeOpen(): void {
    if (this.#open) return;
    throw themisError('STORE_FAILED', { message: 'The key-value engine is closed.' });
  }
}

function apply(map: SortedMap<Uint8Array>, operation: KvWrite): void {
  switch (operation.type) {
    case 'ingest':
      for (const each of unpackRun(operation)) apply(map, each);
      return;
    case 'share':
      return assert(false, 'this engine has no piece with an extent');
    case 'link': {
      const { from, region, header = emptyBytes } = operation;
      for (const { key, value } of map.read(from, prefixEnd(from), Infinity, false)) {
        const target = concatBytes(region, key.subarray(from.length));
        if (isRemovalMarker(value)) map.delete(target);
        else map.put(target, concatBytes(header, value.subarray(header.length)));
      }
      return;
    }
    case 'put':
      return map.put(operation.key, operation.value);
    case 'delete':
      return map.delete(operation.key);
    case 'deleteRange':
      return map.deleteRange(operation.gte, operation.lt);
  }
}
