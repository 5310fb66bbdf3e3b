import { hasCode, merge } from '@themisdb/base';
import { bodyText } from './body-text.ts';
import { hasStreamedBody, type CallResponse, type Call, type Caller } from './caller.ts';
import { makeRequestSigner, type OperatorKey, type RequestSigner } from './request-signer.ts';
import { ReadCoalescer } from './read-coalescer.ts';
import { WriteCoalescer } from './write-coalescer.ts';
import type { TransactionHandle } from './transaction-handle.ts';
import type { LiveConnection } from './live-connection.ts';

/** The namespace and optional transaction that calls run in. */
export interface SessionOptions {
  readonly caller: Caller;
  readonly namespace: string;
  readonly transaction?: TransactionHandle | undefined;
  /**
   * Whether the transaction has retry priority after a conflict, so that conflicting transactions wait
   * for it.
   */
  readonly hasPriority?: boolean | undefined;
  /**
   * The ring token (hash) of the transaction's shard key value. All calls of the transaction are routed to
   * the shard that owns this token.
   */
  readonly home?: string | undefined;
  /** Combine point reads made in the same turn of the event loop into one request. */
  readonly coalesceReads: boolean;
  readonly coalesceWrites: boolean;
  readonly newId: () => string;
  readonly operator?: OperatorKey | RequestSigner | undefined;
}

const signaturesMax = 4;

export class Session {
  readonly caller: Caller;
  readonly namespace: string;
  readonly transaction: TransactionHandle | undefined;
  readonly reads: ReadCoalescer | undefined;
  readonly writes: WriteCoalescer | undefined;
  /**
   * In a sharded database, identifies a shard that the transaction uses. This is the shard of the
   * transaction's shard key or, if it has none, the shard of the entity that it accessed last.
   */
  lastPlacement: string | undefined;
  readonly #options: SessionOptions;

  /** The live queries of each namespace. All sessions of a client share the map. */
  readonly live: Map<string, LiveConnection>;

  constructor(options: SessionOptions, live: Session['live'] = new Map()) {
    this.live = live;
    this.#options = options;
    this.caller = options.caller;
    this.namespace = options.namespace;
    this.transaction = options.transaction;
    this.lastPlacement = options.home;
    this.reads = options.coalesceReads ? new ReadCoalescer(this) : undefined;
    const combines = options.coalesceWrites && options.transaction === undefined;
    this.writes = combines ? new WriteCoalescer(this) : undefined;
  }

  with(change: Partial<SessionOptions>): Session {
    return new Session({ ...this.#options, ...change }, this.live);
  }

  call(call: Omit<Call, 'namespace' | 'transaction'>): Promise<CallResponse> {
    return this.caller.call(this.scoped(call));
  }

  /** Sends a call, and resends it signed if the server requires an operator's signature. */
  async callSigned(
    call: Omit<Call, 'namespace' | 'transaction'>,
    operator: SessionOptions['operator'] = this.#options.operator,
  ): Promise<CallResponse> {
    try {
      return await this.call(call);
    } catch (error) {
      if (operator === undefined || !hasCode(error, 'SIGNATURE_REQUIRED')) throw error;
      const sign = typeof operator === 'function' ? operator : await makeRequestSigner(operator);
      const body = call.json === undefined ? '' : bodyText(call.json);
      const cluster = error.details['cluster'] as string;
      const { method, path } = call;
      return this.#signed({ ...call, sign: () => sign({ method, path, body, cluster }) });
    }
  }

  /**
   * Sends a signed request, and signs it again if it fails with REQUEST_REPLAYED. That happens when a leader
   * accepts the request, steps down, and forwards the request to the new leader, because each signature is
   * accepted only once.
   */
  async #signed(call: Omit<Call, 'namespace' | 'transaction'>): Promise<CallResponse> {
    for (let signatures = 1; ; signatures++) {
      try {
        return await this.call(call);
      } catch (error) {
        if (!hasCode(error, 'REQUEST_REPLAYED') || signatures === signaturesMax) throw error;
      }
    }
  }

  write(call: Omit<Call, 'isRepeatable'>, idempotencyKey?: string): Promise<CallResponse> {
    return this.call(this.keyed(call, idempotencyKey));
  }

  /**
   * Gives a write its idempotency key. Inside a transaction the key is omitted, because only the
   * commit needs one.
   */
  keyed(call: Omit<Call, 'isRepeatable'>, idempotencyKey?: string): Call {
    const isWrite = call.isWrite ?? true;
    // Do not generate an idempotency key for a streamed body. A stream is never sent twice, so the key would
    // be useless, and storing its record could make the write depend on an additional shard.
    if (this.transaction !== undefined || (idempotencyKey === undefined && hasStreamedBody(call)))
      return merge(call, { isWrite, isRepeatable: false });
    // The `@…` suffix of the idempotency key tells the server to store the key's record on the same shard as
    // the entity. The write then involves only one shard.
    const id = this.#options.newId();
    // A new entity without a key can live anywhere, so pick a shard, and send the call to its leader.
    const placement =
      call.placement ?? (call.isAnywhere === true && idempotencyKey === undefined ? id : undefined);
    const key =
      idempotencyKey ??
      this.caller.keyPrefix(call.timeoutMs) + id + (placement === undefined ? '' : `@${placement}`);
    return merge(call, {
      isWrite,
      placement,
      headers: merge(call.headers, { 'idempotency-key': key }),
      isRepeatable: true,
      hasMovableKey:
        idempotencyKey === undefined &&
        call.placement === undefined &&
        this.caller.routes.mayBeSharded,
    });
  }

  /**
   * Returns the placement of an entity, which is the value that routes a call to the entity's shard. Inside a
   * transaction there is no placement, because all calls go to the node that holds the transaction.
   */
  placementOf(reference: string | undefined): string | undefined {
    if (reference === undefined) return undefined;
    const placement = this.caller.routes.placementOf(this.namespace, reference);
    if (this.transaction === undefined) return placement;
    this.lastPlacement = this.#options.home ?? placement;
    return this.transaction.id === undefined ? placement : undefined;
  }

  scoped(call: Omit<Call, 'namespace' | 'transaction'>): Call {
    const { namespace, transaction, hasPriority, home } = this.#options;
    return merge(call, { namespace, transaction, hasPriority, placement: home ?? call.placement });
  }
}
