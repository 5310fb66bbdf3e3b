import type { Awaitable, Lease } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { memoryExhausted, systemNamespace, themisError } from '@themisdb/protocol';
import type { RowLimits } from '@themisdb/storage';
import type { KeyReader } from '../read/distributed-view.ts';

type Values = (Uint8Array | undefined)[];

/** So many rows of the default `limits.tokenRowBytesMax` take 16 MiB. */
const partKeys = 256;

/**
 * Bounds the memory that the rows of an untrusted caller take. An engine tells the size of a row only by returning it, so a read
 * cannot be charged in advance. Instead, both factors of its size are limited: the rows that the caller stores, and the
 * number of keys that are read before the next charge.
 */
export class RowGuard {
  readonly #limits: RowLimits;
  /** The charge for the last read in parts, whose rows are presumably in use until the next one. */
  #held: Lease | undefined;
  #isClosed = false;

  constructor(limits: RowLimits) {
    this.#limits = limits;
  }

  admits(rowBytes: number): boolean {
    return rowBytes <= this.#limits.rowBytesMax;
  }

  /** @throws LIMIT_EXCEEDED */
  mustAdmit({ namespace, name }: CollectionInfo, rowBytes: number): void {
    if (this.admits(rowBytes) || namespace === systemNamespace) return;
    const max = this.#limits.rowBytesMax;
    throw themisError('LIMIT_EXCEEDED', {
      message: `the row of ${name} would take ${rowBytes} bytes, but a browser may write only ${max}; let your server write it, or raise the setting limits.tokenRowBytesMax`,
      details: { limit: 'row', max, sqlstate: '54000' },
    });
  }

  /** @throws TOO_MANY_REQUESTS, QUERY_MEMORY */
  read(reader: KeyReader, keys: readonly Uint8Array[]): Awaitable<Values> {
    return keys.length <= partKeys ? reader.get(keys) : this.#readInParts(reader, keys);
  }

  async #readInParts(reader: KeyReader, keys: readonly Uint8Array[]): Promise<Values> {
    this.#held?.close();
    const memory = this.#limits.leaseMemory();
    const values: Values = [];
    try {
      while (values.length < keys.length) {
        const part = await reader.get(keys.slice(values.length, values.length + partKeys));
        const bytes = part.reduce((sum, value) => sum + (value?.length ?? 0), 0);
        if (bytes > 0 && !memory.tryAdd(bytes)) throw refusal(memory, bytes);
        values.push(...part);
      }
    } catch (error) {
      memory.close();
      throw error;
    }
    // Another read may have ended in the meantime, or the transaction.
    this.#held?.close();
    this.#held = memory;
    if (this.#isClosed) memory.close();
    return values;
  }

  close(): void {
    this.#isClosed = true;
    this.#held?.close();
  }
}

function refusal(memory: Lease, moreBytes: number): Error {
  const max = memory.quota.leaseMax;
  if (memory.used + moreBytes <= max && !memory.isDominant) return memoryExhausted(memory);
  return themisError('QUERY_MEMORY', {
    message: `the rows that are fetched together take more than ${memory.used} bytes of memory; ask for fewer at a time, or raise the setting memoryBytes`,
    details: { limit: 'memory', max },
  });
}
