import { compareBytes, type ThemisError } from '@themisdb/base';
import type { KvBatch, KvWrite } from '@themisdb/kv';
import { BatchWriter, type NativeSession } from './binding.ts';
import { fromNative } from './errors.ts';

export interface WriterEvents {
  /** Called after each native batch, before its writes resolve. */
  onWritten(batch: KvBatch): void;
  onFailure(failure: ThemisError): void;
}

/** Applies writes in call order, one at a time, because the binding's threads could reorder several. */
export class Writer {
  readonly #batches: BatchWriter;
  readonly #events: WriterEvents;
  #last: Promise<unknown> = Promise.resolve();

  constructor(session: NativeSession, events: WriterEvents) {
    this.#batches = new BatchWriter(session);
    this.#events = events;
  }

  write(batch: KvBatch): Promise<void> {
    const written = this.#last.then(() => this.#write(batch.filter(isEffective)));
    this.#last = written.catch(() => undefined);
    return written;
  }

  /** Resolves when all earlier writes have ended. */
  async idle(): Promise<void> {
    await this.#last;
  }

  /** Waits for all writes, then releases the native batch. */
  async close(): Promise<void> {
    await this.idle();
    this.#batches.close();
  }

  async #write(batch: KvBatch): Promise<void> {
    try {
      if (batch.length > 0) await this.#batches.write(batch);
      this.#events.onWritten(batch);
    } catch (error) {
      const failure = fromNative(error, 'writing');
      this.#events.onFailure(failure);
      throw failure;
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
