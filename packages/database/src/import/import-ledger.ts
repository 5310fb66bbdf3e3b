// The import ledger makes a bulk import with an idempotency key resumable and exactly-once.
//
// 1. The importer splits the input into batches of consecutive lines, and commits them in order.
// 2. The transaction of each batch also writes an idempotency record. The record's key is the batch's
// first line number, and it holds the last line number and the counts. That commit is the commit point
// of the batch.
// 3. A retry follows the chain of records from line 1, adds up their counts, and resumes after the last
// committed line.
//
// A batch that is divided by shard commits in several transactions, so that none needs two-phase commit.
// Its record in the chain is then a plan, which lists the lines of each part and is committed first. Each
// part commits with a record of its own, on the shard of its rows. A retry reads these records, and writes
// the parts that have none. It takes their lines from the plan, so it does not matter whether ranges have
// moved or other keys are generated.
//
// A crash loses only uncommitted batches, together with their records, so the retry writes exactly
// those lines. If two requests with the same key race for a batch, the second gets a WRITE_CONFLICT.
//
// Invariants:
// L1. A batch, or a part of one, commits atomically with its record.
// L2. A batch covers at least one line, so following the chain always makes progress.
// L3. Batches commit in line order, each starting right after the previous one.
// L4. A part commits only after its plan, and a plan only after all parts of the previous batch.

import { assert } from '@themisdb/base';
import { themisError, type ErrorBody } from '@themisdb/protocol';
import { tokenText } from '@themisdb/sharding';
import {
  idempotencyToken,
  runTransaction,
  type IdempotencyRecord,
  type Store,
  type Transaction,
} from '@themisdb/storage';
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

/** The outcome of one committed batch of lines, or of one part of a batch. */
export interface CommittedBatch {
  /** The last line of the batch. The next batch starts on the following line. */
  readonly lastLine: number;
  readonly counts: ImportCounts;
  readonly errors: readonly LineError[];
}

/** The division of a batch into parts that commit separately. */
export interface BatchPlan {
  readonly lastLine: number;
  /** A random id, which keeps the records of the parts apart from those of an expired plan. */
  readonly id: string;
  readonly parts: readonly {
    /** The ring token at which the record of the part is stored, as text. */
    readonly token: string;
    /** The distance of each line from the previous one, starting from line 0. */
    readonly gaps: readonly number[];
  }[];
}

/** A batch that an earlier request has committed, wholly or in part. */
export interface RecordedBatch {
  readonly lastLine: number;
  readonly outcomes: readonly CommittedBatch[];
  readonly unfinished?: UnfinishedBatch | undefined;
}

/** A batch of which some parts have not committed. */
export class UnfinishedBatch {
  readonly plan: BatchPlan;
  /** The numbers of the parts that have not committed, in ascending order. */
  readonly pending: ReadonlySet<number>;
  readonly #partOfLine = new Map<number, number>();

  constructor(plan: BatchPlan, pending: readonly number[]) {
    this.plan = plan;
    this.pending = new Set(pending);
    plan.parts.forEach(({ gaps }, part) => {
      let line = 0;
      for (const gap of gaps) this.#partOfLine.set((line += gap), part);
    });
  }

  /** Returns the part that a line belongs to. Lines that were rejected before the write are not in the plan, and count as part 0. */
  partOf(line: number): number {
    return this.#partOfLine.get(line) ?? 0;
  }
}

export function planOf(
  id: string,
  lastLine: number,
  parts: readonly { readonly token: bigint; readonly lines: readonly number[] }[],
): BatchPlan {
  const listed = parts.map(({ token, lines }) => ({
    token: tokenText(token),
    gaps: lines.map((line, i) => line - (lines[i - 1] ?? 0)),
  }));
  return { lastLine, id, parts: listed };
}

/** Identifies the record of a whole batch, or of one part of a plan. */
export type RecordId =
  { readonly firstLine: number } | { readonly plan: BatchPlan; readonly part: number };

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
  async *committed(): AsyncIterableIterator<RecordedBatch> {
    for (let firstLine = 1; ;) {
      const known = await this.#store.findIdempotencyRecord(this.#name(firstLine));
      const batch = this.#decode<CommittedBatch | BatchPlan>(known);
      if (batch === undefined) return;
      const { lastLine } = batch;
      assert(lastLine >= firstLine, 'L2: a recorded batch covers no line');
      const recorded = 'parts' in batch ? await this.#readParts(batch) : { outcomes: [batch] };
      yield { lastLine, ...recorded };
      // By L4, no later batch was committed when the parts were read.
      if ('unfinished' in recorded) return;
      firstLine = lastLine + 1;
    }
  }

  /** Commits the plan of a batch (L4). @throws WRITE_CONFLICT if another request has recorded the batch. */
  async commitPlan(firstLine: number, plan: BatchPlan): Promise<void> {
    await runTransaction(this.#store, {}, async (transaction) =>
      this.#put(transaction, { firstLine }, plan),
    );
  }

  /** Adds the record of a batch or part to the transaction that writes its lines (L1). */
  putRecord(transaction: Transaction, id: RecordId, batch: CommittedBatch): void {
    this.#put(transaction, id, { ...batch, errors: batch.errors.slice(0, errorsKeptMax) });
  }

  /** Returns the outcome of a part, if any request has committed it. */
  async findPart(
    source: Pick<Transaction, 'findIdempotencyRecord'>,
    id: Extract<RecordId, { part: number }>,
  ): Promise<CommittedBatch | undefined> {
    return this.#decode(await source.findIdempotencyRecord(this.#nameOf(id)));
  }

  async #readParts(plan: BatchPlan): Promise<Omit<RecordedBatch, 'lastLine'>> {
    const found = await Promise.all(
      plan.parts.map((_, part) => this.findPart(this.#store, { plan, part })),
    );
    const outcomes = found.filter((outcome) => outcome !== undefined);
    if (outcomes.length === found.length) return { outcomes };
    const pending = [...found.keys()].filter((part) => found[part] === undefined);
    return { outcomes, unfinished: new UnfinishedBatch(plan, pending) };
  }

  #put(transaction: Transaction, id: RecordId, content: CommittedBatch | BatchPlan): void {
    // Error details may contain bigints, which JSON cannot represent.
    const body = JSON.stringify(content, (_, value: unknown) =>
      typeof value === 'bigint' ? String(value) : value,
    );
    transaction.putIdempotencyRecord(this.#nameOf(id), { fingerprint: this.#fingerprint, body });
  }

  #decode<Content>(record: IdempotencyRecord | undefined): Content | undefined {
    if (record === undefined) return undefined;
    if (record.fingerprint === this.#fingerprint)
      return JSON.parse(record.body as string) as Content;
    throw themisError('IDEMPOTENCY_MISMATCH', {
      message: 'this Idempotency-Key was used before for another import; make a new key for each',
      details: { header: 'Idempotency-Key' },
    });
  }

  #nameOf(id: RecordId): string {
    if ('firstLine' in id) return this.#name(id.firstLine);
    const { plan, part } = id;
    return `${this.#key}/part/${plan.id}/${part}@${plan.parts[part]!.token}`;
  }

  /** The whole chain is stored at the ring token of the key, so it depends on one shard only. */
  #name(firstLine: number): string {
    const token = tokenText(idempotencyToken(this.#key));
    return placedRecordKey(`${this.#key}/line/${firstLine}@${token}`, this.#colocatedIn);
  }
}
