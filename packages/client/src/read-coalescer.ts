import { isThemisError } from '@themisdb/base';
import type { BatchGetResponse } from '@themisdb/protocol';
import { errorFromBody } from '@themisdb/protocol';
import { BatchTiming } from './batch-timing.ts';
import type { Session } from './session.ts';

interface Waiting {
  readonly resolve: (entity: Record<string, unknown> | undefined) => void;
  readonly reject: (error: unknown) => void;
}

interface Batch {
  /**
   * Identifies the shard of the batch's first entity. If the database is sharded, the batch is sent to the
   * leader of that shard.
   */
  readonly placement: string | undefined;
  readonly reads: Map<string, Waiting[]>;
}

const batchMax = 256;

/**
 * Combines the point reads of one event loop iteration into one `/batch/get` request per shard, and
 * removes duplicates. Each read still gets its own result or error. `BatchTiming` decides when a batch
 * is sent.
 */
export class ReadCoalescer {
  readonly #session: Session;
  readonly #byShard = new Map<string | undefined, Batch>();
  readonly #timing = new BatchTiming((shard) => this.#flush(shard));

  constructor(session: Session) {
    this.#session = session;
  }

  read(reference: string): Promise<Record<string, unknown> | undefined> {
    return new Promise((resolve, reject) => {
      const placement = this.#session.placementOf(reference);
      const shard = this.#session.caller.routes.routeOf(placement)?.shard;
      let batch = this.#byShard.get(shard);
      if (batch === undefined) {
        this.#byShard.set(shard, (batch = { placement, reads: new Map() }));
        this.#timing.opened(shard);
      }
      const entry = { resolve, reject };
      const others = batch.reads.get(reference);
      if (others === undefined) batch.reads.set(reference, [entry]);
      else others.push(entry);
      if (batch.reads.size >= batchMax) this.#flush(shard);
    });
  }

  #flush(shard: string | undefined): void {
    const batch = this.#byShard.get(shard);
    if (batch === undefined) return;
    this.#byShard.delete(shard);
    this.#timing.sent(shard, this.#send(batch));
  }

  async #send({ placement, reads: batch }: Batch): Promise<void> {
    try {
      const response = await this.#session.call({
        method: 'POST',
        path: '/batch/get',
        json: { items: [...batch.keys()] },
        placement,
        isRepeatable: true,
      });
      this.#settle(batch, response.body as BatchGetResponse);
    } catch (error) {
      if (batch.size > 1 && mayBeItemError(error)) {
        for (const read of batch) void this.#send({ placement, reads: new Map([read]) });
        return;
      }
      for (const waiting of batch.values()) for (const { reject } of waiting) reject(error);
    }
  }

  #settle(batch: Map<string, Waiting[]>, response: BatchGetResponse): void {
    let i = 0;
    for (const waiting of batch.values()) {
      const result = response.results[i++]!;
      let readers = 0;
      for (const { resolve, reject } of waiting) {
        if ('entity' in result) {
          // Each caller gets a separate copy, because callers may mutate the result.
          const entity = readers++ === 0 ? result.entity : structuredClone(result.entity);
          resolve(entity as Record<string, unknown>);
        } else if (result.error.code === 'ENTITY_NOT_FOUND') resolve(undefined);
        else reject(errorFromBody(result.error));
      }
    }
  }
}

function mayBeItemError(error: unknown): boolean {
  if (!isThemisError(error) || error.code === 'UNAUTHENTICATED') return false;
  return error.kind === 'invalid' || error.kind === 'denied';
}
