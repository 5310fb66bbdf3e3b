import { emptyBytes, utf8Encode, type Env } from '@themisdb/base';
import type { CallContext } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';
import { sealValue, type ShardSnapshot, type Shard } from '@themisdb/storage';
import type { ShardService } from '../nodes/shard-calls.ts';
import {
  decodeShardRequest,
  encodeOpened,
  encodeOutcome,
  encodeTimestamp,
  encodeValues,
  type ShardRequest,
} from './shard-codec.ts';
import {
  decodeStreamRequest,
  encodeEdges,
  encodeEntries,
  encodeHits,
  encodeNumbers,
  type StreamRequest,
} from './stream-codec.ts';

/** A state that nobody reads for so long is given up: the node that held it may be gone. */
const idleMsMax = 10 * 60_000;
/** The same after the connection to that node broke. A state keeps the engine from giving up what was deleted since. */
const orphanMsMax = 30_000;

interface Held {
  readonly node: number;
  readonly state: ShardSnapshot;
  usedMs: number;
}

/** Answers what other nodes ask the shards that this one leads. */
export class ShardServer implements ShardService {
  readonly #shards: ReadonlyMap<number, Shard>;
  readonly #clock: Env['clock'];
  readonly #timers: Env['timers'];
  /** States that other nodes hold; the one used longest ago first. */
  readonly #held = new Map<number, Held>();
  #lastState: number;

  constructor(
    shards: ReadonlyMap<number, Shard>,
    { clock, timers, random }: Pick<Env, 'clock' | 'timers' | 'random'>,
  ) {
    this.#shards = shards;
    this.#clock = clock;
    this.#timers = timers;
    // Other nodes may still hold numbers from before a restart, which must not name another state now.
    this.#lastState =
      Math.floor(random.float() * 2 ** 24) * 2 ** 28 + Math.floor(random.float() * 2 ** 24);
  }

  async call(
    shard: number,
    body: Uint8Array,
    { peer }: Pick<CallContext, 'peer'>,
  ): Promise<Uint8Array> {
    const request = decodeShardRequest(body);
    if (request.type === 'get')
      return encodeValues(await this.#use(request.state).get(request.keys));
    if (request.type === 'release') {
      this.#release(request.state);
      return emptyBytes;
    }
    return this.#ask(this.#mustHave(shard), request, peer.nodeId);
  }

  peerDown(down: number): void {
    if (![...this.#held.values()].some(({ node }) => node === down)) return;
    const downMs = this.#clock.monotonicMs();
    this.#timers.after(orphanMsMax, () => {
      for (const [id, { node, usedMs }] of this.#held)
        if (node === down && usedMs <= downMs) this.#release(id);
    });
  }

  async *stream(
    _shard: number,
    body: Uint8Array,
    { signal }: CallContext,
  ): AsyncGenerator<Uint8Array> {
    const request = decodeStreamRequest(body);
    for await (const chunk of this.#read(request)) {
      signal.throwIfAborted();
      yield chunk;
      this.#use(request.state);
    }
  }

  async *#read(request: StreamRequest): AsyncGenerator<Uint8Array> {
    const state = this.#use(request.state);
    switch (request.type) {
      case 'scan': {
        const { gte, lt, reverse, limit, batchEntries } = request;
        const options = { reverse, limit: limit === 0 ? undefined : limit, batchEntries };
        for await (const entries of state.scan({ gte, lt }, options)) yield encodeEntries(entries);
        return;
      }
      case 'search':
        for await (const hits of state.search(request.index, request.request))
          yield encodeHits(hits);
        return;
      case 'measure': {
        const steps = state.measure(request.index, request.query);
        let step = await steps.next();
        for (; step.done !== true; step = await steps.next()) yield encodeNumbers([]);
        yield encodeNumbers(step.value);
        return;
      }
      case 'edges':
        yield encodeEdges(await state.edges(request.collection, request.request));
        return;
      case 'run':
        for await (const value of state.run(request.fragment)) yield sealValue(value);
    }
  }

  async #ask(
    shard: Shard,
    request: Exclude<ShardRequest, { type: 'get' | 'release' }>,
    node: number,
  ): Promise<Uint8Array> {
    switch (request.type) {
      case 'latest':
        return encodeTimestamp(await shard.latest());
      case 'open':
        return this.#opened(await shard.open(request.readTimestamp), node);
      case 'open-now': {
        const { readTimestamp } = request;
        const state = await shard.openNow(readTimestamp === 0n ? undefined : readTimestamp);
        return state === undefined ? emptyBytes : this.#opened(state, node);
      }
      case 'changed':
        return encodeTimestamp(await shard.changed(request.readTimestamp));
      case 'commit':
        return encodeTimestamp(await shard.commit(request.writeSet));
      case 'expect':
        return utf8Encode(await shard.expect());
      case 'prepare':
        return encodeTimestamp(
          await shard.prepare(request.id, request.primaryShard, request.writeSet),
        );
      case 'decide':
        return encodeTimestamp(await shard.decide(request.id, request.writeSet, request.decision));
      case 'commitPrepared':
        return Uint8Array.of((await shard.commitPrepared(request.id, request.version)) ? 1 : 0);
      case 'abort':
        await shard.abort(request.id);
        return emptyBytes;
      case 'outcome':
        return encodeOutcome(await shard.outcome(request.id));
      case 'forget':
        await shard.forget(request.ids);
        return emptyBytes;
    }
  }

  #mustHave(shard: number): Shard {
    const found = this.#shards.get(shard);
    if (found !== undefined) return found;
    throw themisError('NOT_LEADER', {
      message: `this node has no replica of shard ${shard}`,
      details: { leader: null },
    });
  }

  #opened(state: ShardSnapshot, node: number): Uint8Array {
    const { index, timestamp, catalog, owned } = state;
    return encodeOpened({ state: this.#hold(state, node), index, timestamp, catalog, owned });
  }

  #hold(state: ShardSnapshot, node: number): number {
    const nowMs = this.#clock.monotonicMs();
    for (const [id, { usedMs }] of this.#held) {
      if (usedMs > nowMs - idleMsMax) break;
      this.#release(id);
    }
    const id = ++this.#lastState;
    this.#held.set(id, { node, state, usedMs: nowMs });
    return id;
  }

  #use(id: number): ShardSnapshot {
    const held = this.#held.get(id);
    if (held === undefined)
      throw themisError('NOT_LEADER', {
        message:
          'the state that was being read is gone: its node was restarted, or it was not used for long',
        details: { leader: null },
      });
    this.#held.delete(id);
    held.usedMs = this.#clock.monotonicMs();
    this.#held.set(id, held);
    return held.state;
  }

  #release(id: number): void {
    this.#held.get(id)?.state.release();
    this.#held.delete(id);
  }
}
