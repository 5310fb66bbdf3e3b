// The import ledger makes a bulk import with an idempotency key resumable and exactly-once.
//
// 1. The importer splits the input into batches of consecutive lines, and commits them in order.
// 2. The transaction of each batch also writes an idempotency record. The record's key is the batch's
// first line number, and it holds the last line number and the counts. That commit is the commit point
// of the batch.
// 3. A retry follows the chain of records from line 1, adds up their counts, and resumes after the last
// committed line.
//
// A crash loses only uncommitted batches, together with their records, so the retry writes exactly
// those lines. If two requests with the same key race for a batch, the second gets a WRITE_CONFLICT.
//
// Invariants:
// L1. A batch and its record commit atomically.
// L2. A batch covers at least one line, so following the chain always makes progress.
// L3. Batches commit in line order, each starting right after the previous one.

import { assert } from '@themisdb/base';
import { themisError, type ErrorBody } from '@themisdb/protocol';
import { tokenText } from '@themisdb/sharding';
import { idempotencyToken, type Store, type Transaction } from '@themisdb/storage';
import { placedRecordKey } from '../idempotency/idempotency.ts';

export interface ImportCounts {
  lines: number;
  created: number;
  updated: number;
  ignored: number;
  failed: number;
}

export interface LineError {
  readonly line: number;
  readonly error: ErrorBody;
}

/** The outcome of one committed batch of lines. */
export interface CommittedBatch {
  /** The last line of the batch. The next batch starts on the following line. */
  readonly lastLine: number;
  readonly counts: ImportCounts;
  readonly errors: readonly LineError[];
}

/** The maximum number of line errors stored per batch. A retried import only counts the others. */
const errorsKeptMax = 100;

/** Reads and writes the idempotency records of one import. */
export class ImportLedger {
  readonly #store: Store;
  readonly #key: string;
  readonly #fingerprint: string;
  readonly #colocatedIn: string | undefined;

  /** `fingerprint` covers every input that affects the import's result, other than the lines themselves. */
  constructor(store: Store, key: string, fingerprint: string, colocatedIn?: string) {
    this.#store = store;
    this.#key = key;
    this.#fingerprint = fingerprint;
    this.#colocatedIn = colocatedIn;
  }

  /** Yields the batches that earlier requests committed, in order. @throws IDEMPOTENCY_MISMATCH */
  async *committed(): AsyncIterableIterator<CommittedBatch> {
    for (let firstLine = 1; ;) {
      const known = await this.#store.findIdempotencyRecord(this.#name(firstLine));
      if (known === undefined) return;
      if (known.fingerprint !== this.#fingerprint) {
        throw themisError('IDEMPOTENCY_MISMATCH', {
          message:
            'this Idempotency-Key was used before for another import; make a new key for each',
          details: { header: 'Idempotency-Key' },
        });
      }
      const batch = JSON.parse(known.body as string) as CommittedBatch;
      assert(batch.lastLine >= firstLine, 'L2: a recorded batch covers no line');
      yield batch;
      firstLine = batch.lastLine + 1;
    }
  }

  /** Adds the batch's record to the transaction that writes the batch (L1). */
  putRecord(transaction: Transaction, firstLine: number, batch: CommittedBatch): void {
    const kept = { ...batch, errors: batch.errors.slice(0, errorsKeptMax) };
    // Error details may contain bigints, which JSON cannot represent.
    const body = JSON.stringify(kept, (_, value: unknown) =>
      typeof value === 'bigint' ? String(value) : value,
    );
    transaction.putIdempotencyRecord(this.#name(firstLine), {
      fingerprint: this.#fingerprint,
      body,
    });
  }

  /** All records are stored at the ring token of the key, so the ledger depends on one shard only. */
  #name(firstLine: number): string {
    const token = tokenText(idempotencyToken(this.#key));
    return placedRecordKey(`${this.#key}/line/${firstLine}@${token}`, this.#colocatedIn);
  }
}
