import { hasCode } from '@themisdb/base';
import { bodyText } from './body-text.ts';
import type { Answer, Call, Caller } from './caller.ts';
import { makeOrderSigner, type OperatorKey, type OrderSigner } from './order-signer.ts';
import { ReadCoalescer } from './read-coalescer.ts';
import { WriteCoalescer } from './write-coalescer.ts';

/** The namespace and, if there is one, the transaction that calls belong to. */
export interface SessionOptions {
  readonly caller: Caller;
  readonly namespace: string;
  readonly transaction?: string | undefined;
  /** The transaction has priority after a conflict. */
  readonly othersWait?: boolean | undefined;
  /** Combine point reads made in the same turn of the event loop into one request. */
  readonly coalesceReads: boolean;
  readonly coalesceWrites: boolean;
  readonly newId: () => string;
  readonly operator?: OperatorKey | OrderSigner | undefined;
}

const leadersMax = 4;

export class Session {
  readonly caller: Caller;
  readonly namespace: string;
  readonly transaction: string | undefined;
  readonly reads: ReadCoalescer | undefined;
  readonly writes: WriteCoalescer | undefined;
  /** In a transaction on several shards: the entity that it named last. */
  lastUuid: string | undefined;
  readonly #options: SessionOptions;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.caller = options.caller;
    this.namespace = options.namespace;
    this.transaction = options.transaction;
    this.reads = options.coalesceReads ? new ReadCoalescer(this) : undefined;
    const combines = options.coalesceWrites && options.transaction === undefined;
    this.writes = combines ? new WriteCoalescer(this) : undefined;
  }

  with(change: Partial<SessionOptions>): Session {
    return new Session({ ...this.#options, ...change });
  }

  call(call: Omit<Call, 'namespace' | 'transaction'>): Promise<Answer> {
    return this.caller.call(this.scoped(call));
  }

  /** Sends a call, and once more with a signature if the server says that an operator has to sign it. */
  async order(
    call: Omit<Call, 'namespace' | 'transaction'>,
    operator: SessionOptions['operator'] = this.#options.operator,
  ): Promise<Answer> {
    try {
      return await this.call(call);
    } catch (error) {
      if (operator === undefined || !hasCode(error, 'SIGNATURE_REQUIRED')) throw error;
      const sign = typeof operator === 'function' ? operator : await makeOrderSigner(operator);
      const body = call.json === undefined ? '' : bodyText(call.json);
      const cluster = error.details['cluster'] as string;
      const { method, path } = call;
      return this.#signed({ ...call, sign: () => sign({ method, path, body, cluster }) });
    }
  }

  /**
   * A leader that steps down in the middle of an order, as when it is removed, passes it on to its successor. That
   * one finds the signature used up, and needs a new one.
   */
  async #signed(call: Omit<Call, 'namespace' | 'transaction'>): Promise<Answer> {
    for (let leaders = 1; ; leaders++) {
      try {
        return await this.call(call);
      } catch (error) {
        if (!hasCode(error, 'ORDER_REPEATED') || leaders === leadersMax) throw error;
      }
    }
  }

  /**
   * Sends a write with an idempotency key. Inside a transaction only the commit needs protection, so
   * there is no key.
   */
  write(call: Omit<Call, 'isRepeatable'>, idempotencyKey?: string): Promise<Answer> {
    const isWrite = call.isWrite ?? true;
    if (this.transaction !== undefined) return this.call({ ...call, isWrite, isRepeatable: false });
    // The server keeps the answer to a key that ends in a uuid on the shard of that entity.
    const key =
      idempotencyKey ?? this.#options.newId() + (call.uuid === undefined ? '' : `@${call.uuid}`);
    return this.call({
      ...call,
      isWrite,
      headers: { ...call.headers, 'idempotency-key': key },
      isRepeatable: true,
    });
  }

  /** What a call about this entity is routed by. A transaction stays on the node that holds it. */
  uuidOf(reference: string | undefined): string | undefined {
    if (reference === undefined) return undefined;
    const uuid = this.caller.routes.uuidOf(this.namespace, reference);
    if (this.transaction === undefined) return uuid;
    this.lastUuid = uuid;
    return undefined;
  }

  scoped(call: Omit<Call, 'namespace' | 'transaction'>): Call {
    const { othersWait } = this.#options;
    return { ...call, namespace: this.namespace, transaction: this.transaction, othersWait };
  }
}
