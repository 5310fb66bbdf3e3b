import { hasCode, type TimerHandle } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { KvOperation } from '@themisdb/kv';
import type { CatalogView } from '../catalog/catalog.ts';
import { ExpiredIdempotencyRecords } from '../changes/expired-idempotency-records.ts';
import { metaName } from '../format/keys.ts';
import { GarbageCollector } from '../mvcc/garbage-collector.ts';
import { ExpiredPoints } from '../series/expired-points.ts';
import type { StoreContext } from './context.ts';
import { sharedFlush } from './shared-flush.ts';
import { DroppedRows } from '../mvcc/dropped-rows.ts';
import { unlessUnreadable } from '../contract/errors.ts';

export interface CheckpointOptions {
  /** A checkpoint is due after this many bytes were logged. */
  readonly everyBytes: number;
  /** A checkpoint is also due this long after the first command since the previous one. */
  readonly everyMs: number;
}

/**
 * Runs checkpoints: collects expired data, flushes the engine, and truncates the log up to the flushed
 * index.
 */
export class Checkpointer {
  readonly droppedRows: DroppedRows;
  /** Whether a range move is prepared. */
  readonly isMoving: () => boolean;
  readonly #context: StoreContext;
  readonly #options: CheckpointOptions;
  readonly #garbage: GarbageCollector;

  readonly #idempotency: ExpiredIdempotencyRecords;
  readonly #collectors: readonly { run(): Promise<void> }[];
  #inFlight: Promise<void> | undefined;
  #timer: TimerHandle | undefined;
  #bytesAtLast = 0;
  /** The lost files that have caused a checkpoint under each catalog. */
  readonly #notedFiles = new WeakMap<CatalogView, Set<string>>();
  #isClosed = false;
  /** Identifies the shard's current state. It is undefined while a snapshot replaces that state. */
  #generation: symbol | undefined = Symbol();
  flushedIndex: number;

  constructor(context: StoreContext, options: CheckpointOptions) {
    this.#context = context;
    this.#options = options;
    const { prepared, views } = context;
    this.#garbage = new GarbageCollector(context, () =>
      prepared.closedVersion(views.current.timestamp),
    );
    const isMoving = (): boolean => prepared.all.some(({ changesMetadata }) => changesMetadata);
    this.isMoving = isMoving;
    this.#idempotency = new ExpiredIdempotencyRecords(context, isMoving);
    this.droppedRows = new DroppedRows(context, isMoving);
    this.#collectors = [
      this.#garbage,
      this.droppedRows,
      this.#idempotency,
      new ExpiredPoints(context),
      { run: () => context.staging.sweep() },
    ];
    this.flushedIndex = 0;
  }

  /** Starts a background checkpoint if enough bytes were logged, and otherwise schedules one. */
  runWhenDue(): void {
    if (this.#inFlight !== undefined || this.#isClosed) return;
    const { pipeline, env } = this.#context;
    if (pipeline.bytesLogged - this.#bytesAtLast >= this.#options.everyBytes) this.#start();
    else this.#timer ??= env.timers.after(this.#options.everyMs, () => this.#start());
  }

  /** Lost data must expire even if nothing more is written. After a drop it goes at once, because it blocks snapshots. */
  noteLostFile(path: string): void {
    const { pipeline, views } = this.#context;
    if (!pipeline.isLeading || this.#inFlight !== undefined) return;
    const { catalog } = views.current;
    const noted = this.#notedFiles.get(catalog) ?? new Set();
    if (noted.has(path) || catalog.dropped.length === 0) return this.runWhenDue();
    this.#notedFiles.set(catalog, noted.add(path));
    this.#start();
  }

  run(): Promise<void> {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#inFlight ??= this.#run().finally(() => (this.#inFlight = undefined));
    return this.#inFlight;
  }

  /**
   * Runs `install`, which replaces the shard's state and flushes the engine. A checkpoint that overlaps it
   * has no effect, because its index refers to the old state. The new index can even be lower: a replica
   * that its group has removed installs an empty state.
   */
  async suspendDuring(install: () => Promise<void>): Promise<void> {
    this.#generation = undefined;
    await install();
    this.#generation = Symbol();
    this.flushedIndex = this.#context.pipeline.applied.index;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#inFlight?.catch(() => undefined);
  }

  #start(): void {
    const { pipeline, env } = this.#context;
    if (this.#isClosed || pipeline.failure !== undefined) return;
    this.run().catch((error: unknown) => {
      if (hasCode(error, 'DISK_FULL')) env.log.write('warn', 'no space left for a checkpoint');
      else if (!hasCode(error, 'SHUTTING_DOWN', 'NOT_LEADER', 'UNKNOWN_OUTCOME'))
        pipeline.fail(error);
    });
  }

  async #run(): Promise<void> {
    const { engine, pipeline } = this.#context;
    pipeline.mustBeAlive();
    this.#bytesAtLast = pipeline.bytesLogged;
    const generation = this.#generation;
    const isOvertaken = (): boolean => generation === undefined || generation !== this.#generation;
    // Garbage collection uses log commands, which only the leader can propose.
    if (pipeline.isLeading) await this.#collect();
    if (isOvertaken()) return;
    await this.#saveStatistics();
    if (isOvertaken()) return;
    const { index } = pipeline.applied;
    assert(index >= this.flushedIndex, 'the flushed index never decreases');
    await sharedFlush(engine);
    if (isOvertaken()) return;
    await pipeline.release(index);
    if (isOvertaken()) return;
    this.flushedIndex = index;
    // Old versions and idempotency records must expire even if nothing more is written.
    if (
      pipeline.isLeading &&
      (this.#idempotency.hasTimedRecords ||
        this.#context.views.current.catalog.dropped.length > 0 ||
        (await this.#garbage.hasHistory().catch(unlessUnreadable)) !== false) &&
      !this.#isClosed
    )
      this.#timer ??= this.#context.env.timers.after(this.#options.everyMs, () => this.#start());
  }

  /**
   * Runs garbage collection. If that is rejected, the checkpoint continues, because it must still free
   * space in the log.
   */
  async #collect(): Promise<void> {
    const { pipeline } = this.#context;
    try {
      for (const collector of this.#collectors) await collector.run().catch(unlessUnreadable);
    } catch (error) {
      if (!hasCode(error, 'DISK_FULL', 'NOT_LEADER', 'UNKNOWN_OUTCOME')) throw error;
      pipeline.mustBeAlive();
    }
  }

  async #saveStatistics(): Promise<void> {
    const { statistics, keys, engine } = this.#context;
    const operations = statistics.ids().map((id): KvOperation => {
      const key = keys.meta(metaName.statistics, id);
      return { type: 'put', key, value: statistics.save(id) };
    });
    if (operations.length > 0) await engine.write(operations);
  }
}
