import { ByteWriter, pooledBytes } from '@themisdb/base';
import type { CallContext, ChannelHandlers } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';

/**
 * The server side of shard RPC. The format of the bodies is up to the caller and the service. Both
 * methods may reject with NOT_LEADER, in which case the call had no effect.
 */
export interface ShardService {
  call(shard: number, body: Uint8Array, context: CallContext): Promise<Uint8Array>;
  stream(shard: number, body: Uint8Array, context: CallContext): AsyncIterable<Uint8Array>;
  /** Called when the connection to a node breaks. */
  peerDown?(node: number): void;
}

/**
 * The client side of shard RPC. Calls reject with CONNECTION_FAILED, REQUEST_TIMEOUT, or the remote
 * node's error.
 */
export interface ShardCalls {
  callShard(
    node: number,
    shard: number,
    body: Uint8Array,
    options?: { readonly deadlineMs?: number },
  ): Promise<Uint8Array>;
  streamShard(node: number, shard: number, body: Uint8Array): AsyncIterable<Uint8Array>;
}

/** Names of the operations on a channel. */
export const shardCall = 'shard';
export const shardStream = 'shardStream';

const shardBytes = 4;

/** Prefixes a request body with its shard number: `[shard u32][body]`. */
export function toShard(shard: number, body: Uint8Array): Uint8Array {
  const out = new ByteWriter(pooledBytes(shardBytes + body.length));
  out.u32(shard);
  out.raw(body);
  return out.subarray();
}

/**
 * Returns the handlers to register on every channel. `service` throws while this node cannot serve shard
 * calls.
 */
export function shardHandlers(
  service: () => ShardService,
): Required<Pick<ChannelHandlers, 'call' | 'stream'>> {
  return {
    call: {
      [shardCall]: (body, context) => service().call(shardOf(body), restOf(body), context),
    },
    stream: {
      async *[shardStream](body, context) {
        yield* service().stream(shardOf(body), restOf(body), context);
      },
    },
  };
}

function shardOf(body: Uint8Array): number {
  if (body.length < shardBytes) {
    throw themisError('PROTOCOL_ERROR', { message: 'a shard call has no shard number' });
  }
  return new DataView(body.buffer, body.byteOffset).getUint32(0);
}

function restOf(body: Uint8Array): Uint8Array {
  return body.subarray(shardBytes);
}
