import type { Account } from '@themisdb/base';
import { themisError, memoryRefusal } from '@themisdb/protocol';
import { valueBytes } from '@themisdb/expression';
import { isRecord, recordBytes } from './scans/materialize.ts';
import type { Batch, MemoryMeter, Row } from './operator.ts';

const blockBytesMin = 16 * 1024;
const blockBytesMax = 256 * 1024;

/** Adds the limit of a query, and its decisions to spill, to the account of its statement. */
export class QueryMemory implements MemoryMeter {
  readonly limit: number;
  readonly blockBytes: number;
  readonly #account: Account;
  readonly #spillThreshold: number | undefined;
  #held = 0;
  /**
   * The bytes that expressions have allocated since the last call of `Execution.checkpoint`. The count is
   * reset at each call. By then, each value is either garbage or kept by an operator, which charges for
   * it separately.
   */
  #transient = 0;
  #peak = 0;
  #isClosed = false;

  /** `spillThreshold` is `QueryLimits.spillThresholdBytes`, or undefined if the engine cannot spill. */
  constructor(limit: number, account: Account, spillThreshold: number | undefined) {
    this.limit = limit;
    this.#account = account;
    this.#spillThreshold = spillThreshold;
    const bytes = Math.min(Math.max(blockBytesMin, Math.floor(limit / 128)), blockBytesMax);
    this.blockBytes = Math.min(bytes, spillThreshold ?? bytes);
  }

  get used(): number {
    return this.#held;
  }

  get transient(): number {
    return this.#transient;
  }

  get peak(): number {
    return this.#peak;
  }

  charge(bytes: number): void {
    if (this.#isClosed) return;
    this.#held += bytes;
    this.#account.add(bytes);
    this.#check();
  }

  /**
   * An operator may hold as much as remains free, within the query's limit and its share of the pool. The first large
   * operator thus gets half of the memory, the next one a quarter, and some is always left for the rows in flight.
   *
   * Concurrent queries would halve that remainder again and again, although each of them has rows in flight. The memory
   * of the others therefore counts one and a half times, which leaves a third of a caller's share for those rows.
   */
  fits(held: number, extra: number): boolean {
    const wanted = held + extra;
    if (wanted <= this.blockBytes || this.#spillThreshold === undefined || this.#isClosed)
      return true;
    const account = this.#account;
    const reserve = (account.quota.used - account.used) / 2;
    const room = Math.min(this.limit - this.#held - this.#transient, account.room - reserve);
    return wanted <= Math.min(room - extra, this.#spillThreshold);
  }

  chargeTransient(given: number): void {
    if (this.#isClosed) return;
    // A returned charge may already have been reset.
    const bytes = Math.max(given, -this.#transient);
    this.#transient += bytes;
    // Charge the shared pool too. The expression may be paused while it holds this memory, and other
    // queries run in the meantime.
    this.#account.add(bytes);
    this.#check();
  }

  /** Resets and returns the transient bytes. A caller that retains the values must charge them again. */
  takeTransient(): number {
    const bytes = this.#transient;
    this.#transient = 0;
    this.#account.add(-bytes);
    return bytes;
  }

  release(bytes: number): void {
    if (this.#isClosed) return;
    this.#held -= bytes;
    this.#account.add(-bytes);
  }

  /** Releases all memory. Later releases by operators have no effect. */
  close(): void {
    this.release(this.#held);
    this.takeTransient();
    this.#isClosed = true;
  }

  #check(): void {
    const bytes = this.#held + this.#transient;
    if (bytes > this.#peak) this.#peak = bytes;
    if (bytes > this.limit) throw overLimit(this.limit);
    if (this.#account.isOverdrawn) throw this.#refusal();
  }

  #refusal(): Error {
    return memoryRefusal(this.#account, 0, () => overLimit(this.limit));
  }
}

/** The memory that one operator stream holds across batches. It is released when the stream ends. */
export class HeldMemory {
  readonly #meter: MemoryMeter;
  #bytes = 0;

  constructor(meter: MemoryMeter) {
    this.#meter = meter;
  }

  charge(bytes: number): void {
    this.#bytes += bytes;
    this.#meter.charge(bytes);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** See `MemoryMeter.fits`. */
  fits(extra = 0): boolean {
    return this.#meter.fits(this.#bytes, extra);
  }

  /** Charges the bytes if they fit. Otherwise the caller must spill. */
  tryCharge(bytes: number): boolean {
    if (!this.fits(bytes)) return false;
    this.charge(bytes);
    return true;
  }

  /** Returns how many of some rows may be added before the memory is checked again. Each can take `rowBytes`. */
  rowsAtOnce(rows: number, rowBytes: number): number {
    let count = rows;
    while (count > 1 && count * rowBytes > this.#meter.blockBytes && !this.fits(count * rowBytes))
      count >>= 1;
    return count;
  }

  /** Releases everything, or the given part of it. */
  release(bytes: number = this.#bytes): void {
    const whole = Math.round(bytes);
    this.#meter.release(whole);
    this.#bytes -= whole;
  }
}

export function overLimit(limit: number): Error {
  return themisError('QUERY_MEMORY', {
    message: `The query needs more than the ${limit} bytes of memory allowed: filter more, limit, or raise memoryLimit (in SQL, the setting query.memoryBytesMax).`,
    details: { memoryLimit: limit },
  });
}

const samples = 8;

/**
 * Estimates the size of a batch from a sample of its rows. Values shared with the first row, such as parameters and
 * outer loop variables, are counted once, or not at all if they are in `counted`, a row of an earlier batch.
 */
export function estimateBatchBytes(batch: Batch, counted: Row = []): number {
  const [first] = batch;
  if (first === undefined) return 0;
  const stride = Math.max(1, Math.floor(batch.length / samples));
  let bytes = 0;
  let seen = 0;
  for (let i = stride; i < batch.length; i += stride) {
    bytes += rowBytes(batch[i]!, first);
    seen++;
  }
  const others = seen === 0 ? 0 : (bytes / seen) * (batch.length - 1);
  return Math.ceil(rowBytes(first, counted) + others);
}

function rowBytes(row: Row, shared: Row): number {
  let bytes = rowHeader + row.length * 8;
  for (let i = 0; i < row.length; i++) {
    const value = row[i]!;
    if (typeof value === 'object' && value !== null) {
      if (value !== shared[i])
        bytes += isRecord(value) ? recordBytes + value.byteLength : valueBytes(value);
    } else bytes += valueBytes(value);
  }
  return bytes;
}

export const rowHeader = 48;
