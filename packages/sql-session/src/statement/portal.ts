import { Cancellation, throwIfAborted, type Lease, type Value } from '@themisdb/base';
import { memoryExhausted } from '@themisdb/protocol';
import { valueBytes } from '@themisdb/query';
import type { ParsedStatement } from '@themisdb/sql';
import type { PreparedStatement } from './statement.ts';

export type SqlRow = readonly Value[];
export type SqlColumns = PreparedStatement['columns'];
export type RowSource = Awaited<ReturnType<PreparedStatement['execute']>>;

/** A statement of a session. */
export interface SessionStatement {
  /** The whole text that was parsed, to which the positions of errors refer. */
  readonly source: string;
  /** Undefined for an empty text. */
  readonly parsed: ParsedStatement | undefined;
  readonly prepared: PreparedStatement;
  /** Whether the session runs the statement itself, as it does SET and COMMIT. */
  readonly isSessionCommand: boolean;
  /** The version of the catalog with which the result columns were determined. */
  readonly catalogVersion: number;
}

/** Rows that are known in advance. */
export function fixedRows(commandTag: string, rows: readonly SqlRow[] = []): RowSource {
  const batches = rows.length === 0 ? [] : [rows];
  return { commandTag, next: () => Promise.resolve(batches.pop()), close() {} };
}

/** A statement with its parameters, and the rows that it has yet to return. A cursor is a portal too. */
export class Portal {
  readonly statement: SessionStatement;
  readonly params: readonly Value[];
  /** For each column, whether the client wants its binary form. */
  formats: readonly boolean[] = [];
  readonly cancellation: Cancellation = new Cancellation();
  /** Whether the portal outlives a commit, and whether it has done so. */
  hold: 'no' | 'wanted' | 'held' = 'no';
  commandTag = '';
  /** Whether the rows come from the session's transaction, instead of a snapshot of their own. */
  usesTransaction = false;
  #source: RowSource | undefined;
  #hasStarted = false;
  #batches: (readonly SqlRow[])[] = [];
  /** The number of rows of the first batch that have been returned. */
  #offset = 0;
  #memory: Lease | undefined;

  constructor(statement: SessionStatement, params: readonly Value[]) {
    this.statement = statement;
    this.params = params;
  }

  get columns(): SqlColumns {
    return this.statement.prepared.columns;
  }

  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  /** Whether the statement is still running. */
  get isLive(): boolean {
    return this.#source !== undefined;
  }

  get hasBufferedRows(): boolean {
    return this.#batches.length > 0;
  }

  /** Charges the parameters of a named portal, of which a session can keep many. */
  keep(memory: Lease, extraBytes: number): void {
    this.#memory = memory;
    if (!memory.tryAdd(extraBytes + valueBytes(this.params))) throw memoryExhausted(memory);
  }

  /** A statement that is repeated starts its portal again, which discards the rows so far. */
  start(source: RowSource): void {
    this.#source?.close();
    if (this.#batches.length > 0) this.#batches = [];
    this.#hasStarted = true;
    this.#source = source;
  }

  /** Computes the next batch of a live portal. */
  async fill(): Promise<void> {
    throwIfAborted(this.cancellation);
    const source = this.#source!;
    const batch = await source.next();
    if (batch === undefined) {
      this.commandTag = source.commandTag;
      this.#source = undefined;
      source.close();
    } else if (batch.length > 0) this.#batches.push(batch);
  }

  /** Removes at most `rowsMax` buffered rows. */
  take(rowsMax: number): readonly SqlRow[] {
    throwIfAborted(this.cancellation);
    const [batch, start] = [this.#batches[0]!, this.#offset];
    this.#offset += rowsMax;
    if (this.#offset >= batch.length) {
      this.#batches.shift();
      this.#offset = 0;
    }
    return start === 0 && rowsMax >= batch.length ? batch : batch.slice(start, start + rowsMax);
  }

  /** Computes all remaining rows, so that they no longer depend on the transaction. */
  async materialize(lease: () => Lease): Promise<void> {
    while (this.isLive) {
      const count = this.#batches.length;
      await this.fill();
      if (this.#batches.length === count) continue;
      this.#memory ??= lease();
      if (!this.#memory.tryAdd(valueBytes(this.#batches.at(-1)!)))
        throw memoryExhausted(this.#memory);
    }
  }

  close(): void {
    this.#source?.close();
    this.#source = undefined;
    this.#batches = [];
    this.#memory?.close();
  }
}
