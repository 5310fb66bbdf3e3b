import { concatBytes, orElse, type Awaitable, type Env, type Value } from '@themisdb/base';
import type { KvEntry, KvRange, ScanOptions } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import {
  isPinLost,
  type EdgeLists,
  type EdgeRequest,
  type FragmentOutput,
  type FragmentRequest,
  type OwnedRanges,
  type RecordHit,
  type SchemaVersions,
  type MeasureScope,
  type SearchRequest,
  type ShardSnapshot,
  type Timestamp,
  type CatalogView,
} from '@themisdb/storage';
import type { KeyRange } from '@themisdb/storage/indexes';
import { PastStates, type LostState, type PastStatesDeps } from './past-states.ts';
import type { SnapshotProvider } from './snapshot-provider.ts';

export interface ResumptionDeps extends PastStatesDeps {
  readonly env: Pick<Env, 'clock' | 'timers'>;
  readonly snapshots: SnapshotProvider;
}

/** A stopping node waits for a younger statement, and after a crash it is cheaper to repeat. */
const resumedAfterMs = 5000;
/** A read fails after it has lost this many states without any progress. */
const lossesMax = 5;

/** Provides the `PastStates` from which one transaction continues. */
export class Resumption {
  readonly #deps: ResumptionDeps;
  readonly #catalog: () => CatalogView;
  readonly #wantedFromMs: number;
  readonly #current = new Map<Timestamp, Promise<PastStates>>();
  /** Includes those that were replaced, because a scan may still be reading their other shards. */
  readonly #opened: PastStates[] = [];
  #isReleased = false;

  /** @param startedMs The monotonic time of the snapshot, or -Infinity if only the client could repeat its reads. */
  constructor(
    deps: ResumptionDeps,
    catalog: () => CatalogView,
    startedMs: number = deps.env.clock.monotonicMs(),
  ) {
    this.#deps = deps;
    this.#catalog = catalog;
    this.#wantedFromMs = startedMs + resumedAfterMs;
  }

  get isWanted(): boolean {
    return !this.#isReleased && this.#deps.env.clock.monotonicMs() >= this.#wantedFromMs;
  }

