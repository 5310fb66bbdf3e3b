import {
  assert,
  ByteWriter,
  concatPooled,
  equalBytes,
  isThemisError,
  thresholds,
  type Awaitable,
  type Value,
  type ValueObject,
} from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { entriesOfBlock, type Sorter } from '@themisdb/kv';
import type { Uuid } from '@themisdb/protocol';
import {
  columnPairsOf,
  ownedPrefixBytes,
  tryPreparePartial,
  type ChangedRow,
  type Changer,
  type ChangerOptions,
  type CollectionRules,
  type Transaction,
  type WrittenRow,
} from '@themisdb/storage';
import { lineBytes, mergePatch, toStored } from '@themisdb/storage/commit';
import {
  BufferedRecord,
  decodeBody,
  decodeValueAt,
  encodeValue,
  getU32,
  ownerBytes,
  space,
  spaceOf,
  unlimited,
  type CommittedRecord,
} from '@themisdb/storage/format';
import { countRecords } from '../reader.ts';
import type { TransactionState } from '../state.ts';
import { columnUsageOf, type ColumnUsage } from '../write/column-usage.ts';
import { entryChanges, precomputeEntries } from '../write/index-changes.ts';
import { valueTaken } from '../write/value-taken.ts';
import { ChangedClaims, type Claim } from './changed-claims.ts';
import { LayerWriter } from './layer-writer.ts';
import { mustHaveShortParts, partBytesMax } from '../write/long-parts.ts';
import { ownerWriter, type OwnerWriter } from './owner.ts';
import { lookUp, scanFor } from './read-sorted.ts';
import { SortBuffers } from './sort-buffers.ts';
import type { StagedLayer } from './staged-layer.ts';

/** A row that is going to change. */
interface Target {
  readonly key: Uint8Array;
  readonly line: number;
  /** Undefined for a removal. */
  readonly patch: ValueObject | undefined;
}

/** The two versions of a row, with at least the columns that its indexes read. */
interface Versions {
  readonly before: ValueObject;
  /** Undefined for a removal, as is `body`. */
  readonly after: ValueObject | undefined;
  readonly body: Uint8Array | undefined;
}

/** The memory and the time are looked at after this many bytes of targets. */
const breathBytes = 16 * 1024;
/** As in SQL, a value replaces that of its column. */
const assignment = { mergeObjects: false, removeNulls: false };

/**
 * Implements `Changer`. It is the part of the set writer that updates and removes rows; `BulkLoader` inserts them.
 *
 * 1. Lock the table, and make sure that the snapshot has its newest rows (`tryBeginChange`).
 * 2. Sort the targets into the order of storage. Of equal neighbours, the first counts.
 * 3. Read the old rows in that order, and apply the rules. New rows, old versions and index entries go to sort buffers.
 * 4. Check the unique values that the rows take.
 * 5. Stage the buffers as runs, which the transaction's commit links into the table.
 * 6. Queue the checks and actions of foreign keys for the end of the statement.
 *
 * The outcome is that of writing the rows one by one, in the order of `add`. In particular, an error is that of the first row.
 */
export class BulkChanger implements Changer {
  readonly #state: TransactionState;
  readonly #transaction: Transaction;
  readonly #table: CollectionInfo;
  readonly #options: ChangerOptions;
  readonly #rules: CollectionRules;
  readonly #usage: ColumnUsage | 'all columns';
  readonly #layer: StagedLayer;
  readonly #input: SortBuffers;
  /** Maps the token and the uuid of a row to its line and its patch. */
  readonly #targets: Sorter;
  readonly #writer: LayerWriter;
  readonly #claims: ChangedClaims;
  /** The rows that the caller or a foreign key has to see, by line. */
  readonly #written: Sorter;
  readonly #writeOwner: OwnerWriter;
  readonly #keyText = new ByteWriter();
  /** Whether a rule that follows the write can have anything to do. */
  readonly #hasChecks: boolean;
  #lines = 0;
  #count = 0;
  #sinceBreath = 0;
  /** The refusal with the lowest line so far. */
  #failure: { readonly line: number; readonly error: unknown } | undefined;

  constructor(
    state: TransactionState,
    transaction: Transaction,
    table: CollectionInfo,
    layer: StagedLayer,
    options: ChangerOptions,
  ) {
    this.#state = state;
    this.#transaction = transaction;
    this.#table = table;
    this.#options = options;
    this.#rules = state.rulesOf(table)!;
    this.#usage = columnUsageOf(state.deps, table, this.#rules);
    this.#layer = layer;
    this.#input = new SortBuffers(state);
    this.#targets = this.#input.add();
    this.#writer = new LayerWriter(state, layer);
    this.#claims = new ChangedClaims(state);
    this.#written = this.#writer.add();
    this.#writeOwner = ownerWriter(table);
    this.#hasChecks =
      this.#rules.afterWrite !== undefined && mayChangeKeys(table, options.assigned);
  }

