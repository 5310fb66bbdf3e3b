import { Account, type Holder, type Quota } from '@themisdb/base';
import { accountKinds, themisError, memoryRefusal } from '@themisdb/protocol';
import { valueBytes } from '@themisdb/expression';
import { isRecord, recordBytes } from './scans/materialize.ts';
import type { Batch, Row } from './operator.ts';

const blockBytesMin = 16 * 1024;
const blockBytesMax = 256 * 1024;

export interface MemorySettings {
  readonly pool: Quota;
  readonly holder?: Holder | undefined;
  readonly memoryLimit: number;
  /** Undefined if the engine cannot spill. */
  readonly spill?: { readonly thresholdBytes: number } | undefined;
}

/**
 * The account of a running query, or of one of its operators. An operator's bytes count as those of its query, which has a limit
 * of its own, and releases them at its end. Sizes are estimates, intended to stop runaway queries rather than to be exact.
 */
export class QueryAccount extends Account {
  readonly #settings: MemorySettings;
  readonly #query: QueryAccount;
  #transient = 0;

  constructor(settings: MemorySettings, parent?: Account, query?: QueryAccount) {
    super(settings.pool, accountKinds.statement, settings.holder, parent);
    this.#settings = settings;
    this.#query = query ?? this;
  }

  /** Opens the account of an operator. */
  open(): QueryAccount {
    return new QueryAccount(this.#settings, this, this.#query);
  }

  get limit(): number {
    return this.#settings.memoryLimit;
  }

  /** The estimated size of the rows that are written to disk together. */
  get blockBytes(): number {
    const bytes = Math.min(Math.max(blockBytesMin, Math.floor(this.limit / 128)), blockBytesMax);
    return Math.min(bytes, this.#settings.spill?.thresholdBytes ?? bytes);
  }

  /**
   * Whether an operator that holds `held` bytes may take `extra` more. If not, it must spill. Always true if the engine cannot
   * spill, in which case `charge` enforces the limit.
   *
   * An operator may hold as much as remains free, within the query's limit and its share of the pool. The first large
   * operator thus gets half of the memory, the next one a quarter, and some is always left for the rows in flight.
   *
   * Concurrent queries would halve that remainder again and again, although each of them has rows in flight. The memory
   * of the others therefore counts one and a half times, which leaves a third of a caller's share for those rows.
   */
  fits(extra = 0, held: number = this.used): boolean {
    const { spill } = this.#settings;
    const wanted = held + extra;
    const query = this.#query;
    if (spill === undefined || wanted <= this.blockBytes || query.isClosed) return true;
    const reserve = (this.quota.used - query.used) / 2;
    const room = Math.min(this.limit - query.used, query.room - reserve);
    return wanted <= Math.min(room - extra, spill.thresholdBytes);
  }

  /** Charges the bytes if they fit. Otherwise the caller must spill. */
  override tryCharge(bytes: number): boolean {
    if (!this.fits(bytes)) return false;
    this.charge(bytes);
    return true;
  }

  /** Returns how many of some rows may be added before the memory is checked again. Each can take `rowBytes`. */
  rowsAtOnce(rows: number, rowBytes: number): number {
    let count = rows;
    while (count > 1 && count * rowBytes > this.blockBytes && !this.fits(count * rowBytes))
      count >>= 1;
    return count;
  }

  /** The bytes that expressions have allocated since the last call of `takeTransient` or of `Execution.checkpoint`. */
  get transient(): number {
    return this.#transient;
  }

  chargeTransient(given: number): void {
    // A returned charge may already have been reset.
    const bytes = Math.max(given, -this.#transient);
    this.charge(bytes);
    this.#transient += bytes;
  }

  /** Releases and returns the transient bytes. An operator that keeps the computed values must charge them again. */
  takeTransient(): number {
    const bytes = this.#transient;
    this.#transient = 0;
    this.release(bytes);
    return bytes;
  }

  override get isOverdrawn(): boolean {
    if (this.#query !== this) return this.#query.isOverdrawn;
    return !this.isClosed && (this.used > this.limit || super.isOverdrawn);
  }

  protected override refusal(bytes: number): Error {
    const tooLarge = (): Error => overLimit(this.limit);
    const query = this.#query;
    return query.used + bytes > this.limit ? tooLarge() : memoryRefusal(query, bytes, tooLarge);
  }

  protected override take(bytes: number): void {
    if (this.#query === this) super.take(bytes);
    else this.#query.add(bytes);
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
