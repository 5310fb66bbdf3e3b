import { hasCode, isThemisError } from '@themisdb/base';
import type { BatchWriteResponse } from '@themisdb/protocol';
import { BatchTiming } from './batch-timing.ts';
import type { Session } from './session.ts';
import type { WriteResult } from './types.ts';

/** Sends one document, given as JSON, in a request of its own. */
export type SinglePut = (text: string) => Promise<WriteResult>;

interface Waiting {
  readonly item: string;
  readonly placement: string | undefined;
  /** Called with undefined if the put was not written and must be sent separately. */
  readonly resolve: (result: WriteResult | undefined) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Puts are batched only while more than this many are in flight, so an application with little concurrency is
 * never delayed.
 */
const unbatchedMax = 4;
/** Batches are small, so that one can fill while the previous one is being synced to disk. */
const batchMax = 16;
const textLengthMax = 16 * 1024;

/**
 * Batches the puts from one event loop iteration into `/batch/put` requests, each with one
 * idempotency key. A put that the server rejects is resent separately, so it gets its own error
 * and does not affect the others.
 */
export class WriteCoalescer {
  readonly #session: Session;
  readonly #inFlight = new Set<string>();
  readonly #batched = new Map<string, Promise<void>>();
  /**
   * The pending puts, grouped by shard, because a batch that spanned shards would need a two-phase
   * commit.
   */
  readonly #waiting = new Map<string | undefined, Waiting[]>();

  readonly #timing = new BatchTiming((shard) => this.#flush(shard));

  constructor(session: Session) {
    this.#session = session;
  }

  async put(reference: string, text: string, sendSingle: SinglePut): Promise<WriteResult> {
    if (text.length > textLengthMax || this.#inFlight.has(reference)) return sendSingle(text);
    this.#inFlight.add(reference);
    try {
      const isCombined = this.#inFlight.size > unbatchedMax;
      return (
        (isCombined ? await this.#add(reference, text) : undefined) ?? (await sendSingle(text))
      );
    } finally {
      this.#inFlight.delete(reference);
    }
  }

  /**
   * Resolves when the pending batch that contains this entity has finished. Later writes to the
   * entity wait for it, to preserve their order.
   */
  batchOf(reference: string): Promise<void> | undefined {
    return this.#batched.get(reference);
  }

  #add(reference: string, text: string): Promise<WriteResult | undefined> {
    const written = new Promise<WriteResult | undefined>((resolve, reject) => {
      const item = `{"ref":${JSON.stringify(reference)},"entity":${text}}`;
      const placement = this.#session.placementOf(reference);
      const shard = this.#session.caller.routes.routeOf(placement)?.shard;
      // If there is no shard map yet, send the put separately. That request also fetches the map.
      if (this.#session.caller.routes.isSharded && shard === undefined) return resolve(undefined);
      const batch = this.#waiting.get(shard) ?? [];
      this.#waiting.set(shard, batch);
      const count = batch.push({ item, placement, resolve, reject });
      if (count === 1) this.#timing.opened(shard);
      else if (count === batchMax) this.#flush(shard);
    });
    const forget = (): void => void this.#batched.delete(reference);
    this.#batched.set(reference, written.then(forget, forget));
    return written;
  }

  #flush(shard: string | undefined): void {
    const batch = this.#waiting.get(shard) ?? [];
    this.#waiting.delete(shard);
    // In a sharded database even a single put is sent as a batch, so that later puts accumulate while
    // it is in flight.
    if (batch.length > (shard === undefined ? 1 : 0)) this.#timing.sent(shard, this.#send(batch));
    else batch[0]?.resolve(undefined);
  }

  async #send(batch: readonly Waiting[]): Promise<void> {
    try {
      const { body } = await this.#session.write({
        method: 'POST',
        path: '/batch/put',
        placement: batch[0]!.placement,
        headers: { 'content-type': 'application/json' },
        body: `{"items":[${batch.map(({ item }) => item).join(',')}]}`,
      });
      for (const [i, { resolve }] of batch.entries()) {
        const result = (body as BatchWriteResponse).results[i]!;
        if ('error' in result) resolve(undefined);
        else {
          const { created: _, ...written } = result;
          resolve(written);
        }
      }
    } catch (error) {
      for (const { resolve, reject } of batch)
        if (isRejectedForContent(error)) resolve(undefined);
        else reject(error);
    }
  }
}

/**
 * Whether the server rejected the batch because of its content. Every attempt must then have been rejected in
 * the same way, so it is safe to send the puts again individually. After any other error, an earlier attempt
 * may have succeeded, and sending the puts with new idempotency keys could write them twice.
 */
function isRejectedForContent(error: unknown): boolean {
  if (isThemisError(error) && error.kind === 'invalid') return true;
  return hasCode(error, 'PERMISSION_DENIED', 'LIMIT_EXCEEDED', 'BODY_TOO_LARGE');
}
