import { utf8Decode, type Env, type Timers, type TimerHandle } from '@themisdb/base';
import { errorFromBody, themisError, type ErrorBody } from '@themisdb/protocol';
import type { ShardCalls } from '../nodes/shard-calls.ts';
import {
  batchRequest,
  batchResults,
  encodeRequest,
  methods,
  withTraceparent,
  type ArgumentOf,
  type Method,
  type ResultOf,
} from './shard-rpc.ts';
import * as c from './codecs.ts';

/** A request larger than this is sent in its own RPC instead of being batched. */
const batchedBytesMax: number = 64 * 1024;
/** Requests to release remote snapshots and cursors are collected for this long, and then sent together. */
const releaseDelayMs = 50;
/** Well below the time after which `ShardServer` releases an unused snapshot. */
const renewEveryMs = 180_000;

interface Call {
  readonly shard: number;
  readonly body: Uint8Array;
  readonly deadlineMs: number | undefined;
  resolve(response: Uint8Array): void;
  reject(error: unknown): void;
}

/**
 * Sends calls to the shards of other nodes. Concurrent calls to the same node share one RPC, so calling every
 * shard costs only one RPC per node. The results of a batch are returned one by one, so a shard that is
 * waiting for a lock does not delay the others.
 */
export class NodeCalls {
  /** The number of RPCs sent, except for releases. */
  rpcCount = 0;
  readonly #nodes: ShardCalls;
  readonly #timers: Timers;
  readonly #tracing: Pick<Env, 'tracer'>;
  readonly #queued = new Map<number, Call[]>();
  /** The ids of the snapshots that each node holds for this one. */
  readonly #pinned = new Map<number, { readonly ids: Set<number>; timer: TimerHandle }>();
  readonly #unreleased = new Map<number, number[]>();

  constructor(nodes: ShardCalls, timers: Timers, tracing: Pick<Env, 'tracer'> = {}) {
    this.#nodes = nodes;
    this.#timers = timers;
    this.#tracing = tracing;
  }

  /** @throws CONNECTION_FAILED, REQUEST_TIMEOUT, or the error of the shard. */
  async call<Name extends Method>(
    { node, shard }: { readonly node: number; readonly shard: number },
    method: Name,
    argument: ArgumentOf<Name>,
    deadlineMs?: number,
  ): Promise<ResultOf<Name>> {
    let body = encodeRequest(method, argument);
    const traceparent = this.#tracing.tracer?.traceparent();
    if (traceparent !== undefined) body = withTraceparent(body, traceparent);
    const response = await new Promise<Uint8Array>((resolve, reject) =>
      this.#enqueue(node, { shard, body, deadlineMs, resolve, reject }),
    );
    return c.decode(methods[method][1], response);
  }

  /**
   * Schedules the release of a snapshot or cursor that another node holds for this one. If the message is
   * lost, the snapshot or cursor eventually expires there.
   */
  release(node: number, id: number): void {
    this.#pinned.get(node)?.ids.delete(id);
    const waiting = this.#unreleased.get(node);
    if (waiting !== undefined) return void waiting.push(id);
    const ids = [id];
    this.#unreleased.set(node, ids);
    this.#timers.after(releaseDelayMs, () => {
      this.#unreleased.delete(node);
      if (this.#pinned.get(node)?.ids.size === 0) this.#stopRenewing(node);
      this.#nodes.callShard(node, 0, encodeRequest('release', ids)).catch(() => undefined);
    });
  }

  /** Renews a snapshot until its release, because a long export may not get to its shard for hours. */
  retain(node: number, id: number): void {
    if (!this.#pinned.has(node))
      this.#pinned.set(node, { ids: new Set(), timer: this.#renewLater(node) });
    this.#pinned.get(node)!.ids.add(id);
  }

  #stopRenewing(node: number): void {
    this.#pinned.get(node)?.timer.cancel();
    this.#pinned.delete(node);
  }

  #renewLater(node: number): TimerHandle {
    return this.#timers.after(renewEveryMs, () => {
      const pinned = this.#pinned.get(node)!;
      pinned.timer = this.#renewLater(node);
      this.#nodes
        .callShard(node, 0, encodeRequest('renew', [...pinned.ids]))
        .catch(() => this.#stopRenewing(node));
    });
  }

  #enqueue(node: number, call: Call): void {
    if (call.body.length > batchedBytesMax) return this.#send(node, [call]);
    const waiting = this.#queued.get(node);
    if (waiting !== undefined) return void waiting.push(call);
    const calls = [call];
    this.#queued.set(node, calls);
    void Promise.resolve().then(() => {
      this.#queued.delete(node);
      this.#send(node, calls);
    });
  }

  #send(node: number, calls: readonly Call[]): void {
    this.rpcCount++;
    if (calls.length > 1) return void this.#sendBatch(node, calls);
    const { shard, body, deadlineMs, resolve, reject } = calls[0]!;
    const options = deadlineMs === undefined ? {} : { deadlineMs };
    this.#nodes.callShard(node, shard, body, options).then(resolve, reject);
  }

  async #sendBatch(node: number, calls: readonly Call[]): Promise<void> {
    // Rejecting a call that already has its result has no effect.
    const timers = [
      ...new Set(calls.map(({ deadlineMs }) => deadlineMs && Math.ceil(deadlineMs / 50) * 50)),
    ]
      .filter((ms) => ms !== undefined)
      .map((ms) =>
        this.#timers.after(ms, () => {
          const error = themisError('REQUEST_TIMEOUT', {
            message: `node ${node} did not respond within ${ms} ms`,
          });
          for (const call of calls) if ((call.deadlineMs ?? Infinity) <= ms) call.reject(error);
        }),
      );
    try {
      for await (const chunk of this.#nodes.streamShard(node, 0, c.encode(batchRequest, calls)))
        for (const { position, isError, body } of c.decode(batchResults, chunk)) {
          if (isError)
            calls[position]!.reject(errorFromBody(JSON.parse(utf8Decode(body)) as ErrorBody));
          else calls[position]!.resolve(body);
        }
    } catch (error) {
      for (const { reject } of calls) reject(error);
    } finally {
      for (const timer of timers) timer.cancel();
    }
  }
}
