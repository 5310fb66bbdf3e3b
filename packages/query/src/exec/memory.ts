import { themisError } from '@themisdb/protocol';
import { valueBytes } from '../expression/value-bytes.ts';
import { isRecord, recordBytes } from './materialise.ts';
import type { Batch, MemoryMeter, Row } from './operator.ts';

/** What all queries of an engine hold together, results behind open cursors included. */
export class MemoryPool {
  readonly #limit: number;
  #used = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get used(): number {
    return this.#used;
  }

  /** The query that asks last is refused: the others go on. */
  get isOverdrawn(): boolean {
    return this.#used > this.#limit;
  }

  add(bytes: number): void {
    this.#used += bytes;
  }

  refusal(): Error {
    return themisError('TOO_MANY_REQUESTS', {
      message: `The queries under way and open cursors hold the ${this.#limit} bytes of memory that all of them may hold together: try again when some have ended.`,
      details: { memoryBytesTotalMax: this.#limit },
    });
  }
}

export class Meter implements MemoryMeter {
  readonly #limit: number;
  readonly #pool: MemoryPool;
  #held = 0;
  /** What expressions have made since the last checkpoint: garbage by then, or charged for good. */
  #transient = 0;
  #peak = 0;
  #isClosed = false;

  constructor(limit: number, pool: MemoryPool) {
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
    // An expression may pause, and others run while it holds what it has made.
    this.#pool.add(bytes);
    this.#check();
  }

  /** What expressions made is held from now on, by whoever takes it, or given up. */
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

  /** Gives everything back. Operators that are closed later have nothing left to release. */
  close(): void {
    this.release(this.#held);
    this.takeTransient();
    this.#isClosed = true;
  }

  #check(): void {
    const bytes = this.#held + this.#transient;
    if (bytes > this.#peak) this.#peak = bytes;
    if (bytes > this.#limit) throw overLimit(this.#limit);
    if (this.#pool.isOverdrawn) throw this.#pool.refusal();
  }
}

/** What one stream of an operator holds across batches; it gives all of it back at its end. */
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
 * The size of a batch, from a sample of its rows. What a row shares with the first one, such as a
 * parameter or the variable of an outer loop, is held once.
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
