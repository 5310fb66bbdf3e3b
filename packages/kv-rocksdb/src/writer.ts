import { compareBytes, type ThemisError } from '@themisdb/base';
import { operationCount, type KvBatch, type KvWrite } from '@themisdb/kv';
import { BatchWriter, type NativeSession } from './binding.ts';
import { fromNative } from './errors.ts';
import { atEndOfTurn } from './turn.ts';

export interface WriterEvents {
  /** Called after each native batch, before its writes resolve. */
  onWritten(batch: KvBatch): void;
  onFailure(failure: ThemisError): void;
}

interface Request {
  readonly batch: KvBatch;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

/**
 * A group accepts no more batches once it has this many operations, which is a few milliseconds of work.
 */
const groupOperationsMax = 4096;

/**
 * Applies writes in call order, using group commit. Only one native batch is in flight at a time,
 * because the binding's threads could reorder several. Writes that arrive meanwhile form the next batch.
 */
export class Writer {
  readonly #batches: BatchWriter;
  readonly #events: WriterEvents;
  #waiting: Request[] = [];
  #running: Promise<void> | undefined;

  constructor(session: NativeSession, events: WriterEvents) {
    this.#batches = new BatchWriter(session);
    this.#events = events;
  }

  write(batch: KvBatch): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ batch, resolve, reject });
      this.#running ??= this.#run();
    });
  }

  /** Resolves when no write is queued or in flight. */
  async idle(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  /** Waits for all writes, then releases the native batch. */
  async close(): Promise<void> {
    await this.idle();
    this.#batches.close();
  }

  async #run(): Promise<void> {
    await new Promise<void>((resolve) => atEndOfTurn(resolve));
    while (this.#waiting.length > 0) await this.#writeGroup(this.#takeGroup());
    this.#running = undefined;
  }

  #takeGroup(): Request[] {
    let operations = 0;
    const count = this.#waiting.findIndex(({ batch }) => {
      const isFull = operations >= groupOperationsMax;
      operations += operationCount(batch);
      return isFull;
    });
    return this.#waiting.splice(0, count === -1 ? this.#waiting.length : count);
  }

  async #writeGroup(group: readonly Request[]): Promise<void> {
    const operations = group.flatMap(({ batch }) => batch.filter(isEffective));
    try {
      if (operations.length > 0) await this.#batches.write(operations);
      this.#events.onWritten(operations);
      for (const { resolve } of group) resolve();
    } catch (error) {
      const failure = fromNative(error, 'writing');
      this.#events.onFailure(failure);
      for (const { reject } of group) reject(failure);
    }
  }
}

/**
 * Filters out empty and inverted ranges. A single inverted range would make RocksDB reject the whole
 * batch.
 */
function isEffective(operation: KvWrite): boolean {
  return operation.type !== 'deleteRange' || compareBytes(operation.gte, operation.lt) < 0;
}
