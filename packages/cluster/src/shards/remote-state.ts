import { emptyBytes, hasCode, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  openValue,
  type EdgeLists,
  type EdgeRequest,
  type ShardSnapshot,
  type RecordHit,
  type SearchRequest,
  type Timestamp,
} from '@themisdb/storage';
import type { ShardCalls } from '../nodes/shard-calls.ts';
import { decodeValues, encodeShardRequest, type OpenedBody } from './shard-codec.ts';
import {
  decodeEdges,
  decodeEntries,
  decodeHits,
  decodeNumbers,
  encodeStreamRequest,
  type StreamRequest,
} from './stream-codec.ts';

type Entries = ReturnType<typeof decodeEntries>;
type ScanArguments = Parameters<ShardSnapshot['scan']>;

/** The state of a shard at a moment, held by another node. */
export class RemoteState implements ShardSnapshot {
  readonly #nodes: ShardCalls;
  readonly #place: { readonly node: number; readonly shard: number };
  readonly #opened: OpenedBody;

  constructor(
    nodes: ShardCalls,
    place: { readonly node: number; readonly shard: number },
    opened: OpenedBody,
  ) {
    this.#nodes = nodes;
    this.#place = place;
    this.#opened = opened;
  }

  get index(): number {
    return this.#opened.index;
  }

  get timestamp(): Timestamp {
    return this.#opened.timestamp;
  }

  get catalog(): number {
    return this.#opened.catalog;
  }

  get owned(): ShardSnapshot['owned'] {
    return this.#opened.owned;
  }

  async get(keys: readonly Uint8Array[]): Promise<(Uint8Array | undefined)[]> {
    const { state } = this.#opened;
    try {
      return decodeValues(await this.#call(encodeShardRequest({ type: 'get', state, keys })));
    } catch (error) {
      throw asLost(error);
    }
  }

  async *scan(
    { gte, lt }: ScanArguments[0],
    { reverse = false, limit = 0, batchEntries = 256 }: ScanArguments[1],
  ): AsyncGenerator<Entries> {
    const { state } = this.#opened;
    const chunks = this.#stream({
      type: 'scan',
      state,
      gte: gte ?? emptyBytes,
      lt: lt ?? emptyBytes,
      reverse,
      limit,
      batchEntries,
    });
    for await (const chunk of chunks) yield decodeEntries(chunk);
  }

  async *search(index: number, request: SearchRequest): AsyncGenerator<readonly RecordHit[], void> {
    const { state } = this.#opened;
    const chunks = this.#stream({ type: 'search', state, index, request });
    for await (const chunk of chunks) yield decodeHits(chunk);
  }

  async *measure(index: number, query: Value): AsyncGenerator<void, readonly number[], void> {
    const { state } = this.#opened;
    for await (const chunk of this.#stream({ type: 'measure', state, index, query })) {
      const numbers = decodeNumbers(chunk);
      if (numbers.length > 0) return numbers;
      yield;
    }
    return [];
  }

  async edges(collection: number, request: EdgeRequest): Promise<EdgeLists> {
    const { state } = this.#opened;
    let lists: EdgeLists = [];
    for await (const chunk of this.#stream({ type: 'edges', state, collection, request }))
      lists = decodeEdges(chunk);
    return lists;
  }

  async *run(fragment: Value): AsyncGenerator<Value, void> {
    const { state } = this.#opened;
    for await (const chunk of this.#stream({ type: 'run', state, fragment }))
      yield openValue(chunk, 'what a shard gave');
  }

  release(): void {
    const { state } = this.#opened;
    // If this does not arrive, the other node gives the state up after a while.
    this.#call(encodeShardRequest({ type: 'release', state })).catch(() => undefined);
  }

  async *#stream(request: StreamRequest): AsyncGenerator<Uint8Array, void> {
    const { node, shard } = this.#place;
    try {
      yield* this.#nodes.streamShard(node, shard, encodeStreamRequest(request));
    } catch (error) {
      throw asLost(error);
    }
  }

  #call(body: Uint8Array): Promise<Uint8Array> {
    const { node, shard } = this.#place;
    return this.#nodes.callShard(node, shard, body);
  }
}

/** Nothing was done; whoever reads has to begin again at another moment. */
function asLost(error: unknown): unknown {
  if (!hasCode(error, 'CONNECTION_FAILED', 'REQUEST_TIMEOUT')) return error;
  return themisError('NOT_LEADER', {
    message: `a shard that was being read cannot be reached: ${error.message}`,
    details: { leader: null },
    cause: error,
  });
}
