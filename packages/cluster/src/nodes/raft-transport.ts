import {
  appended,
  isThemisError,
  utf8Decode,
  utf8Encode,
  type Log,
  ByteReader,
  ByteWriter,
  ShortBytes,
} from '@themisdb/base';
import type { CallContext, ChannelHandlers, Peer } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';
import {
  decodeFrame,
  encodeFrame,
  noReceiver,
  type NodeHeartbeat,
  type RaftBatch,
  type RaftReceiver,
  type RaftTransport,
  type SnapshotRequest,
} from '@themisdb/replication';

/** The maximum size of one frame. Larger batches are split. */
const pieceBytesMax: number = 8 * 1024 * 1024;
/**
 * A frame is sent as soon as it reaches this size. Frames are kept small because a cached log entry
 * keeps its whole frame in memory.
 */
const sharedBytesMax: number = 64 * 1024;

/** The batches that wait for the next frame to one peer. */
interface Outbox {
  batches: RaftBatch[];
  bytes: number;
}

export interface TransportOptions {
  readonly log: Log;
  readonly peerOf: (id: number) => Peer | undefined;
}

/**
 * Carries Raft traffic between nodes: one-way messages, and snapshots as streams. The messages that all shards send
 * to one peer in one turn of the node's loop are batched into one frame.
 */
export class ChannelTransport implements RaftTransport {
  readonly #options: TransportOptions;
  readonly #outboxes = new Map<number, Outbox>();
  #receiver: RaftReceiver = noReceiver;
  /** The number of Raft snapshots that this node has fetched since it started. */
  snapshotsFetched = 0;
  snapshotsServed = 0;

  constructor(options: TransportOptions) {
    this.#options = options;
  }

  /**
   * The handlers to serve on every channel. The sender's id comes from the channel, not from the
   * message.
   */
  get handlers(): ChannelHandlers {
    return {
      message: { raft: (body, peer) => this.#received(peer.nodeId, body) },
      stream: { snapshot: (body, context) => this.#serve(body, context) },
    };
  }

  listen(receiver: RaftReceiver): void {
    this.#receiver = receiver;
  }

  /** Reports that the connection to a node broke. */
  peerDown(node: number): void {
    this.#receiver.peerDown(node);
  }

  send(to: number, batch: RaftBatch): void {
    if (this.#options.peerOf(to)?.channel === undefined) return;
    const bytes = batch.messages.reduce((sum, message) => sum + sizeOf(message), 0);
    if (bytes > pieceBytesMax && batch.messages.length > 1) {
      for (const message of batch.messages) this.send(to, { ...batch, messages: [message] });
      return;
    }
    const outbox = this.#outboxTo(to);
    outbox.batches = appended(outbox.batches, batch);
    outbox.bytes += bytes;
    if (outbox.bytes >= sharedBytesMax) this.#flush(to);
  }

  flush(): void {
    for (const to of this.#outboxes.keys()) this.#flush(to);
  }

  sendHeartbeat(to: number, heartbeat: NodeHeartbeat): void {
    this.#flush(to, heartbeat);
  }

  disconnect(node: number, pauseMs: number): void {
    this.#options.peerOf(node)?.disconnect(pauseMs);
  }

  async *fetchSnapshot(
    from: number,
    request: SnapshotRequest,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array> {
    const peer = this.#options.peerOf(from);
    if (peer === undefined) {
      throw themisError('SNAPSHOT_GONE', { message: `node ${from} is not among cluster.peers` });
    }
    yield* peer.stream('snapshot', encodeRequest(request), { signal });
    if (request.range === undefined) this.snapshotsFetched++;
  }

  #outboxTo(to: number): Outbox {
    let outbox = this.#outboxes.get(to);
    if (outbox !== undefined) return outbox;
    this.#outboxes.set(to, (outbox = { batches: [], bytes: 0 }));
    return outbox;
  }

  #flush(to: number, heartbeat?: NodeHeartbeat): void {
    const outbox = this.#outboxTo(to);
    if (outbox.batches.length === 0 && heartbeat === undefined) return;
    outbox.bytes = 0;
    const { batches } = outbox;
    outbox.batches = [];
    this.#options.peerOf(to)?.send('raft', encodeFrame({ batches, heartbeat }));
  }

  #received(from: number, body: Uint8Array): void {
    try {
      const { batches, heartbeat } = decodeFrame(body);
      for (const batch of batches) this.#receiver.receive(from, batch);
      if (heartbeat !== undefined) this.#receiver.receiveHeartbeat(from, heartbeat);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#options.log.write('warn', 'cannot decode the messages of a peer', {
        peer: from,
        reason: error.message,
      });
    }
  }

  async *#serve(
    body: Uint8Array,
    { peer, signal }: CallContext,
  ): AsyncIterableIterator<Uint8Array> {
    const request = decodeRequest(body);
    yield* this.#receiver.serveSnapshot(peer.nodeId, request, signal);
    if (request.range === undefined) this.snapshotsServed++;
  }
}

function sizeOf({ entries }: RaftBatch['messages'][number]): number {
  let size = 64;
  for (const { data } of entries) size += 16 + (data?.length ?? 0);
  return size;
}

/** Encodes a snapshot request as the shard, the optional id and position, and then the range, if there is one. */
export function encodeRequest({ shard, id, after, range }: SnapshotRequest): Uint8Array {
  const out = new ByteWriter(64);
  out.u32(shard);
  out.optional(id === undefined ? undefined : utf8Encode(id));
  out.optional(after);
  if (range !== undefined) {
    out.sized(range.gte);
    out.sized(range.lt);
    out.varint(range.index);
  }
  return out.slice();
}

export function decodeRequest(body: Uint8Array): SnapshotRequest {
  const from = new ByteReader(Uint8Array.from(body));
  try {
    const shard = from.u32();
    const id = from.optional();
    const after = from.optional();
    const range = from.isAtEnd
      ? undefined
      : { gte: from.sized(), lt: from.sized(), index: from.varint() };
    return { shard, id: id && utf8Decode(id), after, range };
  } catch (error) {
    if (!(error instanceof ShortBytes)) throw error;
    throw themisError('PROTOCOL_ERROR', { message: 'the snapshot request is truncated' });
  }
}
