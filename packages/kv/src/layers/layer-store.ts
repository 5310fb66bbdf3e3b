import { hasCode, Serial, type Awaitable, type Env, type TimerHandle } from '@themisdb/base';
import { assert, failShared } from '@themisdb/base/shared-state';
import { themisError } from '@themisdb/protocol';
import type { KvBatch, KvEngine, DamageListener } from '../engine.ts';
import { DeltaCache, type DeltaCacheOptions, type NumberedSnapshot } from './delta-cache.ts';
import { Edit } from './edit.ts';
import type { Manifest } from './manifest.ts';
import { type RunFile, type RunFiles, isDamagedRun } from './run-files.ts';
import type { Span } from './inner-keys.ts';

/** A snapshot of the inner engine, and the manifest that belongs to it. */
export interface View extends NumberedSnapshot {
  readonly manifest: Manifest;
  holders: number;
}

/** Removing files takes a flush of the inner engine, so small ones wait for others, or for a flush that is due anyway. */
const sweep = { everyMs: 500, bytesMin: 2 ** 20, roundsMax: 20 };

/**
 * The state of the layers, and the only way to change it.
 *
 * Invariants:
 * 1. A file and its name are durable before a batch names it. The manifest changes in the same batch as the keys that
 *    go with the change, so every prefix of the batches is consistent.
 * 2. A file is removed only after the batch that dropped it is flushed, and no view has a manifest that names it.
 * 3. While a batch is being written, new views get the earlier manifest and an earlier snapshot.
 */
export class LayerStore {
  readonly env: Env;
  readonly inner: KvEngine;
  readonly files: RunFiles;
  readonly deltas: DeltaCache;
  manifest: Manifest;
  /** Grows with every call of the engine, so that background work can tell whether it is in the way. */
  calls = 0;
  isClosed = false;
  /** An unexpected error of background work. It stops all writes. */
  failure: unknown;
  damageListener: DamageListener | undefined;
  /** Called with each batch that the inner engine has taken, once new views include it. */
  onWritten: ((writes: KvBatch) => void) | undefined;
  readonly #onEdited: (edit: Edit) => void;
  readonly #edits = new Serial();
  readonly #views = new Set<View>();
  readonly #dropped = new Set<RunFile>();
  #frozen: View | undefined;
  #lastId: number;
  #flushedManifest = 0;
  #timer: TimerHandle | undefined;
  #sweeps = 0;

  constructor(
    given: Pick<LayerStore, 'env' | 'inner' | 'files' | 'manifest'> & { lastId: number },
    options: DeltaCacheOptions,
    onEdited: (edit: Edit) => void,
  ) {
    this.env = given.env;
    this.inner = given.inner;
    this.files = given.files;
    this.deltas = new DeltaCache(this, options);
    this.manifest = given.manifest;
    this.#lastId = given.lastId;
    this.#onEdited = onEdited;
    this.files.onDamage = () => this.damageListener?.onFound();
  }

  /** Returns the error that a failed read of a region throws. */
  async readError({ gte }: Span, cause: unknown): Promise<unknown> {
    return isDamagedRun(cause)
      ? ((await this.damageListener?.errorFor(gte, cause)) ?? cause)
      : cause;
  }

  /** Adds a holder to a view, by default the current one. */
  hold(given: View | undefined = this.#frozen): View {
    const view = given ?? {
      snapshot: this.inner.snapshot(),
      batches: this.deltas.batches,
      manifest: this.manifest,
      holders: 0,
    };
    if (view.holders++ === 0) this.#views.add(view);
    return view;
  }

  release(view: View): void {
    if (--view.holders > 0) return;
    this.#views.delete(view);
    view.snapshot.release();
  }

  /** Writes the batch that `fill` collects. Edits run one at a time, in call order. */
  edit(fill: (edit: Edit) => Awaitable<void>): Promise<void> {
    return this.#edits.run(async () => {
      if (this.failure !== undefined) throw this.failure;
      const edit = new Edit(this.inner, this.manifest, () => ++this.#lastId);
      await fill(edit);
      const frozen = (this.#frozen = this.hold());
      try {
        await this.inner.write(edit.writes);
      } catch (error) {
        // A write that has failed may still be recovered after a crash, so its files stay until the next flush.
        for (const file of edit.references.keys())
          if (file.extents === 0) this.#drop(file, this.manifest.number);
        this.#flushedManifest = -1;
        this.deltas.clear();
        throw error;
      } finally {
        this.#frozen = undefined;
        this.release(frozen);
      }
      this.#publish(edit);
    });
  }

  /** Removes a new file, unless a batch has named it. */
  async discard(file: RunFile): Promise<void> {
    if (file.extents === 0 && file.droppedIn === Infinity) await this.files.remove(file);
  }

  async flush(): Promise<void> {
    const { number } = await this.#edits.run(async () => this.manifest);
    await this.inner.flush();
    this.#flushedManifest = Math.max(this.#flushedManifest, number);
    await this.#removeFlushed();
  }

  mustBeOpen(): void {
    if (this.isClosed)
      throw themisError('STORE_FAILED', { message: 'The key-value engine is closed.' });
  }

  /** Set `isClosed` first. */
  async close(): Promise<void> {
    await this.#edits.run(async () => this.#timer?.cancel());
    this.#views.clear();
    if (this.#dropped.size > 0) await this.flush().catch(() => undefined);
    await this.inner.close();
    await this.files.close();
  }

  #publish(edit: Edit): void {
    const { number } = (this.manifest = edit.manifest);
    this.deltas.noteBatch(edit.writes);
    for (const [file, change] of edit.references) {
      assert(file.droppedIn === Infinity, 'invariant 2: a dropped file is never named again');
      file.addedIn = Math.min(file.addedIn, number);
      if ((file.extents += change) === 0) this.#drop(file, number);
    }
    this.onWritten?.(edit.writes);
    this.#onEdited(edit);
  }

  #drop(file: RunFile, manifest: number): void {
    file.droppedIn = manifest;
    this.#dropped.add(file);
    this.#sweepLater();
  }

  #sweepLater(): void {
    if (this.#dropped.size > 0 && !this.isClosed)
      this.#timer ??= this.env.timers.after(
        sweep.everyMs,
        () => void this.#sweep().catch(failShared),
      );
  }

  async #sweep(): Promise<void> {
    try {
      await this.#removeFlushed();
      const bytes = this.#unused().reduce((sum, { summary }) => sum + summary.summaryAt, 0);
      if (bytes >= sweep.bytesMin || (bytes > 0 && ++this.#sweeps % sweep.roundsMax === 0))
        await this.flush();
    } catch (error) {
      // Any other failure has stopped the inner engine, whose callers learn of it.
      if (!hasCode(error, 'DISK_FULL')) return;
    }
    this.#timer = undefined;
    this.#sweepLater();
  }

  #unused(): RunFile[] {
    const held = [...new Set([...this.#views].map(({ manifest }) => manifest.number))];
    return [...this.#dropped].filter(
      ({ addedIn, droppedIn }) => !held.some((number) => addedIn <= number && number < droppedIn),
    );
  }

  async #removeFlushed(): Promise<void> {
    for (const file of this.#unused())
      if (file.droppedIn <= this.#flushedManifest && this.#dropped.delete(file))
        await this.files.remove(file);
  }
}
