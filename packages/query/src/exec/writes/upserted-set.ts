import { thresholds, type ValueObject, PartSize } from '@themisdb/base';
import { asSqlViolation } from '@themisdb/models';
import type { Uuid } from '@themisdb/protocol';
import type { StoredRecord, Upserter } from '@themisdb/storage';
import { mapRows } from '../map-rows.ts';
import type { Batch, Execution, Row } from '../operator.ts';
import { affectedTwice } from './statement-writes.ts';
import type { UpsertDeps } from './upsert.ts';
import { changesOf } from './write-target.ts';

const firstRowsRead = 16;

/**
 * A part of a long INSERT … ON CONFLICT, for the set writer. It remembers the rows that it has written, so the operator ends it
 * once it `isFull`, and begins another. It must be closed.
 */
export class UpsertedSet {
  readonly #upserter: Upserter;
  readonly #deps: UpsertDeps;
  readonly #run: Execution;
  /** Whether an earlier part of the statement may have written a row. */
  readonly #isLater: boolean;
  readonly #updated = new Set<Uuid>();
  #rows = 0;
  readonly #size = new PartSize(firstRowsRead, thresholds.batchRows, thresholds.fetchedBytes);

  static async tryBegin(
    deps: UpsertDeps,
    run: Execution,
    isLater: boolean,
  ): Promise<UpsertedSet | undefined> {
    const { collection, onlyInserts } = deps;
    // These scans never run, but the update reads what they would.
    for (const searched of deps.searched) run.transaction.guard?.mustUse(searched);
    const upserter = await run.writer(collection).tryBeginUpsert({
      arbiters: deps.arbiters!,
      assigned: onlyInserts ? undefined : deps.assigned,
      refusal: (error, _, written) =>
        asSqlViolation(error, { collection, written }, run.transaction),
    });
    return upserter && new UpsertedSet(upserter, deps, run, isLater);
  }

  private constructor(upserter: Upserter, deps: UpsertDeps, run: Execution, isLater: boolean) {
    this.#upserter = upserter;
    this.#deps = deps;
    this.#run = run;
    this.#isLater = isLater;
  }

  get isFull(): boolean {
    return this.#rows >= thresholds.checkedValuesMax;
  }

  async add(batch: Batch): Promise<void> {
    const run = this.#run;
    const proposed = (await mapRows(batch, run, this.#deps.insert)) as ValueObject[];
    const conflicts = await this.#upserter.insertAbsent(proposed);
    this.#rows += batch.length;
    const matches: { readonly row: Row; readonly uuid: Uuid }[] = [];
    for (const [i, conflict] of conflicts.entries()) {
      if (conflict === undefined) this.#count();
      else if (this.#deps.onlyInserts) continue;
      else if (conflict === 'inserted') throw affectedTwice('ON CONFLICT DO UPDATE');
      else matches.push({ row: batch[i]!, uuid: conflict });
    }
    while (matches.length > 0) {
      const some = matches.splice(0, this.#size.count);
      const records = await this.#read(some.map(({ uuid }) => uuid));
      for (const [i, { row, uuid }] of some.entries()) {
        if (this.#updated.has(uuid) || (this.#isLater && (await this.#isWritten(uuid))))
          throw affectedTwice('ON CONFLICT DO UPDATE');
        row[this.#deps.old] = records[i]!.document();
        const computing = this.#deps.modify(row, run);
        const patch = computing instanceof Promise ? await computing : computing;
        row[this.#deps.old] = null;
        if (run.checkpoint()) await run.pause();
        if (patch === undefined) continue;
        this.#updated.add(uuid);
        this.#count();
        const adding = this.#upserter.update(uuid, changesOf(patch, 'UPSERT', this.#deps));
        if (adding !== undefined) await adding;
      }
    }
  }

  finish(): Promise<void> {
    return this.#upserter.finish();
  }

  close(): Promise<void> {
    return this.#upserter.close();
  }

  #count(): void {
    if (this.#deps.options.isUncounted !== true) this.#run.counters.writesExecuted++;
  }

  async #read(uuids: readonly Uuid[]): Promise<(StoredRecord | undefined)[]> {
    const reader = this.#run.transaction.at(undefined).reader(this.#deps.searched[0]!);
    const records = await reader.getMany(uuids);
    const bytes = records.reduce((sum, record) => sum + record!.byteLength, 0);
    this.#size.note(uuids.length, bytes);
    return records;
  }

  async #isWritten(uuid: Uuid): Promise<boolean> {
    const { snapshot } = this.#run.transaction;
    return (await snapshot!.writerOf(this.#deps.collection, uuid)) !== undefined;
  }
}
