import { type Awaitable, prefetch, TimeSlice } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { packEntries, prepareFiles, type PackedRun } from '@themisdb/kv';
import { lastChange, type ChangeLog } from './changes/change-log.ts';
import type {
  AppliedPosition,
  CommandLog,
  HeldState,
  LogEntry,
  StateMachine,
} from './contract/command-log.ts';
import { metaName, rangeOf, space } from './format/keys.ts';
import { formatVersion } from './format/versions.ts';
import type { Checkpointer } from './log/checkpoint.ts';
import type { StoreContext } from './log/context.ts';
import { holdState } from './log/held-state.ts';
import { readPrepared, recover } from './log/recovery.ts';
import { migrateShard } from './log/shard-migration.ts';
import { sharedFlush } from './log/shared-flush.ts';
import { ReadView } from './mvcc/read-views.ts';
import type { Participant } from './participant/participant.ts';
import { keepsFile, writesOfRun } from './format/regions.ts';
import { ShardRepair } from './log/range-repair.ts';

/** Implements `StateMachine`, the interface through which the log drives a shard. */
export class ShardMachine implements StateMachine {
  readonly repair: ShardRepair;
  readonly #context: StoreContext;
  readonly #changes: ChangeLog;
  readonly #checkpointer: Checkpointer;

  readonly #participant: Participant;
  /** The format in which the shard was opened or installed. */
  #format: number;

  constructor(
    context: StoreContext,
    parts: {
      readonly participant: Participant;
      readonly changes: ChangeLog;
      readonly checkpointer: Checkpointer;
      readonly format: number;
    },
  ) {
    this.#context = context;
    this.repair = new ShardRepair(context, parts.checkpointer);
    this.#changes = parts.changes;
    this.#checkpointer = parts.checkpointer;

    this.#participant = parts.participant;
    this.#format = parts.format;
  }

  get applied(): AppliedPosition {
    return this.#context.pipeline.applied;
  }

  get membership(): Uint8Array | undefined {
    return this.#context.pipeline.membership;
  }

  get isWaitingForEngine(): boolean {
    return this.#context.pipeline.isWaitingForEngine;
  }

  attach(log: CommandLog): void {
    this.#context.pipeline.attach(log);
  }

  async lead(term: number): Promise<void> {
    this.#participant.handover.adopt(term);
    this.#context.pipeline.lead();
    this.#context.staging.sweepSoon();
    if (this.#format < formatVersion)
      migrateShard(this.#context).catch((error: unknown) => this.fail(error));
  }

  follow(state: { readonly leader: number | undefined; readonly committedIndex: number }): void {
    this.#context.pipeline.follow(state.leader, state.committedIndex);
    this.#participant.stepDown();
  }

  apply(entries: readonly LogEntry[]): Awaitable<void> {
    return this.#context.pipeline.apply(entries);
  }

  get canHandOver(): boolean {
    return this.#participant.handover.isLossless;
  }

  handOver(): Promise<void> {
    return this.#participant.handover.begin();
  }

  resume(): Promise<void> {
    return this.#participant.handover.resume();
  }

  fail(cause: unknown): void {
    this.#context.pipeline.fail(cause);
  }

  approximateBytes(): Promise<number> {
    const { engine, keys } = this.#context;
    return engine.approximateSize(rangeOf(keys.prefix()));
  }

  hold(): HeldState {
    return holdState(this.#context);
  }

  async install(runs: AsyncIterable<PackedRun>): Promise<void> {
    const { engine, keys, views, searchIndexes } = this.#context;
    assert(!this.#context.pipeline.isLeading, 'a leader does not take a snapshot');
    await this.#context.splits.suspend();
    views.freeze();
    const { gte, lt } = rangeOf(keys.prefix());
    await this.#checkpointer.suspendDuring(async () => {
      await engine.write([{ type: 'deleteRange', gte, lt }, ...searchIndexes.beforeInstall()]);
      for await (const run of TimeSlice.background(this.#context.env).each(prefetch(runs))) {
        const writes = writesOfRun(run, this.#context.limits);
        await prepareFiles(engine, writes);
        await engine.write(writes);
      }
      await sharedFlush(engine);
      await this.#reload();
    });
  }

  keepsFile(run: PackedRun): boolean {
    return keepsFile(run, this.#context.limits);
  }

  emptyState(membership: Uint8Array): PackedRun {
    const { keys } = this.#context;
    return packEntries(
      [{ key: keys.meta(metaName.membership), value: membership }],
      keys.whole(space.meta),
    );
  }

  /** Rebuilds all in-memory state after a Raft snapshot was installed. */
  async #reload(): Promise<void> {
    const {
      engine,
      keys,
      clock,
      counters,
      keyFilters,
      columns,
      recent,
      statistics,
      views,
      pipeline,
      searchIndexes,
      prepared,
    } = this.#context;
    const recovered = await recover(engine, keys);
    const { applied, catalog } = recovered;
    this.#format = recovered.format;
    clock.observe(applied.timestamp);
    clock.observe(recovered.readLimit);
    await readPrepared(engine, keys, prepared);
    counters.replace(recovered.counters);
    statistics.replace(recovered.statistics);
    keyFilters.clear();
    keyFilters.restartPeriods(applied.timestamp);
    columns.clear();
    this.#context.collectionVersions.clear();
    recent.restart(applied.index);
    this.#context.recentStates.clear();
    this.#context.ids.set(recovered.ids);
    this.#context.retained.current = recovered.retained;
    // Plans and results are cached by catalog version, so a version must never be reused.
    const renumbered = catalog.asVersion(views.current.catalog.version + 1);
    const { index, timestamp } = applied;
    this.#context.catalogs.restart(applied.index, renumbered);
    views.replace(new ReadView(engine, { index, timestamp, catalog: renumbered }));
    searchIndexes.restart();
    this.#context.splits.resume(recovered.hasDisowned);
    pipeline.restart(applied, recovered.membership);
    this.#changes.noteApplied(await lastChange(engine, keys, timestamp));
  }
}
