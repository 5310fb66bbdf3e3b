import { equalBytes, hasCode, type Awaitable, type Value } from '@themisdb/base';
import type { KvEntry, KvRange, ScanOptions } from '@themisdb/kv';
import {
  asksCollectionVersion,
  pinLost,
  type EdgeLists,
  type EdgeRequest,
  type FragmentOutput,
  type FragmentRequest,
  type OwnedRanges,
  type ReadRequest,
  type RecordHit,
  type SchemaVersions,
  type MeasureScope,
  type SearchRequest,
  type ShardSnapshot,
  type Timestamp,
} from '@themisdb/storage';
import type { NodeCalls } from './node-calls.ts';
import {
  chunks,
  type ArgumentOf,
  type Method,
  type Page,
  type ResultOf,
  type RunArguments,
  type StateHandle,
} from './shard-rpc.ts';
import * as c from './codecs.ts';

type StreamMethod = keyof typeof chunks;

/** Lets another node read a snapshot of this node while that node runs a fragment with joins. */
export interface SnapshotLender {
  lend(state: ShardSnapshot, node: number): StateHandle;
  /** Ends the loan of the snapshot with this id. The snapshot stays open. */
  reclaim(id: number): void;
}

/** Identifies a shard snapshot that another node keeps open (pinned) for this one. */
export interface RemotePin {
  readonly calls: NodeCalls;
  readonly lender: SnapshotLender;
  readonly node: number;
  readonly shard: number;
  readonly handle: StateHandle;
  /**
   * All entries of one key range, if they were fetched together with the snapshot. See
   * `ReadRequest.prefetch`.
   */
  readonly prefetched?: (ReadRequest['prefetch'] & { readonly chunk: Uint8Array }) | undefined;
  /** The same state in this node's replica. See `Shard.pinCopy`. */
  readonly copy?: ShardSnapshot | undefined;
  /** True once this node may no longer release the snapshot. A borrowed snapshot starts that way. */
  isReleased?: boolean;
}

/**
 * Reads a shard snapshot that another node keeps open for this one. See `ShardSnapshot`.
 *
 * If this node's replica has the same state, it serves keys, ranges and edges without an RPC. Fragments and
 * searches always run on the other node, so that the nodes share their work.
 */
export class RemoteState implements ShardSnapshot {
  readonly index: number;
  readonly timestamp: Timestamp;
  readonly historyStart: Timestamp;
  readonly owned: OwnedRanges;
  readonly isLogPrefix: boolean;
  readonly #pin: RemotePin;
  readonly #copy: ShardSnapshot | undefined;
  readonly #on: { readonly state: number; readonly schema: SchemaVersions };

  constructor(pin: RemotePin, schema: SchemaVersions = new Map()) {
    const { handle } = pin;
    this.index = handle.index;
    this.timestamp = handle.timestamp;
    this.historyStart = handle.historyStart;
    this.owned = handle.owned;
    this.isLogPrefix = handle.isLogPrefix;
    this.#pin = pin;
    this.#copy = pin.copy?.withSchema(schema);
    this.#on = { state: handle.state, schema };
  }

  get node(): number {
    return this.#pin.node;
  }

