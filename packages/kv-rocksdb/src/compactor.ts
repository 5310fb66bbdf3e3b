import { setTimeout as sleep } from 'node:timers/promises';
import {
  compareBytes,
  concatBytes,
  hasCode,
  isThemisError,
  latin1Decode,
  orElse,
  prefixEnd,
} from '@themisdb/base';
import type { KvBatch, KvEngine } from '@themisdb/kv';
import { guardsOf, type RegionBytes } from './guard-keys.ts';

export interface CompactorDeps {
  readonly engine: Pick<KvEngine, 'scan' | 'write' | 'compact' | 'approximateSize'>;
  readonly regionBytes: RegionBytes;
  /** The interval between rounds. */
  readonly roundMs: number;
  /** Returns a function that tells whether all snapshots that are open now have been released. */
  watchSnapshots(): () => boolean;
}

interface Span {
  gte: Uint8Array;
  lt: Uint8Array;
}

/** The deletes in one region since its last compaction. The span covers them all. */
interface Tombstones extends Span {
  count: number;
  scans: number;
  /** `count` at the previous round, and when the region was last examined. */
  countSeen: number;
  countExamined: number;
}

const MiB: number = 2 ** 20;
/** After a round, the compactor rests this many times as long as the round took. */
const restFactor = 4;
const restMsMax = 30_000;
/** A range deletion with longer bounds covers only a few keys, and is counted like a point delete. */
const wideBoundBytesMax = 24;
const regionsMax = 4096;
const examinedDeletesMin = 100;
/** Guard keys are written again after this many deletes, because a range deletion may have removed them. */
const guardEveryDeletes = 512;
/** This many tombstones make a region's scans slow enough to justify a compaction, whatever its size. */
const slowTombstones = 10_000;
const slowScans = 4;
/** A compaction cannot be interrupted, so a large span is compacted in slices of at most this size. */
const sliceBytesMax: number = 256 * MiB;
const zero = new Uint8Array(1);
const afterAll = new Uint8Array(wideBoundBytesMax).fill(0xff);

/**
 * Compacts the key ranges that deletions have emptied. RocksDB compacts only when a level grows, so a database that
 * receives few writes would keep deleted data, and step over its tombstones, indefinitely.
 *
 * 1. Each write reports its deletes. Range deletions are kept as they are, and point deletes are counted by region.
 * 2. A round takes the candidates, and waits until the snapshots that can still read the deleted data are released.
 * 3. It compacts the candidates that free enough space, or whose tombstones slow down scans, one at a time.
 *
 * Nothing is stored. Candidates that a restart discards are left to RocksDB's own compactions, or to
 * `findDeletedRanges`, which also follows a round that ran out of disk space.
 */
export class Compactor {
  readonly #deps: CompactorDeps;
  /** Range deletions, by their start. */
  readonly #ranges = new Map<string, Span>();
  readonly #regions = new Map<string, Tombstones>();
  readonly #closing = new AbortController();
  #running: Promise<void> | undefined;
  #hasUnknownRanges = false;

  constructor(deps: CompactorDeps) {
    this.#deps = deps;
  }

  /** Call this after the batch was written. */
  noteWritten(batch: KvBatch): void {
    for (const operation of batch) {
      if (operation.type === 'delete') this.#noteDelete(operation.key, operation.key);
      else if (operation.type === 'deleteRange') this.#noteRange(operation);
    }
  }

  noteScan(gte: Uint8Array | undefined): void {
    if (gte === undefined || this.#regions.size === 0) return;
    const region = this.#regions.get(latin1Decode(this.#prefixOf(gte)));
    if (region === undefined || ++region.scans !== slowScans) return;
    region.countExamined = 0;
    this.#schedule();
  }

  /** Makes the next round examine the gaps between the regions that have keys. */
  findDeletedRanges(): void {
    this.#hasUnknownRanges = true;
    this.#schedule();
  }

  /** Waits for the slice that is being compacted. */
  async close(): Promise<void> {
    this.#closing.abort();
    await this.#running;
  }

  #prefixOf(key: Uint8Array): Uint8Array {
    return key.subarray(0, this.#deps.regionBytes(key));
  }

  #noteRange({ gte, lt }: Readonly<Span>): void {
    if (compareBytes(gte, lt) >= 0) return;
    if (gte.length > wideBoundBytesMax && lt.length > wideBoundBytesMax)
      return this.#noteDelete(gte, lt);
    const known = this.#ranges.get(latin1Decode(gte));
    if (known !== undefined && compareBytes(known.lt, lt) >= 0) return;
    this.#ranges.set(latin1Decode(gte), { gte: gte.slice(), lt: lt.slice() });
    this.#schedule();
  }

