import type { Lease } from '@themisdb/base';
import { memoryExhausted, themisError } from '@themisdb/protocol';
import { valueBytes } from '../runtime/value-bytes.ts';
import { isRecord, recordBytes } from './materialize.ts';
import type { Batch, MemoryMeter, Row } from './operator.ts';

export class Meter implements MemoryMeter {
  readonly #limit: number;
  readonly #pool: Lease;
  #held = 0;
  /**
   * The bytes that expressions have allocated since the last checkpoint. By the next checkpoint, their
   * values are either garbage or charged by the operator that retains them.
   */
  #transient = 0;
  #peak = 0;
  #isClosed = false;

  constructor(limit: number, pool: Lease) {
    this.#limit = limit;
    this.#pool = pool;
  }

  get used(): number {
    return this.#held;
  }

  get peak(): number {
    return this.#peak;
  }

  charge(bytes: number): void {
    if (this.#isClosed) return;
    this.#held += bytes;
    this.#pool.add(bytes);
    this.#check();
  }

  chargeTransient(bytes: number): void {
    if (this.#isClosed) return;
    this.#transient += bytes;
    // Charge the pool too, because other queries run while a suspended expression holds its allocations.
    this.#pool.add(bytes);
    this.#check();
  }

  /** Resets and returns the transient bytes. A caller that retains the values must charge them again. */
  takeTransient(): number {
    const bytes = this.#transient;
    this.#transient = 0;
    this.#pool.add(-bytes);
    return bytes;
  }

  release(bytes: number): void {
    if (this.#isClosed) return;
    this.#held -= bytes;
    this.#pool.add(-bytes);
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
    if (bytes > this.#limit) throw overLimit(this.#limit);
    if (!this.#pool.isOverdrawn) return;
    throw this.#pool.isDominant ? overLimit(this.#limit) : memoryExhausted(this.#pool);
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

  release(): void {
    this.#meter.release(this.#bytes);
    this.#bytes = 0;
  }
}

export function overLimit(limit: number): Error {
  return themisError('QUERY_MEMORY', {
    message: `The query needs more than the ${limit} bytes of memory allowed: filter more, limit, or raise memoryLimit.`,
    details: { memoryLimit: limit },
  });
}

const samples = 8;

/**
 * Estimates the size of a batch from a sample of its rows. Values shared with the first row, such as parameters and
 * outer loop variables, are counted once.
 */
export function estimateBatchBytes(batch: Batch): number {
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
  return Math.ceil(rowBytes(first, []) + others);
}

function rowBytes(row: Row, shared: Row): number {
  let bytes = rowHeader + row.length * 8;
  for (let i = 0; i < row.length; i++) {
    const value = row[i]!;
    if (typeof value === 'object' && value !== null) {
      if (value !== shared[i]) bytes += isRecord(value) ? recordBytes : valueBytes(value);
    } else bytes += valueBytes(value);
  }
  return bytes;
}

const rowHeader = 48;