  /** @param lost An earlier result that can no longer be read. */
  at(timestamp: Timestamp, lost: Promise<PastStates> | undefined): Promise<PastStates> {
    if (this.#current.get(timestamp) === lost) this.#current.set(timestamp, this.#open(timestamp));
    return this.#current.get(timestamp)!;
  }

  release(): void {
    this.#isReleased = true;
    for (const { newer } of this.#opened.splice(0)) newer.release();
  }

  async #open(timestamp: Timestamp): Promise<PastStates> {
    const newer = await this.#deps.snapshots.take({ atLeast: timestamp });
    if (this.#isReleased) {
      newer.release();
      throw themisError('TRANSACTION_ENDED', { message: 'the transaction has ended' });
    }
    const past = new PastStates(this.#deps, newer, timestamp, this.#catalog());
    this.#opened.push(past);
    return past;
  }
}

interface Origin {
  readonly resumption: Resumption;
  readonly shard: number;
  /** The state has exactly the versions up to this timestamp. */
  readonly readTimestamp: Timestamp;
}

/** A state that another node has pinned. If that node loses it, reads continue from `PastStates`. */
export class ResumableState implements ShardSnapshot, LostState {
  readonly index: number;
  readonly timestamp: Timestamp;
  readonly historyStart: Timestamp;
  readonly owned: OwnedRanges;
  readonly isLogPrefix: boolean;
  readonly node: number | undefined;
  readonly shard: number;
  readonly schema: SchemaVersions;
  readonly #pinned: ShardSnapshot;
  readonly #origin: Origin;
  /** Set once the pinned state is known to be lost. */
  #past: Promise<PastStates> | undefined;

  constructor(state: ShardSnapshot, schema: SchemaVersions, origin: Origin) {
    this.index = state.index;
    this.timestamp = state.timestamp;
    this.historyStart = state.historyStart;
    this.owned = state.owned;
    this.isLogPrefix = state.isLogPrefix;
    this.node = state.node;
    this.shard = origin.shard;
    this.schema = schema;
    this.#pinned = ResumableState.unwrap(state).withSchema(schema);
    this.#origin = origin;
  }

  /** Returns the pinned state itself, which a query fragment needs. */
  static unwrap(state: ShardSnapshot): ShardSnapshot {
    return state instanceof ResumableState ? state.#pinned : state;
  }

  /** Asks the node, for a read that could not be resumed halfway. */
  async isLost(): Promise<boolean> {
    if (this.#past === undefined && this.#origin.resumption.isWanted)
      await this.#pinned.ping?.().catch((error: unknown) => this.#resume(error, undefined, 0));
    return this.#past !== undefined;
  }

  withSchema(schema: SchemaVersions): ShardSnapshot {
    return new ResumableState(this.#pinned, schema, this.#origin);
  }

  get(
    keys: readonly Uint8Array[],
    areExpected?: boolean,
    bytesMax?: number,
  ): Awaitable<(Uint8Array | undefined)[]> {
    return this.#read(
      () => this.#pinned.get(keys, areExpected, bytesMax),
      (past) => past.get(this, keys, bytesMax),
    );
  }

  async *scan(
    whole: KvRange,
    options: Omit<ScanOptions, 'snapshot'>,
  ): AsyncGenerator<KvEntry[], void> {
    let range = whole as KeyRange;
    let left = options.limit ?? Infinity;
    for (let losses = 0; left > 0; losses++) {
      const past = this.#past;
      try {
        const batches =
          past === undefined
            ? this.#pinned.scan(range, options)
            : (await past).scan(this, range, options);
        for await (const batch of batches) {
          if (batch.length === 0) continue;
          const entries = batch.length > left ? batch.slice(0, left) : batch;
          range = restOf(range, entries.at(-1)!.key, options.reverse === true);
          left -= entries.length;
          losses = 0;
          yield entries;
          if (left === 0) break;
        }
        return;
      } catch (error) {
        this.#resume(error, past, losses);
      }
    }
  }

  async *search(index: number, request: SearchRequest): AsyncGenerator<readonly RecordHit[], void> {
    yield* (await this.#withIndex(index)).search(index, request);
  }

  async *measure(
    index: number,
    query: Value,
    scope?: MeasureScope,
  ): AsyncGenerator<void, readonly number[], void> {
    return yield* (await this.#withIndex(index)).measure(index, query, scope);
  }

  /** Without the lists, the caller scans the index of the edges. */
  async edges(collection: number, request: EdgeRequest): Promise<EdgeLists> {
    return await this.#read(
      () => this.#pinned.edges(collection, request),
      () => [],
    );
  }

  run(request: FragmentRequest): AsyncGenerator<FragmentOutput, void> {
    return this.#pinned.run(request);
  }

  confirm(): Awaitable<void> {
    return this.#pinned.confirm();
  }

  release(): void {
    this.#pinned.release();
  }

  async #withIndex(index: number): Promise<ShardSnapshot> {
    await this.isLost();
    return await this.#read(
      () => this.#pinned,
      async (past) => {
        const state = await past.withSameIndex(this, index);
        await state.ping?.();
        return state;
      },
    );
  }

  #read<Result>(
    fromPinned: () => Awaitable<Result>,
    fromPast: (past: PastStates) => Awaitable<Result>,
    losses = 0,
  ): Awaitable<Result> {
    const past = this.#past;
    return orElse(past === undefined ? fromPinned : () => past.then(fromPast), (error) => {
      this.#resume(error, past, losses);
      return this.#read(fromPinned, fromPast, losses + 1);
    });
  }

  /** Replaces the source that has failed, or throws its error again. */
  #resume(error: unknown, failed: Promise<PastStates> | undefined, losses: number): void {
    const { resumption, readTimestamp } = this.#origin;
    if (!isPinLost(error) || !resumption.isWanted || losses >= lossesMax) throw error;
    this.#past = resumption.at(readTimestamp, failed);
    // The next read reports a failure.
    this.#past.catch(() => undefined);
  }
}

/** Returns the part of a range that a scan has yet to read after a key. */
function restOf({ gte, lt }: KeyRange, key: Uint8Array, reverse: boolean): KeyRange {
  return reverse ? { gte, lt: key } : { gte: concatBytes(key, Uint8Array.of(0)), lt };
}
