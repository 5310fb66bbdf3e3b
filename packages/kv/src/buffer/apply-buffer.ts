import { hasCode, type Awaitable, type TimerHandle, type Timers } from '@themisdb/base';
import { assert, failShared } from '@themisdb/base/shared-state';
import type {
  BatchOrigin,
  KvBatch,
  KvBlock,
  KvEngine,
  KvMirrors,
  KvRange,
  PackedRun,
} from '../engine.ts';
import { BufferedEngine, type BufferOptions } from './buffered-engine.ts';
import { sizeOf, type PointWrite } from './write-table.ts';

export interface ApplyBufferOptions extends BufferOptions {
  readonly timers: Pick<Timers, 'after'>;
  /** The buffer is drained when it holds this many operations. Default 1000. */
  readonly drainOperations?: number | undefined;
  /** The buffer is drained this long after its first write at the latest. Default 250. */
  readonly drainMs?: number | undefined;
}

/**
 * Puts an apply buffer in front of an engine, so that small writes complete without waiting. All reads and writes
 * must go through the returned engine.
 *
 * 1. A batch is added to the active table under the next sequence number, and is visible at once.
 * 2. When the table is large or old enough, it is sealed, and the newest value of each key is written to the engine
 *    in one batch. Further batches go to a new table.
 * 3. When the engine has that batch, the sealed table is dropped, and the row slots are brought up to date.
 *
 * A lookup tries the tables, then the row slots, and only then the engine.
 *
 * A range deletion, a bulk write or a large batch is not buffered. It waits until all earlier writes have been drained, and later
 * writes wait behind it. Writes also wait while the active table is full, and fail if the disk is full too.
 *
 * A crash loses the tables. The engine then recovers a prefix of the batches, as it does without a buffer.
 *
 * Invariants:
 * 1. The engine receives whole batches in call order, one write at a time.
 * 2. A snapshot reads an engine snapshot that has no write of its tables, and no later one.
 * 3. `flush`, `compact` and `close` reach the engine after all earlier writes.
 * 4. A slot has the value that the engine has in all generations from its first to the newest. Only a read of the newest
 *    generation fills a slot, and only if it ends before the next one begins.
 *
 * @example
 * const engine = withApplyBuffer(await openRocksDB({ path }), { timers: env.timers });
 */
export function withApplyBuffer(engine: KvEngine, options: ApplyBufferOptions): KvEngine {
  return new ApplyBuffer(engine, options);
}

const drainBytes = 1024 * 1024;
/** The active table is full at this multiple of the size at which it is drained. */
const fullFactor = 4;

/** A write that has to wait. Without a batch, it is a barrier that completes when the buffer is empty. */
interface Queued {
  readonly batch: KvBatch | undefined;
  readonly origin?: BatchOrigin | undefined;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/** Learns of each step of the buffer, before any reader or writer does. */
export interface BufferObserver extends KvMirrors {
  noteAdded(batch: KvBatch, origin: BatchOrigin | undefined): void;
  noteSealed(): void;
  /** @param unbuffered The write that went to the engine together with the sealed table, if any. */
  noteDrained(
    unbuffered: KvBatch,
    origin: BatchOrigin | undefined,
    pruned: readonly Uint8Array[],
  ): void;
}

export class ApplyBuffer extends BufferedEngine {
  mirrors: BufferObserver | undefined;
  readonly #timers: ApplyBufferOptions['timers'];
  readonly #drainOperations: number;
  readonly #drainMs: number;
  /** The regions from which the engine has removed entries since the last drain. */
  readonly #pruned: Uint8Array[] = [];
  readonly #queue: Queued[] = [];
  #timer: TimerHandle | undefined;
  #isDraining = false;

  constructor(engine: KvEngine, options: ApplyBufferOptions) {
    super(engine, options);
    const { timers, drainOperations = 1000, drainMs = 250 } = options;
    this.#timers = timers;
    this.#drainOperations = drainOperations;
    this.#drainMs = drainMs;
  }

  async prepareIngest(run: PackedRun): Promise<void> {
    await this.inner.prepareIngest?.(run);
  }

  async prune(region: Uint8Array, keep: (block: KvBlock) => KvBlock): Promise<void> {
    if (this.inner.prune === undefined) return;
    try {
      await this.inner.prune(region, keep);
    } finally {
      this.#pruned.push(region);
    }
    await this.#drained();
  }

  async rewriteRuns(): Promise<void> {
    await this.flush();
    await this.inner.rewriteRuns?.();
    // Later snapshots would otherwise share an engine snapshot that keeps the former files.
    await this.#drained();
  }

  async scrub(pause: (bytes: number) => Promise<void>): Promise<void> {
    await this.inner.scrub?.(pause);
  }

  get damage(): KvEngine['damage'] {
    return this.inner.damage;
  }

