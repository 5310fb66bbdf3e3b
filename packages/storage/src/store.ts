import type { TokenRange } from '@themisdb/sharding';
import type { Catalog, CollectionInfo, IndexInfo, IndexStatistics } from '@themisdb/catalog';
import {
  eraseEvents,
  eraseMovedChanges,
  eraseQuotedKeys,
  eraseQuotedRows,
} from './changes/erase-moved.ts';
import { BodyArena } from './commit/document.ts';
import type { Eraser } from './contract/eraser.ts';
import type { StoreStats } from './contract/store.ts';
import type { Timestamp } from './contract/transaction.ts';
import { msOfTimestamp } from './format/timestamp.ts';
import type { Checkpointer } from './log/checkpoint.ts';
import type { StoreContext } from './log/context.ts';
import { eraseVersions } from './mvcc/erase-versions.ts';
import { ReadView } from './mvcc/read-views.ts';
import type { Participant } from './participant/participant.ts';
import { redactResponses, type Redaction } from './changes/redact-responses.ts';

const viewPollMs = 200;

/** One replica of a shard, as `openMachine` assembles it. A `Coordinator` makes a `Store` of the shards. */
export class ShardStore {
  readonly context: StoreContext;

  readonly #checkpointer: Checkpointer;
  readonly participant: Participant;

  constructor(
    context: StoreContext,
    parts: {
      readonly checkpointer: Checkpointer;
      readonly participant: Participant;
    },
  ) {
    this.context = context;
    this.#checkpointer = parts.checkpointer;
    this.participant = parts.participant;
  }

  catalog(): Catalog {
    return this.context.views.current.catalog;
  }

  get lastCommit(): Timestamp {
    return this.context.views.current.timestamp;
  }

  approximateCount(collection: CollectionInfo): number {
    return this.context.counters.get(collection.id);
  }

  indexStatistics(index: IndexInfo): IndexStatistics {
    const inMemory = this.context.searchIndexes.statistics(index);
    if (inMemory !== undefined) return { entries: inMemory.entities, selectivity: 1, inMemory };
    return this.context.statistics.of(index);
  }

  stats(): StoreStats {
    const { pipeline, views, conflicts } = this.context;
    return {
      commits: pipeline.commits,
      conflicts,
      transactionsOpen: views.openCount,
      appliedIndex: views.current.index,
      flushedIndex: this.#checkpointer.flushedIndex,
    };
  }

  /** Deletes what the change log and the indexes still have of ranges that moved away. For the result, see `eraseMovedChanges`. */
  async eraseMoved(
    ranges: readonly TokenRange[],
    redaction?: Redaction,
  ): Promise<number | undefined> {
    const { context } = this;
    const { isLeading } = context.pipeline;
    const waitMs =
      (await eraseMovedChanges(context, ranges, isLeading)) ??
      (redaction && (await redactResponses(context, redaction, isLeading)));
    if (waitMs !== undefined) return waitMs;
    await context.splits.disowned.pending;
    await context.searchIndexes.expunge();
    return undefined;
  }

  /** Deletes the rows that a namespace's dropped and rewritten collections have left. The result is that of `eraseMoved`. */
  async eraseDropped(namespace: string, redaction: Redaction): Promise<number | undefined> {
    const { context } = this;
    const { isLeading } = context.pipeline;
    const dropped = context.views.current.catalog.dropped.filter(
      ({ info, historyStart }) =>
        info.namespace === namespace && msOfTimestamp(historyStart) <= redaction.untilMs,
    );
    if (!(await this.#checkpointer.droppedRows.erase(dropped))) return 0;
    const ids = dropped.map(({ info }) => info.id);
    return (
      (await eraseEvents(context, ids, isLeading)) ??
      (await redactResponses(context, redaction, isLeading))
    );
  }

  /** Takes the rows of an erasure from the history, the change feed and the stored responses. The result is that of `eraseMoved`. */
  async eraseHistory(eraser: Eraser, redaction: Redaction): Promise<number | undefined> {
    const { context } = this;
    const { isLeading } = context.pipeline;
    const { isMoving } = this.#checkpointer;
    const arena = new BodyArena(context.limits);
    const encode = arena.encode.bind(arena);
    const waits = [
      (await eraseVersions({ context, eraser, encode, isMoving })) ? undefined : 0,
      await eraseQuotedKeys(context, eraser, isLeading),
      await redactResponses(context, redaction, isLeading),
    ].filter((waitMs) => waitMs !== undefined);
    return waits.length === 0 ? undefined : Math.max(...waits);
  }

  /** Continues `eraseHistory` with all that only subscribers and the files still show. */
  async eraseRemnants(eraser: Eraser): Promise<number | undefined> {
    const { context } = this;
    // An abandoned restore can have copied the rows into any namespace.
    const abandoned = context.views.current.catalog.dropped.filter(
      ({ info }) => info.state === 'hidden',
    );
    if (!(await this.#checkpointer.droppedRows.erase(abandoned))) return 0;
    const waitMs = await eraseQuotedRows(context, eraser, context.pipeline.isLeading);
    if (waitMs !== undefined) return waitMs;
    await context.splits.disowned.pending;
    await context.searchIndexes.expunge();
    context.columns.clear();
    return undefined;
  }

  /** See `Store.endPurgeOfDropped`. */
  endPurgeOfDropped(keyrings: readonly string[]): Promise<void> {
    return this.#checkpointer.droppedRows.endPurge(keyrings);
  }

  /** Gives later reads a new engine snapshot, and waits until the earlier ones, which keep deleted data, are released. */
  async renewSnapshots(signal: AbortSignal): Promise<void> {
    const { env, engine, views } = this.context;
    const earlier = views.held();
    views.renew(new ReadView(engine, views.current));
    while (earlier.some((view) => view.isHeld)) await env.timers.sleep(viewPollMs, signal);
  }

  checkpoint(): Promise<void> {
    return this.#checkpointer.run();
  }

  async close(): Promise<void> {
    await this.context.sealer.close();
    await this.context.pipeline.close();
    await this.context.splits.suspend();
    // A running index build fails at its next commit. The next leader resumes it.
    this.context.searchIndexes.stopWaitingForSpace();
    await this.#checkpointer.close();
    this.participant.close();
    await this.context.searchIndexes.close();
    this.context.recentStates.clear();
    this.context.views.close();
    this.context.columns.close();
    this.context.recent.close();
  }
}
