import {
  emptyBytes,
  isThemisError,
  merge,
  utf8Encode,
  type Awaitable,
  type Env,
  type TimerHandle,
} from '@themisdb/base';
import type { CallContext } from '@themisdb/channel';
import type { KvEntry, KvRange } from '@themisdb/kv';
import { errorToBody, themisError } from '@themisdb/protocol';
import {
  pinLost,
  type FragmentOutput,
  type SchemaVersions,
  type Shard,
  type ShardSnapshot,
} from '@themisdb/storage';
import type { ShardService } from '../nodes/shard-calls.ts';
import type { NodeCalls } from './node-calls.ts';
import { RemoteState, type SnapshotLender } from './remote-state.ts';
import {
  batchRequest,
  batchResults,
  chunks,
  methodOf,
  methods,
  splitTraceparent,
  type ArgumentOf,
  type BatchResult,
  type Method,
  type Page,
  type ResultOf,
  type RunArguments,
  type StateHandle,
} from './shard-rpc.ts';
import * as c from './codecs.ts';
import { encodeResult } from './staging-rpc.ts';

/**
 * A snapshot or cursor that is unused for this long is released, because the node that opened it may have
 * crashed.
 */
const idleMsMax = 10 * 60_000;
/** Replaces `idleMsMax` once the connection to the node that opened the snapshot or cursor has broken. */
const orphanMsMax = 30_000;
/**
 * A page of results ends after this many chunks or bytes. A small result fits into one page, which also marks
 * the end of the stream, so it takes only one RPC.
 */
const pageChunksMax = 4;
const pageBytesMax: number = 64 * 1024;

type Cursor = AsyncGenerator<Uint8Array, void>;

/** A shard snapshot or a cursor that is kept open for another node. */
interface Held {
  readonly node: number;
  readonly state: ShardSnapshot;
  readonly cursor?: Cursor;
  /** For a cursor, the ids of the snapshots that it reads. */
  readonly stateIds?: readonly number[];
  /** Set if the snapshot belongs to a transaction on this node, which releases it. See `SnapshotLender`. */
  readonly onReturned?: (() => void) | undefined;
  usedMs: number;
}

type Handlers = {
  readonly [Name in Method]: (
    argument: ArgumentOf<Name>,
    from: { readonly node: number; readonly shard: number },
  ) => Awaitable<ResultOf<Name>>;
};

/** Serves the calls of other nodes to the shards of this node. See `NodeCalls` for the other side. */
export class ShardServer implements ShardService, SnapshotLender {
  /** Is told of each call that can commit a transaction of another node. */
  onCommit: ((node: number, committing: Promise<unknown>) => void) | undefined;
  readonly #shards: ReadonlyMap<number, Shard>;
  readonly #env: Pick<Env, 'clock' | 'timers' | 'tracer'>;
  readonly #calls: NodeCalls;
  /** The snapshots and cursors kept open for other nodes, least recently used first. */
  readonly #held = new Map<number, Held>();
  /** The time at which the connection to each node has last broken. */
  readonly #downMs = new Map<number, number>();
  #lastId: number;
  #expiry: TimerHandle | undefined;

  constructor(
    shards: ReadonlyMap<number, Shard>,
    env: Pick<Env, 'clock' | 'timers' | 'random' | 'tracer'>,
    calls: NodeCalls,
  ) {
    this.#shards = shards;
    this.#calls = calls;
    this.#env = env;
    // Start from a random id, so that ids which other nodes still hold from before a restart are not
    // reused.
    const random24 = (): number => Math.floor(env.random.float() * 2 ** 24);
    this.#lastId = random24() * 2 ** 28 + random24();
  }

  async call(
    shard: number,
    body: Uint8Array,
    { peer }: Pick<CallContext, 'peer'>,
  ): Promise<Uint8Array> {
    const from = { node: peer.nodeId, shard };
    const traced = splitTraceparent(body);
    if (traced !== undefined)
      return await this.#dispatchTraced(traced.traceparent, traced.request, from);
    return await this.#dispatch(methodOf(body), body.subarray(1), from);
  }