  congestion(region: Uint8Array): number {
    return this.inner.congestion?.(region) ?? 0;
  }

  write(batch: KvBatch, origin?: BatchOrigin): Awaitable<void> {
    this.mustBeOpen();
    if (this.#queue.length > 0 || this.#holds(fullFactor) || !this.#isSmall(batch))
      return new Promise((resolve, reject) => this.#enqueue({ batch, origin, resolve, reject }));
    this.#accept(batch, origin);
    // A table that is still sealed is either being written, or waits for disk space and the timer.
    if (this.#holds(1) && this.layers.sealed === undefined) this.#drain().catch(failShared);
  }

  async flush(): Promise<void> {
    await this.#drained();
    await this.inner.flush();
  }

  async compact(range?: KvRange): Promise<void> {
    await this.#drained();
    await this.inner.compact(range);
  }

  async purge(signal: AbortSignal): Promise<void> {
    await this.#drained();
    await this.inner.purge?.(signal);
  }

  async isCompactionPending(): Promise<boolean> {
    return (await this.inner.isCompactionPending?.()) ?? false;
  }

  async close(): Promise<void> {
    const drained = this.#drained();
    this.isClosed = true;
    // Writes that cannot be drained are lost as in a crash.
    await drained.catch(() => undefined);
    this.#timer?.cancel();
    await this.inner.close();
  }

  /** Drains the buffer, and calls `action` at a moment when the engine has all batches. */
  whenEmpty<Result>(action: () => Result): Promise<Result> {
    return new Promise((resolve, reject) => {
      this.mustBeOpen();
      this.#enqueue({ batch: undefined, resolve: () => resolve(action()), reject });
    });
  }

  /** The timer also gives up an idle engine snapshot, which would hold back compactions. */
  protected onInnerSnapshot(): void {
    this.#drainLater();
  }

  #holds(factor: number): boolean {
    const { operations, bytes } = this.layers.active;
    return operations >= factor * this.#drainOperations || bytes >= factor * drainBytes;
  }

  #isSmall(batch: KvBatch | undefined): batch is readonly PointWrite[] {
    if (batch === undefined || batch.length > fullFactor * this.#drainOperations) return false;
    let bytes = 0;
    for (let i = 0; i < batch.length; i++) {
      const write = batch[i]!;
      if (write.type !== 'put' && write.type !== 'delete') return false;
      bytes += sizeOf(write);
    }
    return bytes <= drainBytes;
  }

  #accept(batch: readonly PointWrite[], origin: BatchOrigin | undefined): void {
    this.add(batch);
    this.mirrors?.noteAdded(batch, origin);
    this.#drainLater();
  }

  #drained(): Promise<void> {
    return this.whenEmpty(() => undefined);
  }

  #enqueue(queued: Queued): void {
    this.#queue.push(queued);
    this.#drain().catch(failShared);
  }

  #drainLater(): void {
    this.#timer ??= this.#timers.after(this.#drainMs, () => {
      this.#timer = undefined;
      this.#drain().catch(failShared);
    });
  }

  async #drain(): Promise<void> {
    if (this.#isDraining) return;
    this.#isDraining = true;
    try {
      do await this.#drainOne();
      while (this.#queue.length > 0 || this.#holds(1));
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL')) this.failure ??= error;
      for (const { reject } of this.#queue.splice(0)) reject(error);
    }
    this.#isDraining = false;
    this.#timer?.cancel();
    this.#timer = undefined;
    const { active, stored } = this.layers;
    if (this.failure === undefined && (active.operations > 0 || stored !== undefined))
      this.#drainLater();
  }

  /** Writes the oldest table to the engine, together with the unbuffered batch that follows it, if any. */
  async #drainOne(): Promise<void> {
    const { layers } = this;
    if (layers.sealed === undefined) {
      this.seal();
      this.mirrors?.noteSealed();
    }
    this.#admitQueued();
    const next = layers.active.operations === 0 ? this.#queue[0] : undefined;
    const unbuffered = next?.batch ?? [];
    const batch = [...layers.sealed!.newest(), ...unbuffered];
    if (batch.length > 0) await this.inner.write(batch);
    const pruned = this.#pruned.splice(0);
    this.endDrain(batch, pruned);
    this.mirrors?.noteDrained(unbuffered, next?.origin, pruned);
    if (next === undefined) return;
    assert(layers.active.operations === 0, 'invariant 1: no write overtakes a queued one');
    next.resolve();
    this.#queue.shift();
    this.#admitQueued();
  }

  #admitQueued(): void {
    while (!this.#holds(fullFactor)) {
      const { batch, origin } = this.#queue[0] ?? {};
      if (!this.#isSmall(batch)) return;
      this.#accept(batch, origin);
      this.#queue.shift()!.resolve();
    }
  }
}
