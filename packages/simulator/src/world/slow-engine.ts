import type { Awaitable, Prng } from '@themisdb/base';
import {
  makeMemoryEngine,
  type KvBatch,
  type KvEngine,
  type KvEntry,
  type KvRange,
  type KvSnapshot,
  type KvStats,
  type MemoryEngine,
  type ReadOptions,
  type ScanOptions,
} from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import type { SimScheduler } from '@themisdb/testing';
import { overriding } from './shard-calls.ts';

export interface SlowEngineDeps {
  readonly scheduler: SimScheduler;
  readonly prng: Prng;
  /** The longest duration of an ordinary write; 0 for none. */
  readonly writeMs: number;
  /** Whether the disk is full. */
  readonly isFull: () => boolean;
  /** Called when a change takes effect. */
  readonly onChange: (what: string) => void;
}

/** How many times longer than a write a flush or the removal of a range may take. */
const longFactor = 4;

/**
 * The memory engine with simulated disk latency. Each write takes effect at some moment between its call
 * and its completion, in call order. A flush also happens at some moment between its call and its
 * completion. It covers all writes that have taken effect by then, and does not block writes.
 *
 * After a crash, a prefix of the batches survives, which may include some of the writes in progress. The
 * promises of those writes and of all later ones never settle, because their caller has died.
 */
export class SlowEngine implements KvEngine {
  /** Makes the next crash lose every batch since the last flush. */
  losesUnflushed = false;
  readonly #parts: SlowEngineDeps;
  readonly #inner: MemoryEngine;
  /** Batches that were written but have not taken effect yet. */
  readonly #inFlight = new Set<KvBatch>();
  #last: Promise<void> = Promise.resolve();
  #isDead = false;
  #stall: { readonly over: Promise<void>; readonly end: () => void } | undefined;

  constructor(parts: SlowEngineDeps, inner: MemoryEngine = makeMemoryEngine({ crashable: true })) {
    this.#parts = parts;
    this.#inner = inner;
  }

  get(key: Uint8Array, options?: ReadOptions): Awaitable<Uint8Array | undefined> {
    return this.#hitOrMiss(this.#inner.get(key, options));
  }

  multiGet(
    keys: readonly Uint8Array[],
    options?: ReadOptions,
  ): Awaitable<(Uint8Array | undefined)[]> {
    return this.#hitOrMiss(this.#inner.multiGet(keys, options));
  }

  scan(range: KvRange, options?: ScanOptions): AsyncIterableIterator<KvEntry[]> {
    return this.#inner.scan(range, options);
  }

  write(batch: KvBatch): Awaitable<void> {
    if (this.#parts.isFull()) return Promise.reject(noSpace());
    if (this.#isInstant) return this.#inner.write(batch);
    this.#inFlight.add(batch);
    const isLong = batch.some(({ type }) => type === 'deleteRange');
    const written = this.#last.then(() =>
      this.#change(isLong, () => {
        this.#inFlight.delete(batch);
        this.#parts.onChange(`write ${batch.length}`);
        return this.#inner.write(batch);
      }),
    );
    this.#last = written.catch(() => undefined);
    return written;
  }

  snapshot(): KvSnapshot {
    return this.#inner.snapshot();
  }

  flush(): Promise<void> {
    if (this.#isInstant) return this.#inner.flush();
    return this.#change(true, () => {
      this.#parts.onChange('flush');
      return this.#inner.flush();
    });
  }

  async compact(range?: KvRange): Promise<void> {
    return this.#inner.compact(range);
  }

  approximateSize(range: KvRange): Promise<number> {
    return this.#inner.approximateSize(range);
  }

  stats(): KvStats {
    return this.#inner.stats();
  }

  /** The contents stay, as the files of a real engine do. */
  async close(): Promise<void> {
    await this.#last;
  }

  /** Holds back all changes until `resume`. */
  stall(): void {
    if (this.#stall !== undefined) return;
    let end = (): void => {};
    const over = new Promise<void>((resolve) => (end = resolve));
    this.#stall = { over, end };
  }

  resume(): void {
    this.#stall?.end();
    this.#stall = undefined;
  }

  /** Returns the engine as it is after a power failure or the death of the process. */
  crash(prng: Prng): SlowEngine {
    this.#isDead = true;
    const { size } = this.#inFlight;
    const reached = size === 0 ? 0 : prng.between(0, size);
    for (const batch of [...this.#inFlight].slice(0, reached)) void this.#inner.write(batch);
    const survivors = this.losesUnflushed ? overriding(prng, { between: (low) => low }) : prng;
    return new SlowEngine(this.#parts, this.#inner.crash(survivors));
  }

  /** Like `crash`, but everything that had taken effect survives. */
  crashFlushed(prng: Prng): SlowEngine {
    void this.#inner.flush();
    return this.crash(prng);
  }

  /** Turns half of the reads into cache misses, so that both outcomes of every `Awaitable` are exercised. */
  #hitOrMiss<Result>(result: Awaitable<Result>): Awaitable<Result> {
    const draw = this.#parts.prng.float();
    if (draw < 0.5) return result;
    return draw < 0.9 || this.#isInstant
      ? Promise.resolve(result)
      : this.#pass(0.05).then(() => result);
  }

  get #isInstant(): boolean {
    return this.#parts.writeMs === 0 && this.#stall === undefined && this.#inFlight.size === 0;
  }

  async #change(isLong: boolean, run: () => Awaitable<void>): Promise<void> {
    const { prng, writeMs } = this.#parts;
    const ms = writeMs * prng.float() * (isLong ? longFactor : 1);
    const effectMs = ms * prng.pick([0, 1, 1, prng.float()]);
    if (effectMs > 0) await this.#pass(effectMs);
    if (this.#stall !== undefined) {
      await this.#stall.over;
      // A paused process blocks here.
      await this.#pass(0);
    }
    if (this.#isDead) return forever;
    await run();
    if (effectMs < ms) await this.#pass(ms - effectMs);
  }

  #pass(ms: number): Promise<void> {
    return new Promise((resolve) => {
      this.#parts.scheduler.at(ms, () => {
        if (!this.#isDead) resolve();
      });
    });
  }
}

function noSpace(): Error {
  return themisError('DISK_FULL', { message: 'the engine has no space: simulated' });
}

const forever = new Promise<never>(() => {});