  withSchema(schema: SchemaVersions): ShardSnapshot {
    return new RemoteState(this.#pin, schema);
  }

  get(
    keys: readonly Uint8Array[],
    areExpected?: boolean,
    bytesMax?: number,
  ): Awaitable<(Uint8Array | undefined)[]> {
    // Only the leader tracks the versions of collections.
    if (this.#copy !== undefined && !asksCollectionVersion(keys))
      return this.#copy.get(keys, areExpected, bytesMax);
    return this.#call('get', { ...this.#on, keys, bytesMax }) as Promise<
      (Uint8Array | undefined)[]
    >;
  }

  edges(collection: number, request: EdgeRequest): Promise<EdgeLists> {
    if (this.#copy !== undefined) return this.#copy.edges(collection, request);
    if (request.filter !== undefined) return Promise.resolve([]);
    return this.#call('edges', { ...this.#on, collection, request });
  }

  scan(range: KvRange, options: Omit<ScanOptions, 'snapshot'>): AsyncGenerator<KvEntry[], void> {
    return this.#copy?.scan(range, options) ?? this.#scanRemotely(range, options);
  }

  async *#scanRemotely(
    range: KvRange,
    options: Omit<ScanOptions, 'snapshot'>,
  ): AsyncGenerator<KvEntry[]> {
    const { prefetched } = this.#pin;
    const { gte, lt } = range;
    if (
      prefetched &&
      gte &&
      lt &&
      equalBytes(gte, prefetched.gte) &&
      equalBytes(lt, prefetched.lt)
    ) {
      const all = c.decode(chunks.scan, prefetched.chunk);
      const entries = (options.reverse === true ? all.toReversed() : all).slice(0, options.limit);
      if (entries.length > 0) yield entries;
      return;
    }
    for await (const chunk of this.#stream('scan', {
      ...this.#on,
      range: { ...options, ...range },
    }))
      yield c.decode(chunks.scan, chunk) as KvEntry[];
  }

  async *search(index: number, request: SearchRequest): AsyncGenerator<readonly RecordHit[], void> {
    for await (const chunk of this.#stream('search', { ...this.#on, index, request }))
      yield c.decode(chunks.search, chunk);
  }

  async *measure(
    index: number,
    query: Value,
    scope?: MeasureScope,
  ): AsyncGenerator<void, readonly number[], void> {
    const filters = scope?.filter && [{ ...scope.filter, isSelective: true }];
    const request = { query, among: scope?.among, filters };
    for await (const chunk of this.#stream('measure', { ...this.#on, index, request })) {
      const numbers = c.decode(chunks.measure, chunk);
      if (numbers.length > 0) return numbers;
      yield;
    }
    return [];
  }

  async *run({ states, ...request }: FragmentRequest): AsyncGenerator<FragmentOutput, void> {
    const { lender } = this.#pin;
    const own: RunArguments['own'][number][] = [];
    const others: RunArguments['others'][number][] = [];
    for (const [shard, state] of states) {
      const { node } = state;
      const handle =
        state instanceof RemoteState ? state.#pin.handle : lender.lend(state, this.node);
      if (node === this.node) own.push({ shard, state: handle.state });
      else others.push({ shard, node, handle });
    }
    try {
      for await (const chunk of this.#stream('run', { ...request, own, others }))
        yield c.decode(chunks.run, chunk);
    } finally {
      for (const { node, handle } of others) if (node === undefined) lender.reclaim(handle.state);
    }
  }

  async ping(): Promise<void> {
    await this.#call('get', { state: this.#on.state, schema: new Map(), keys: [] });
  }

  confirm(): Promise<void> {
    return this.#call('confirm', this.#on.state);
  }

  release(): void {
    const pin = this.#pin;
    if (pin.isReleased !== true) pin.calls.release(pin.node, pin.handle.state);
    pin.isReleased = true;
    pin.copy?.release();
  }

  /** Fetches one page ahead, so that the other node works while the caller processes a page. */
  async *#stream<Name extends StreamMethod>(
    method: Name,
    argument: ArgumentOf<Name>,
  ): AsyncGenerator<Uint8Array, void> {
    let page: Page = await this.#call(method, argument);
    try {
      while (page.cursor !== 0) {
        const next = this.#call('next', page.cursor);
        next.catch(() => undefined);
        yield* page.chunks;
        page = await next;
      }
      yield* page.chunks;
    } finally {
      if (page.cursor !== 0) this.#pin.calls.release(this.#pin.node, page.cursor);
    }
  }

  async #call<Name extends Method>(
    method: Name,
    argument: ArgumentOf<Name>,
  ): Promise<ResultOf<Name>> {
    try {
      return await this.#pin.calls.call(this.#pin, method, argument);
    } catch (error) {
      // A node that is starting again responds with NOT_LEADER.
      if (!hasCode(error, 'CONNECTION_FAILED', 'REQUEST_TIMEOUT', 'SHUTTING_DOWN', 'NOT_LEADER'))
        throw error;
      throw pinLost(`node ${this.#pin.node} cannot be reached (${error.message})`, error);
    }
  }
}