  async #noteGaps(): Promise<void> {
    this.#hasUnknownRanges = false;
    for (let gte: Uint8Array | undefined = zero; gte !== undefined;) {
      let next: Uint8Array | undefined;
      for await (const [entry] of this.#deps.engine.scan({ gte }, { limit: 1, keysOnly: true }))
        next = entry!.key;
      this.#noteRange({ gte, lt: next ?? afterAll });
      gte = next && prefixEnd(this.#prefixOf(next));
    }
  }

  #noteDelete(first: Uint8Array, last: Uint8Array): void {
    const prefix = this.#prefixOf(first);
    const name = latin1Decode(prefix);
    let region = this.#regions.get(name);
    if (region === undefined) {
      if (this.#regions.size >= regionsMax) this.#evict();
      const counts = { count: 0, scans: 0, countSeen: 0, countExamined: 0 };
      this.#regions.set(name, (region = { gte: first.slice(), lt: first.slice(), ...counts }));
    }
    if (compareBytes(first, region.gte) < 0) region.gte = first.slice();
    if (compareBytes(last, region.lt) >= 0) region.lt = concatBytes(last, zero);
    // A write that fails here also fails for the engine's callers, and guard keys are only an optimization.
    if (++region.count % guardEveryDeletes === 0)
      void orElse(
        () => this.#deps.engine.write(guardsOf(prefix)),
        () => undefined,
      );
    if (region.count >= examinedDeletesMin) this.#schedule();
  }

  /** Forgets the half of the regions that has the fewest deletes. */
  #evict(): void {
    const fewestFirst = [...this.#regions].sort(([, a], [, b]) => a.count - b.count);
    for (const [name] of fewestFirst.slice(0, regionsMax / 2)) this.#regions.delete(name);
  }

  #schedule(): void {
    if (!this.#closing.signal.aborted) this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    try {
      let restMs = 0;
      do {
        await this.#sleep(this.#deps.roundMs + restMs);
        restMs = Math.min(restMsMax, restFactor * (await this.#round()));
      } while (this.#ranges.size > 0 || [...this.#regions.values()].some(isUnexamined));
    } catch (error) {
      // The engine's callers learn of a full disk or a failure from their own calls.
      if (!isThemisError(error) && !this.#closing.signal.aborted) throw error;
      this.#hasUnknownRanges = hasCode(error, 'DISK_FULL');
    } finally {
      this.#running = undefined;
    }
    if (this.#hasUnknownRanges) this.#schedule();
  }

  /** Returns the time that the round spent working. */
  async #round(): Promise<number> {
    if (this.#hasUnknownRanges) await this.#noteGaps();
    const ranges = [...this.#ranges.values()];
    this.#ranges.clear();
    const due: [Tombstones, Tombstones][] = [];
    for (const region of this.#regions.values()) {
      // While deletes continue, a region is examined again only after they have grown by half.
      const isQuiet = region.count === region.countSeen;
      region.countSeen = region.count;
      if (!isUnexamined(region) || (!isQuiet && region.count < 1.5 * region.countExamined))
        continue;
      region.countExamined = region.count;
      due.push([region, { ...region }]);
    }
    if (ranges.length === 0 && due.length === 0) return 0;
    for (const areReleased = this.#deps.watchSnapshots(); !areReleased();)
      await this.#sleep(this.#deps.roundMs / 4);

    const startedMs = performance.now();
    const { engine } = this.#deps;
    // A compaction also rewrites neighbouring data, so it must free a minimum that depends on the database's size.
    const freedMin = Math.min(64 * MiB, Math.max(MiB, (await engine.approximateSize({})) / 50));
    for (const range of ranges)
      if ((await engine.approximateSize(range)) >= freedMin) await this.#compact(range);
    for (const [region, examined] of due) {
      if (!(await this.#isWorthCompacting(examined, freedMin))) continue;
      await this.#compact(examined);
      region.count -= examined.count;
      region.scans = region.countExamined = 0;
    }
    return performance.now() - startedMs;
  }

  async #isWorthCompacting(tombstones: Tombstones, freedMin: number): Promise<boolean> {
    const { engine } = this.#deps;
    const { count, scans } = tombstones;
    const isSlow = count >= slowTombstones && scans >= slowScans;
    const spanBytes = await engine.approximateSize(tombstones);
    if (!isSlow && spanBytes < freedMin) return false;
    // The size of the deleted entries is estimated from that of the remaining ones.
    let entryBytes = Infinity;
    for await (const sample of engine.scan(tombstones, { limit: 8 }))
      entryBytes =
        sample.reduce((sum, { key, value }) => sum + key.length + value.length, 0) / sample.length;
    const freedBytes = count * entryBytes;
    return freedBytes >= spanBytes / 4 && (isSlow || freedBytes >= freedMin);
  }

  async #compact({ gte, lt }: Span, depth = 0): Promise<void> {
    const { engine } = this.#deps;
    if (depth === 64 || (await engine.approximateSize({ gte, lt })) <= sliceBytesMax)
      return engine.compact({ gte, lt });
    const middle = middleOf(gte, lt);
    await this.#compact({ gte, lt: middle }, depth + 1);
    await this.#compact({ gte: middle, lt }, depth + 1);
  }

  #sleep(ms: number): Promise<void> {
    return sleep(ms, undefined, { signal: this.#closing.signal, ref: false });
  }
}

function isUnexamined({ count, countExamined }: Tombstones): boolean {
  return count >= examinedDeletesMin && count > countExamined;
}

/** Returns the key halfway between two keys, which are read as fractions in base 256. */
export function middleOf(a: Uint8Array, b: Uint8Array): Uint8Array {
  const length = Math.max(a.length, b.length) + 1;
  const numberOf = (key: Uint8Array): bigint =>
    BigInt(
      `0x${Buffer.from(key)
        .toString('hex')
        .padEnd(2 * length, '0')}`,
    );
  const middle = (numberOf(a) + numberOf(b)) / 2n;
  return Buffer.from(middle.toString(16).padStart(2 * length, '0'), 'hex');
}