  add(uuid: Uuid, patch?: ValueObject): Awaitable<void> {
    this.#targets.out.raw(this.#state.recordKey(this.#table, uuid).subarray(ownedPrefixBytes));
    return this.#endTarget(patch);
  }

  addByKey(key: string, patch?: ValueObject): Awaitable<void> {
    const { out } = this.#targets;
    const text = this.#keyText;
    text.length = 0;
    text.text(key);
    out.reserve(ownerBytes);
    this.#writeOwner(text.bytes, 0, text.length, out.bytes, out.length);
    out.length += ownerBytes;
    return this.#endTarget(patch);
  }

  #endTarget(patch: ValueObject | undefined): Awaitable<void> {
    const { out } = this.#targets;
    const start = out.length - ownerBytes;
    out.u32(this.#lines++);
    if (patch !== undefined) encodeValue(out, patch, unlimited);
    this.#targets.endEntry(ownerBytes);
    if ((this.#sinceBreath += out.length - start) < breathBytes) return undefined;
    this.#sinceBreath = 0;
    return this.#input.breathe();
  }

  async finish(): Promise<number> {
    const state = this.#state;
    await this.#changeAll();
    const refused = await this.#claims.settle(this.#writer);
    if (refused !== undefined && refused.line < (this.#failure?.line ?? Infinity))
      throw await this.#duplicate(refused);
    if (this.#failure !== undefined) throw this.#failure.error;

    await this.#writer.finish();
    state.reads.fetched?.forgetCache();
    state.reads.fetched?.setLocked(undefined);
    if (this.#options.assigned === undefined) state.writes.addCount(this.#table.id, -this.#count);
    state.writes.noteStaged(this.#count);

    if (this.#hasChecks) await this.#queueChecks();
    return this.#count;
  }

  async *rows(): AsyncGenerator<(ChangedRow & WrittenRow)[], void> {
    const state = this.#state;
    const collection = this.#table;
    for await (const block of this.#written.sorted())
      yield entriesOfBlock(block).map(({ key: line, value }) => {
        // The block is reused, and the rows outlive it.
        const bytes = concatPooled(value);
        const keyEnd = 4 + ownedPrefixBytes + ownerBytes;
        const bodyAt = keyEnd + getU32(bytes, 0);
        const key = bytes.subarray(4, keyEnd);
        const before = state.recordOf(collection, key, bytes.subarray(keyEnd, bodyAt));
        const body = bodyAt < bytes.length ? bytes.subarray(bodyAt) : undefined;
        const after = body && new BufferedRecord(collection, before.uuid, body, state.cell);
        return { line: getU32(line, 0), collection, before, after };
      });
  }

  async close(): Promise<void> {
    await Promise.all([this.#input.close(), this.#claims.close(), this.#writer.close()]);
  }

  /** Step 2. */
  async *#sortedTargets(): AsyncGenerator<Target[], void> {
    const prefix = this.#state.deps.keys.owned(space.record, this.#table.id);
    let last = prefix;
    for await (const block of this.#targets.sorted()) {
      const targets: Target[] = [];
      for (const { key: owner, value } of entriesOfBlock(block)) {
        const key = concatPooled(prefix, owner);
        if (equalBytes(key, last)) continue;
        last = key;
        const patch: Value | undefined =
          value.length > lineBytes ? decodeValueAt(value, lineBytes).value : undefined;
        targets.push({ key, line: getU32(value, 0), patch: patch as ValueObject | undefined });
      }
      yield targets;
    }
  }

  /** Step 3. */
  async #changeAll(): Promise<void> {
    const state = this.#state;
    const writer = this.#writer;
    const isDense =
      this.#lines >= thresholds.scannedShareMin * (await countRecords(state, this.#table));
    const targets = this.#sortedTargets();
    for await (const found of isDense
      ? scanFor(state, this.#table, targets)
      : lookUp(state, targets)) {
      for (const { target, envelope } of found) {
        if (target.line > (this.#failure?.line ?? Infinity)) continue;
        try {
          const old = state.recordOf(this.#table, target.key, envelope);
          const versions = this.#versionsOf(old, target.patch);
          // An index may need several time slices for a row.
          const precomputing = precomputeEntries(
            state,
            this.#table,
            target.key,
            versions.before,
            versions.after,
          );
          if (precomputing !== undefined) await precomputing;
          this.#write(target, old, versions);
        } catch (error) {
          if (!isThemisError(error)) throw error;
          // An earlier line may yet be refused too.
          this.#failure = { line: target.line, error };
        }
        if (writer.slice.isOver) await writer.breathe();
      }
      this.#options.onProgress?.(this.#count);
      await this.#layer.sendFullPages();
      await this.#claims.breathe();
      await writer.breathe();
    }
  }

  /** Decodes only the columns that the rules and the indexes read, where that is enough. */
  #versionsOf(old: CommittedRecord, patch: ValueObject | undefined): Versions {
    const usage = this.#usage;
    const { bytes, bodyStart, byteLength } = old;
    const { arena, limits } = this.#state.deps;
    if (
      usage === 'all columns' ||
      byteLength > thresholds.partialRowBytesMax ||
      !usage.codec.isComplete(bytes, bodyStart)
    )
      return this.#wholeVersionsOf(old, patch);
    const before = usage.codec.decodeColumns(usage.read, bytes, bodyStart);
    if (patch === undefined) return { before, after: undefined, body: undefined };
    const wanted = mergePatch(before, patch, assignment);
    const after = tryPreparePartial(this.#rules, wanted, before, this.#state.origin);
    // An error shows all columns, and only the whole row tells whether it has too many values.
    const body = after && arena.encode(this.#table, after, '', old);
    return body === undefined || body.length > limits.documentValuesMax
      ? this.#wholeVersionsOf(old, patch)
      : { before, after, body };
  }

  #wholeVersionsOf(old: CommittedRecord, patch: ValueObject | undefined): Versions {
    const table = this.#table;
    const before = decodeBody(table, old.bytes, old.bodyStart);
    if (patch === undefined) return { before, after: undefined, body: undefined };
    const row = this.#rules.prepare(mergePatch(before, patch, assignment), {
      operation: 'update',
      before,
      assigned: this.#options.keepsGenerated === true ? this.#options.assigned : undefined,
      isTyped: true,
      origin: this.#state.origin,
    });
    const key = before['_key'] as string;
    const after = toStored(table, row, key);
    return { before, after, body: this.#state.deps.arena.encode(table, after, key) };
  }

  #write({ key, line }: Target, old: CommittedRecord, versions: Versions): void {
    const collection = this.#table;
    const { body } = versions;
    const { uuid } = old;
    if (body !== undefined && body.length > partBytesMax)
      mustHaveShortParts(this.#state, collection, body, old);
    for (const entry of entryChanges(this.#state, collection, key, versions)) {
      const isClaim = entry.index.unique && spaceOf(entry.key) === space.placed;
      if (isClaim && body !== undefined) this.#claims.note(entry, line);
      else this.#writer.addEntry(entry.key, entry.value);
    }
    this.#writer.addRecord({ key, committed: old, parts: { collection, uuid, body } });
    this.#count++;

    const after = body && new BufferedRecord(collection, uuid, body, this.#state.cell);
    const isChecked = this.#hasChecks && this.#rules.concerns({ collection, before: old, after });
    if (!isChecked && this.#options.keepsRows !== true) return;
    const { out } = this.#written;
    out.u32(line);
    out.u32(old.envelope.length);
    out.raw(key);
    out.raw(old.envelope);
    if (body !== undefined) out.raw(body);
    this.#written.endEntry(lineBytes);
  }

  /** Returns the error for a row that wants a unique value which is taken. */
  async #duplicate(claim: Claim): Promise<unknown> {
    const collection = this.#table;
    for await (const targets of this.#sortedTargets()) {
      const target = targets.find(({ line }) => line === claim.line);
      if (target === undefined) continue;
      const envelope = await this.#state.stored().getOne(target.key);
      const { key } = this.#state.recordOf(collection, target.key, envelope!);
      const error = valueTaken(claim, { collection, key }, undefined);
      return (await this.#options.refusal?.(error, key, target.patch!)) ?? error;
    }
    assert(false, 'a claim comes from a target');
  }

  /** Step 6. */
  async #queueChecks(): Promise<void> {
    const statement = this.#state.statements.writing!;
    for await (const rows of this.rows()) {
      for (const row of rows) statement.afterWrite(this.#transaction, this.#rules, row);
      await this.#state.spillQueues();
    }
  }
}

/** Whether a change can concern a foreign key. No update by the set writer changes a referenced column. */
function mayChangeKeys(
  { columns, foreignKeys = [] }: CollectionInfo,
  assigned: readonly string[] | undefined,
): boolean {
  if (assigned === undefined || columns!.some(({ generated }) => generated !== undefined))
    return true;
  return foreignKeys.flatMap(columnPairsOf).some(({ column }) => assigned.includes(column));
}