  #dispatchTraced(
    traceparent: string,
    request: Uint8Array,
    from: { readonly node: number; readonly shard: number },
  ): Promise<Uint8Array> {
    const method = methodOf(request);
    const serve = (): Promise<Uint8Array> => this.#dispatch(method, request.subarray(1), from);
    // Calls on an open snapshot do not name a shard.
    const attributes = from.shard === 0 ? {} : { 'themisdb.shard': from.shard };
    return (
      this.#env.tracer?.remoteSpan(traceparent, `shard.${method}`, attributes, serve) ?? serve()
    );
  }

  /** Serves a batch of calls. Each chunk holds the results that have become ready since the last one. */
  async *stream(
    _shard: number,
    body: Uint8Array,
    context: CallContext,
  ): AsyncGenerator<Uint8Array> {
    const calls = c.decode(batchRequest, body);
    let ready: BatchResult[] = [];
    let bug: unknown;
    let wake = (): void => {};
    calls.forEach(({ shard, body: request }, position) => {
      const done = (isError: boolean, result: Uint8Array): void => {
        ready.push({ position, isError, body: result });
        wake();
      };
      this.call(shard, request, context).then(
        (result) => done(false, result),
        (error: unknown) => {
          if (!isThemisError(error)) bug ??= error;
          done(
            true,
            isThemisError(error) ? utf8Encode(JSON.stringify(errorToBody(error))) : emptyBytes,
          );
        },
      );
    });
    for (let left = calls.length; left > 0;) {
      if (ready.length === 0) await new Promise<void>((resolve) => (wake = resolve));
      // oxlint-disable-next-line no-restricted-properties
      if (ready.length < left) await this.#env.timers.yield();
      if (bug !== undefined) throw bug;
      let bytes = 0;
      const end = ready.findIndex((result) => (bytes += result.body.length) > pageBytesMax);
      const results = end === -1 ? ready : ready.slice(0, end + 1);
      ready = ready.slice(results.length);
      left -= results.length;
      yield c.encode(batchResults, results);
    }
  }

  lend(state: ShardSnapshot, node: number, onReturned: () => void = () => {}): StateHandle {
    return this.#handleOf(state, node, onReturned);
  }

  reclaim(id: number): void {
    this.#release(id);
  }

  /** Whether a running node has a snapshot or a cursor open here. */
  get isInUse(): boolean {
    return [...this.#held.values()].some(
      ({ node, usedMs }) => usedMs > (this.#downMs.get(node) ?? -Infinity),
    );
  }

  /** Releases the snapshots and cursors of a process that is known to have ended. */
  releaseAllOf(ended: number): void {
    for (const [id, { node }] of this.#held) if (node === ended) this.#release(id);
  }

  peerDown(down: number): void {
    if (![...this.#held.values()].some(({ node }) => node === down)) return;
    const downMs = this.#env.clock.monotonicMs();
    this.#downMs.set(down, downMs);
    this.#env.timers.after(orphanMsMax, () => {
      for (const [id, { node, usedMs }] of this.#held)
        if (node === down && usedMs <= downMs) this.#release(id);
    });
  }

  async #dispatch<Name extends Method>(
    method: Name,
    encoded: Uint8Array,
    from: { readonly node: number; readonly shard: number },
  ): Promise<Uint8Array> {
    const [argument, result] = methods[method];
    return c.encode(result, await this.#handlers[method](c.decode(argument, encoded), from));
  }

  readonly #handlers: Handlers = {
    read: async (request, { node, shard }) => {
      const read = await this.#shard(shard).read(request);
      const { state, values, isValidated = false, isConfirmed = false } = read;
      const prefetched = request.prefetch && (await prefetchEntries(state, request.prefetch));
      return { handle: this.#handleOf(state, node), values, prefetched, isValidated, isConfirmed };
    },
    open: async ({ readTimestamp, absent }, { node, shard }) => {
      const state = await this.#shard(shard).open(readTimestamp, absent);
      // The caller reads the same state from its own follower.
      this.#shard(shard).announceCommit?.(node);
      return this.#handleOf(state, node);
    },
    validate: ({ reads, proof }, { shard }) => this.#shard(shard).validate(reads, proof),
    latest: (proof, { shard }) => this.#shard(shard).latest(proof),
    changed: (after, { shard }) => this.#shard(shard).changed(after),
    commit: (writeSet, { node, shard }) =>
      this.#noteCommit(node, this.#shard(shard).commit(writeSet)).then((timestamp) => {
        // The caller's next write reads its own follower.
        this.#shard(shard).announceCommit?.(node);
        return timestamp;
      }),
    expect: (_, { shard }) => this.#shard(shard).expect(),
    prepare: ({ id, primaryShard, writeSet }, { shard }) =>
      this.#shard(shard).prepare(id, primaryShard, writeSet),
    decide: ({ id, ...decision }, { node, shard }) =>
      this.#noteCommit(node, this.#shard(shard).decide(id, decision)),
    commitPrepared: ({ id, version }, { shard }) => this.#shard(shard).commitPrepared(id, version),
    abort: (id, { shard }) => this.#shard(shard).abort(id),
    outcome: (id, { shard }) => this.#shard(shard).outcome(id),
    forget: (ids, { shard }) => this.#shard(shard).forget(ids),
    stage: async ({ call, argument }, { shard }) =>
      encodeResult(call, await this.#shard(shard).stage(call, argument)),
    lock: (request, { node, shard }) => this.#shard(shard).lock(merge(request, { node })),
    unlock: (holder, { shard }) => this.#shard(shard).unlock(holder),
    keepWrites: (since, { shard }) => this.#shard(shard).keepWrites(since),
    reportWait: (report, { shard }) => this.#shard(shard).reportWait(report),
    takeIds: ({ of, count }, { shard }) => this.#shard(shard).takeIds(of, count),
    useSequence: ({ request, proof }, { shard }) => this.#shard(shard).useSequence(request, proof),
    sample: (request, { shard }) => this.#shard(shard).sample(request),
    watch: (request, { shard }) => this.#shard(shard).watch(request),
    confirm: (state) => this.#use(state).state.confirm(),
    get: (on) => this.#state(on).get(on.keys, false, on.bytesMax),
    edges: (on) => this.#state(on).edges(on.collection, on.request),
    scan: (on) => {
      const { gte, lt, ...options } = on.range;
      return this.#firstPage(
        [on.state],
        encoded(chunks.scan, this.#state(on).scan({ gte, lt }, options)),
      );
    },
    search: (on) =>
      this.#firstPage(
        [on.state],
        encoded(chunks.search, this.#state(on).search(on.index, on.request)),
      ),
    measure: (on) => {
      const { query, among, filters } = on.request;
      const steps = this.#state(on).measure(on.index, query, { among, filter: filters?.[0] });
      return this.#firstPage([on.state], encoded(chunks.measure, progress(steps)));
    },
    run: (request, { node }) =>
      this.#firstPage(
        request.own.map(({ state }) => state),
        encoded(chunks.run, this.#runFragment(request, node)),
      ),
    next: (id) => this.#nextPage(id),
    renew: (ids) => Promise.resolve(this.#renew(new Set(ids))),
    release: (ids) => Promise.resolve(ids.forEach((id) => this.#release(id))),
  };

  #noteCommit<Result>(node: number, committing: Promise<Result>): Promise<Result> {
    this.onCommit?.(node, committing);
    return committing;
  }

  async *#runFragment(
    { own, others, ...request }: RunArguments,
    caller: number,
  ): AsyncGenerator<FragmentOutput, void> {
    const { schema, scanned } = request;
    const states = new Map(own.map(({ shard, state }) => [shard, this.#state({ state, schema })]));
    for (const { shard, node = caller, handle } of others) {
      const copy = this.#shards.get(shard)?.pinCopy?.(handle);
      const pin = { calls: this.#calls, lender: this, node, shard, handle, copy, isReleased: true };
      states.set(shard, new RemoteState(pin, schema));
    }
    try {
      yield* states.get(scanned[0]!.shard)!.run({ ...request, states });
    } finally {
      for (const { shard } of others) states.get(shard)!.release();
    }
  }

  #shard(id: number): Shard {
    const found = this.#shards.get(id);
    if (found !== undefined) return found;
    throw themisError('NOT_LEADER', {
      message: `this node has no replica of shard ${id}`,
      details: { leader: null },
    });
  }

  #state({
    state,
    schema,
  }: {
    readonly state: number;
    readonly schema: SchemaVersions;
  }): ShardSnapshot {
    return this.#use(state).state.withSchema(schema);
  }

  #handleOf(state: ShardSnapshot, node: number, onReturned?: () => void): StateHandle {
    const { index, timestamp, historyStart, owned, isLogPrefix } = state;
    return {
      state: this.#hold({ node, state, onReturned }),
      index,
      timestamp,
      historyStart,
      owned,
      isLogPrefix,
    };
  }

  #firstPage(stateIds: readonly number[], cursor: Cursor): Promise<Page> {
    const { node, state } = this.#use(stateIds[0]!);
    return this.#nextPage(this.#hold({ node, state, cursor, stateIds }));
  }

  async #nextPage(id: number): Promise<Page> {
    const { cursor, stateIds } = this.#use(id);
    const page: Uint8Array[] = [];
    try {
      for (const stateId of stateIds!) this.#use(stateId);
      for (let bytes = 0; page.length < pageChunksMax && bytes < pageBytesMax;) {
        const next = await cursor!.next();
        if (next.done === true) {
          this.#held.delete(id);
          return { cursor: 0, chunks: page };
        }
        page.push(next.value);
        bytes += next.value.length;
        // The calling node may have released the snapshot in the meantime, so check that it still exists.
        this.#use(stateIds![0]!);
      }
      return { cursor: id, chunks: page };
    } catch (error) {
      this.#release(id);
      throw error;
    }
  }

  #hold(held: Omit<Held, 'usedMs'>): number {
    this.#held.set(++this.#lastId, merge(held, { usedMs: this.#env.clock.monotonicMs() }));
    if (this.#expiry === undefined) this.#expire();
    return this.#lastId;
  }

  /** Releases what is idle. This needs a timer, because a purge waits for it even if no other call arrives. */
  #expire(): void {
    const { clock, timers } = this.#env;
    this.#expiry = undefined;
    for (const [id, { usedMs }] of this.#held) {
      const leftMs = usedMs + idleMsMax - clock.monotonicMs();
      if (leftMs > 0) return void (this.#expiry = timers.after(leftMs, () => this.#expire()));
      this.#release(id);
    }
  }

  #renew(states: ReadonlySet<number>): void {
    for (const [id, { stateIds = [id] }] of Array.from(this.#held))
      if (stateIds.some((state) => states.has(state))) this.#use(id);
  }

  #use(id: number): Held {
    const held = this.#held.get(id);
    if (held === undefined) throw pinLost('its node was restarted, or it was idle for too long');
    this.#held.delete(id);
    held.usedMs = this.#env.clock.monotonicMs();
    this.#held.set(id, held);
    return held;
  }

  #release(id: number): void {
    const held = this.#held.get(id);
    this.#held.delete(id);
    if (held?.cursor !== undefined) held.cursor.return().catch(() => undefined);
    else if (held?.onReturned !== undefined) held.onReturned();
    else held?.state.release();
  }
}

