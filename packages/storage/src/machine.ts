import { assert, concatBytes, hasCode } from '@themisdb/base';
import type { KvOperation } from '@themisdb/kv';
import type { SchemaChanges } from './catalog/schema-changes.ts';
import { lastChange, type ChangeLog } from './changes/change-log.ts';
import type { StoreContext } from './context.ts';
import type {
  AppliedPlace,
  CommandLog,
  HeldState,
  LogEntry,
  StateEntry,
  StateMachine,
} from './contract/command-log.ts';
import { metaName, rangeOf } from './keys.ts';
import type { Checkpointer } from './log/checkpoint.ts';
import { readPrepared, recover } from './log/recovery.ts';
import { sharedFlush } from './log/shared-flush.ts';
import type { Participant } from './participant/participant.ts';
import { View } from './transaction/views.ts';

const zero = new Uint8Array(1);

/** See the contract `StateMachine`. The store's face to its log. */
export class ShardMachine implements StateMachine {
  readonly #context: StoreContext;
  readonly #schema: SchemaChanges;
  readonly #changes: ChangeLog;
  readonly #checkpointer: Checkpointer;
  readonly #participant: Participant;

  constructor(
    context: StoreContext,
    parts: {
      readonly participant: Participant;
      readonly schema: SchemaChanges;
      readonly changes: ChangeLog;
      readonly checkpointer: Checkpointer;
    },
  ) {
    this.#context = context;
    this.#schema = parts.schema;
    this.#changes = parts.changes;
    this.#checkpointer = parts.checkpointer;
    this.#participant = parts.participant;
  }

  get applied(): AppliedPlace {
    return this.#context.pipeline.applied;
  }

  get membership(): Uint8Array | undefined {
    return this.#context.pipeline.membership;
  }

  attach(log: CommandLog): void {
    this.#context.pipeline.attach(log);
  }

  async lead(): Promise<void> {
    this.#context.pipeline.lead();
    // With several shards the catalogue belongs to all of them: `SpanningStore` sees to it.
    if (this.#context.pipeline.states !== undefined) return;
    await this.#removeUnfinishedIndexes();
  }

  follow(state: { readonly leader: number | undefined; readonly committedIndex: number }): void {
    this.#context.pipeline.follow(state.leader, state.committedIndex);
    this.#participant.lose();
  }

  apply(entries: readonly LogEntry[]): Promise<void> {
    return this.#context.pipeline.apply(entries);
  }

  fail(cause: unknown): void {
    this.#context.pipeline.fail(cause);
  }

  hold(): HeldState {
    const { views, engine, keys, pipeline } = this.#context;
    const view = views.hold();
    // Taken now: the engine may be written to before anybody reads.
    const snapshot = view.snapshot();
    const { applied, membership } = pipeline;
    return {
      applied,
      membership,
      async *entries(after) {
        const whole = rangeOf(keys.prefix());
        const range = after === undefined ? whole : { ...whole, gte: concatBytes(after, zero) };
        for await (const batch of engine.scan(range, { snapshot })) yield batch;
      },
      release: () => views.release(view),
    };
  }

  async install(batches: AsyncIterable<readonly StateEntry[]>): Promise<void> {
    const { engine, keys, views } = this.#context;
    assert(!this.#context.pipeline.isLeading, 'a leader does not take a snapshot');
    views.freeze();
    const { gte, lt } = rangeOf(keys.prefix());
    await engine.write([{ type: 'deleteRange', gte, lt }]);
    for await (const batch of batches)
      await engine.write(batch.map(({ key, value }): KvOperation => ({ type: 'put', key, value })));
    await sharedFlush(engine);
    await this.#reload();
  }

  emptyState(membership: Uint8Array): readonly StateEntry[] {
    return [{ key: this.#context.keys.meta(metaName.membership), value: membership }];
  }

  /** Memory is brought up to an engine that holds another state now. */
  async #reload(): Promise<void> {
    const {
      env,
      engine,
      keys,
      clock,
      counters,
      presence,
      pages,
      recent,
      statistics,
      views,
      pipeline,
      residents,
      prepared,
    } = this.#context;
    const recovered = await recover(engine, keys, env.log);
    const { applied, catalog } = recovered;
    clock.observe(applied.timestamp);
    clock.observe(recovered.horizon);
    await readPrepared(engine, keys, prepared);
    counters.replace(recovered.counters);
    statistics.replace(recovered.statistics);
    presence.clear();
    pages.clear();
    this.#context.editions.clear();
    recent.restart(applied.index);
    this.#schema.setIds(recovered.ids);
    this.#checkpointer.setRetained(recovered.retained);
    // Plans and results are kept by the version of their catalog, so none may come twice.
    const renumbered = catalog.asVersion(views.current.catalog.version + 1);
    const { index, timestamp } = applied;
    this.#context.catalogs.restart(applied.index, renumbered);
    views.replace(new View(engine, { index, timestamp, catalog: renumbered }));
    residents.restart();
    pipeline.restart(applied, recovered.membership);
    this.#changes.noteApplied(await lastChange(engine, keys));
  }

  /** A builder that ended in the middle: nobody was told that the index exists, so it goes. */
  async #removeUnfinishedIndexes(): Promise<void> {
    const { views, env } = this.#context;
    for (const collection of views.current.catalog.all()) {
      for (const index of collection.indexes) {
        if (index.state === 'ready') continue;
        env.log.write('warn', 'removing an index whose build was interrupted', {
          collection: collection.name,
          index: index.name,
        });
        await this.#schema.dropIndex(index).catch((error: unknown) => {
          // It stays unfinished and unused; asking for it again builds it, the next leader removes it.
          if (!hasCode(error, ...passing)) throw error;
        });
      }
    }
  }
}

const passing = [
  'DISK_FULL',
  'NOT_LEADER',
  'UNKNOWN_OUTCOME',
  'SHUTTING_DOWN',
  'STORE_FAILED',
  'INDEX_NOT_FOUND',
  'COLLECTION_NOT_FOUND',
] as const;
