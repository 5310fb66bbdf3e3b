import {
  awaited,
  perform,
  Prng,
  type Awaitable,
  type Random,
  type Task,
  type Account,
} from '@themisdb/base';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import { systemNamespace, themisError } from '@themisdb/protocol';
import type { RowLimits } from '@themisdb/storage';
import type { KeyReader } from '../read/distributed-view.ts';

type Values = (Uint8Array | undefined)[];

const firstPartKeys = 4;
const partKeysMax = 256;
/** A part has as many keys as rows of the largest size so far fit in this. */
const partBytes = 16 * 2 ** 20;
/** A smaller read is not worth a lease. */
const chargedBytesMin = 2 ** 20;

/**
 * Bounds the memory that the rows of an untrusted caller take. An engine tells the size of a row only by returning it, so a read
 * cannot be charged in advance. Instead, the caller can store only small rows, and keys are read in growing parts, each of which
 * is charged before the next. Others may have stored large rows. The keys of a part are therefore drawn at random: however the
 * caller has arranged them, the first part that has any large rows then has only a few.
 */
export class RowGuard {
  readonly #limits: RowLimits;
  readonly #random: Random;
  /** The charge for the last read in parts, whose rows are presumably in use until the next one. */
  #held: Account | undefined;
  #isClosed = false;

  constructor(limits: RowLimits, random: Random) {
    this.#limits = limits;
    this.#random = random;
  }

  admits(rowBytes: number): boolean {
    return rowBytes <= this.#limits.rowBytesMax;
  }

  /** @throws LIMIT_EXCEEDED */
  mustAdmit(collection: CollectionInfo, rowBytes: number): void {
    const { namespace } = collection;
    if (this.admits(rowBytes) || namespace === systemNamespace) return;
    const max = this.#limits.rowBytesMax;
    throw themisError('LIMIT_EXCEEDED', {
      message: `the row of ${shownNameOf(collection)} would take ${rowBytes} bytes, but a browser may write only ${max}; let your server write it, or raise the setting limits.tokenRowBytesMax`,
      details: { limit: 'row', max, sqlstate: '54000' },
    });
  }

  /** @throws TOO_MANY_REQUESTS, QUERY_MEMORY */
  read(reader: KeyReader, keys: readonly Uint8Array[]): Awaitable<Values> {
    return keys.length <= firstPartKeys
      ? reader.get(keys)
      : perform(this.#readInParts(reader, keys));
  }

  *#readInParts(reader: KeyReader, keys: readonly Uint8Array[]): Task<Values> {
    this.#held?.close();
    const values: Values = keys.map(() => undefined);
    const unread = new Prng(this.#random.u32()).shuffle([...keys.keys()]);
    let memory: Account | undefined;
    let readBytes = 0;
    let largestBytes = 1;
    try {
      for (let count = firstPartKeys; unread.length > 0;) {
        const positions = unread.splice(-count).sort((a, b) => a - b);
        const part = yield* awaited(reader.get(positions.map((position) => keys[position]!)));
        for (const [i, value] of part.entries()) {
          values[positions[i]!] = value;
          readBytes += value?.length ?? 0;
          largestBytes = Math.max(largestBytes, value?.length ?? 0);
        }
        if (readBytes >= chargedBytesMin) {
          memory ??= this.#limits.leaseMemory();
          memory.resize(readBytes);
        }
        count = Math.min(4 * count, partKeysMax, Math.ceil(partBytes / largestBytes));
      }
    } catch (error) {
      memory?.close();
      throw error;
    }
    // Another read may have ended in the meantime, or the transaction.
    this.#held?.close();
    this.#held = memory;
    if (this.#isClosed) memory?.close();
    return values;
  }

  close(): void {
    this.#isClosed = true;
    this.#held?.close();
  }
}