async function* encoded<Item>(codec: c.Codec<Item>, items: AsyncIterable<Item>): Cursor {
  for await (const item of items) yield c.encode(codec, item);
}

/** Reports a long measurement as a stream: an empty list each time the work pauses, and then the result. */
async function* progress(
  steps: AsyncGenerator<void, readonly number[], void>,
): AsyncGenerator<readonly number[], void> {
  let step = await steps.next();
  for (; step.done !== true; step = await steps.next()) yield [];
  yield step.value;
}

const prefetchEntriesMax = 64;

/**
 * Returns all entries of a range as one chunk, or undefined if there are too many. Releases the snapshot if
 * reading fails.
 */
async function prefetchEntries(
  state: ShardSnapshot,
  range: KvRange,
): Promise<Uint8Array | undefined> {
  const entries: KvEntry[] = [];
  try {
    for await (const batch of state.scan(range, { limit: prefetchEntriesMax + 1 }))
      entries.push(...batch);
  } catch (error) {
    state.release();
    throw error;
  }
  const bytes = entries.reduce((sum, { key, value }) => sum + key.length + value.length, 0);
  const isFew = entries.length <= prefetchEntriesMax && bytes <= pageBytesMax;
  return isFew ? c.encode(chunks.scan, entries) : undefined;
}
