import {
  hasCode,
  isNumber,
  isThemisError,
  type Value,
  type ValueObject,
  isArray,
  awaited,
  perform,
  type Task,
  PartSize,
} from '@themisdb/base';
import { asSqlViolation } from '@themisdb/models';
import { tryFormatIso, splitEntityId, type Uuid } from '@themisdb/protocol';
import {
  type StoredRecord,
  type WriteOptions,
  type WriteResult,
  alreadyModified,
  runsCode,
} from '@themisdb/storage';
import { type Evaluate, compileCode, valueBytes } from '@themisdb/expression';
import {
  type ModifyOptions,
  type Expression,
  type Effects,
  type ModifyNode,
  attributesOf,
} from '@themisdb/planner';
import type { Layout } from '../layout.ts';
import { mapRows } from '../map-rows.ts';
import type { Batch, Row, Execution } from '../operator.ts';
import { inPartition, inPartitionOf, type Routing } from './partition-writes.ts';
import { affectedTwice } from './statement-writes.ts';
import {
  changesOf,
  documentOf,
  ifVersionOf,
  mustTarget,
  tryTarget,
  type Target,
} from './write-target.ts';
import { sqlError } from '@themisdb/sql';

export interface ModifyDeps extends Routing {
  readonly effects: Effects;
  readonly nodeId: number;
  readonly operation: 'insert' | 'update' | 'replace' | 'remove';
  readonly key: Evaluate | undefined;
  readonly document: Evaluate | undefined;
  /** See `isPlainTarget`. */
  readonly isTargetPlain: boolean;
  /** The attributes that an update sets, if they are known. */
  readonly assigned: readonly string[] | undefined;
  /** The targets that were read ahead, by the values that name them. */
  readonly targets?: Map<Value, Target>;
  /** The registers for OLD and NEW, if later operators use them. */
  readonly old: number | undefined;
  readonly new: number | undefined;
}

/** Compiles the expressions of a write, and declares its OLD and NEW. */
export function modifyDepsOf(node: ModifyNode, effects: Effects, layout: Layout): ModifyDeps {
  const { id: nodeId, operation, collection, key, document, options } = node;
  return {
    nodeId,
    effects,
    operation,
    collection,
    key: key && compileCode(key, layout).run,
    document: document && compileCode(document, layout).run,
    isTargetPlain: isPlainTarget(key ?? document),
    assigned: operation === 'update' ? attributesOf(document) : undefined,
    options,
    old: node.oldUsed ? layout.declare(node.old) : undefined,
    new: node.newUsed ? layout.declare(node.new) : undefined,
  };
}

/** Whether `insertBatch` can write the rows. */
export function insertsTogether(
  { operation, options, collection }: ModifyDeps,
  run: Execution,
): boolean {
  return (
    operation === 'insert' &&
    options.overwriteMode === 'conflict' &&
    (collection.model === 'timeseries' || run.writer(collection).canLoad(options.isStatement))
  );
}

/** Writes one row. Returns undefined if the row was skipped. */
export function* modifyRow(row: Row, deps: ModifyDeps, run: Execution): Task<Row | undefined> {
  let outcome: Outcome | undefined;
  try {
    outcome = yield* writeRow(row, deps, run);
  } catch (error) {
    ignore(error, deps.options, run);
  }
  return isWritten(outcome) ? finishRow(row, outcome, deps, run) : undefined;
}

/** A row that a trigger has suppressed is neither counted nor returned. */
export function isWritten(outcome: Outcome | undefined): outcome is Outcome {
  return outcome !== undefined && !('isSkipped' in outcome);
}

/** The outcome of one row's write. `skipped` means that no write was needed. */
export type Outcome =
  | Pick<WriteResult, 'before' | 'after' | 'isMerged' | 'isSkipped'>
  | { readonly skipped: true; readonly before: StoredRecord | undefined };

export async function writeBatch(batch: Batch, deps: ModifyDeps, run: Execution): Promise<Batch> {
  const { operation, options } = deps;
  if (insertsTogether(deps, run)) return insertBatch(batch, deps, run);
  if (operation === 'remove' && deps.collection.model === 'timeseries')
    return removePoints(batch, deps, run);
  const out: Batch = [];
  const readsAhead =
    operation !== 'insert' &&
    deps.isTargetPlain &&
    options.partitions === undefined &&
    batch.length > 1;
  const rowDeps = readsAhead ? { ...deps, targets: new Map() } : deps;
  let readEnd = 0;
  let size: PartSize | undefined;
  for (const [i, row] of batch.entries()) {
    // The writes of a single batch can exceed the limits too.
    const spilling = i > 0 ? run.writer(deps.collection).makeRoom() : undefined;
    if (spilling !== undefined) await spilling;
    if (readsAhead && i === readEnd) {
      size ??= new PartSize(readRowsFirst, readRowsMax, readBytes);
      const rows = batch.slice(i, i + size.count);
      readEnd += rows.length;
      size.note(rows.length, await readTargets(rows, rowDeps, run));
    }

    const writing = perform(modifyRow(row, rowDeps, run));
    if ((writing instanceof Promise ? await writing : writing) !== undefined) out.push(row);
    if (run.checkpoint()) await run.pause();
  }
  return out;
}

/** Whether the expression that names the entity to write can be evaluated twice, without a different result or a warning. */
function isPlainTarget(target: Expression | undefined): boolean {
  return target?.type === 'Member' ? isPlainTarget(target.object) : target?.type === 'Reference';
}

const readRowsFirst = 32;
const readRowsMax = 1000;
const readBytes = 2 ** 20;

/**
 * Reads the records that some rows will modify in one call. The transaction keeps them for these writes, each of
 * which would otherwise wait for a read of its own.
 *
 * @returns The bytes that were read.
 */
async function readTargets(rows: Batch, deps: ModifyDeps, run: Execution): Promise<number> {
  const { collection } = deps;
  const uuids: Uuid[] = [];
  for (const key of await mapRows(rows, run, deps.key ?? deps.document!)) {
    const target = tryTarget(key, collection);
    if (target === undefined) continue;
    deps.targets!.set(key, target);
    uuids.push(target.uuid);
  }
  return await run.writer(collection).prefetch(uuids);
}

export async function insertBatch(batch: Batch, deps: ModifyDeps, run: Execution): Promise<Batch> {
  const { collection, options } = deps;
  const out: Batch = [];
  const batchOptions =
    collection.model === 'timeseries' && options.isStatement === true
      ? { existingPoints: options.existingPoints ?? ('refuse' as const) }
      : undefined;
  for await (const { rows, documents } of documentsOf(batch, deps, run)) {
    if (out.length > 0) await run.writer(collection).makeRoom();
    const results = await run.writer(collection).insertMany(documents, batchOptions);
    if (options.existingPoints === 'replace' && results.some((each) => 'isMerged' in each))
      throw sqlError('21000', 'ON CONFLICT DO UPDATE command cannot affect row a second time');
    const failed = options.isStatement === true ? results.findIndex((each) => 'error' in each) : -1;
    if (failed >= 0) {
      const { error } = results[failed] as { readonly error: unknown };
      throw await asSqlViolation(
        error,
        { collection, written: documents[failed]! },
        run.transaction,
      );
    }
    out.push(...(await finishRows(rows, results, deps, run)));
  }
  return out;
}

/** Computes the documents to insert, in several parts if they are large. Rows whose error is ignored are left out. */
export async function* documentsOf(
  batch: Batch,
  deps: ModifyDeps,
  run: Execution,
): AsyncIterable<{ readonly rows: Row[]; readonly documents: ValueObject[] }> {
  const { memory, pausable } = run;
  const partBytes = 8 * memory.blockBytes;
  for (let i = 0; i < batch.length;) {
    const [rows, documents]: [Row[], ValueObject[]] = [[], []];
    // Documents that share a large value take no memory until each is encoded. The second one stands for them all.
    let documentBytes = 0;
    for (
      let isFull = false;
      i < batch.length && !isFull;
      i = pausable.mustPause ? await run.advance(i) : i + 1
    )
      try {
        documents.push(documentOf(deps.document!(batch[i]!, pausable), 'INSERT', deps));
        rows.push(batch[i]!);
        if (documents.length === 2) documentBytes = valueBytes(documents[1]!);
        isFull = Math.max(memory.transient, documents.length * documentBytes) > partBytes;
      } catch (error) {
        if (isRefusal(error)) ignore(error, deps.options, run);
        else run.interrupted(error);
      }
    yield { rows, documents };
    if (run.checkpoint()) await run.pause();
  }
}

async function removePoints(batch: Batch, deps: ModifyDeps, run: Execution): Promise<Batch> {
  const points = await mapRows(batch, run, deps.key!);
  const results = await run.writer(deps.collection).removePoints(points);
  return finishRows(batch, results, deps, run);
}

async function finishRows(
  rows: readonly Row[],
  results: readonly (WriteResult | { readonly error: unknown })[],
  deps: ModifyDeps,
  run: Execution,
): Promise<Batch> {
  const out: Batch = [];
  for (let i = 0; i < results.length; i++) {
    const result = results[i]!;
    // A join of SQL can match a point several times.
    if (
      'error' in result &&
      deps.options.isStatement === true &&
      hasCode(result.error, 'ENTITY_NOT_FOUND')
    )
      continue;
    if ('error' in result) ignore(result.error, deps.options, run);
    else if (isWritten(result)) out.push(finishRow(rows[i]!, result, deps, run));
  }
  if (run.checkpoint()) await run.pause();
  return out;
}

/** Counts a rejected write if errors are ignored, and otherwise throws its error. */
export function ignore(error: unknown, options: ModifyOptions, run: Execution): undefined {
  if (!options.ignoreErrors || !isRefusal(error)) throw error;
  run.counters.writesIgnored++;
}

/** Whether an error concerns one write only, rather than the query, transaction or store. */
function isRefusal(error: unknown): boolean {
  return (
    isThemisError(error) &&
    ['invalid', 'conflict', 'not-found'].includes(error.kind) &&
    error.details['sqlstate'] !== '27000' &&
    !['WRITE_CONFLICT', 'QUERY_KILLED', 'AQL_WARNING', 'TRANSACTION_TOO_LARGE'].includes(error.code)
  );
}

const clauses = { insert: 'INSERT', update: 'UPDATE', replace: 'REPLACE', remove: 'REMOVE' };

function* writeRow(row: Row, given: ModifyDeps, run: Execution): Task<Outcome> {
  let deps = given;

  // Compute the document. That of a MERGE also names the action.
  const computing = deps.document === undefined ? null : valueOf(deps.document, row, run);
  let document = computing instanceof Promise ? yield* awaited(computing) : computing;
  const { actions } = deps.options;
  if (actions !== undefined && isArray(document)) {
    const [chosen, values] = document;
    const { operation, partitions } = actions.find((each) => each.operation === chosen)!;
    deps = { ...deps, operation, options: { ...deps.options, partitions } };
    document = values!;
  }
  if (deps.operation === 'insert')
    return yield* insertOrOverwrite(documentOf(document, 'INSERT', deps), deps, run);

  // Find the partition and the entity that the row names.
  const clause = clauses[deps.operation];
  const naming = deps.key === undefined ? document : valueOf(deps.key, row, run);
  let key = naming instanceof Promise ? yield* awaited(naming) : naming;
  if (deps.options.partitions !== undefined && deps.options.isStatement === true) {
    const id = splitEntityId(key as string)!;
    deps = inPartition(deps, id.collection);
    key = id.key;
  } else if (deps.options.partitions !== undefined)
    deps = yield* awaited(inPartitionOf(key, clause, deps, run));
  const { operation, collection, options, root } = deps;
  const target =
    deps.targets?.get(key) ?? mustTarget(key, collection, clause, run.writer(collection));

  // SQL changes a row at most once, whereas AQL may write a document twice.
  if (options.isStatement === true || runsCode(collection)) {
    const asking = run.transaction.snapshot?.writerOf(collection, target.uuid);
    const writer = asking instanceof Promise ? yield* awaited(asking) : asking;
    if (writer === 'nested') throw alreadyModified();
    if (writer === 'own' && options.isStatement === true) {
      if (actions !== undefined) throw affectedTwice('MERGE');
      return { isSkipped: true };
    }
  }

  const writeOptions = {
    ifVersion: options.ignoreRevs ? undefined : ifVersionOf(key),
    key: target.key,
    root,
    columns: actions?.find((each) => each.operation === operation)?.columns,
    // In PostgreSQL 15, MERGE and ON CONFLICT compute all generated columns.
    keepsGenerated: options.isStatement === true && actions === undefined,
  };
  if (operation === 'update' || operation === 'replace')
    return yield* writeChange(
      operation,
      target,
      changesOf(document, clause, deps),
      writeOptions,
      deps,
      run,
    );
  return yield* awaited(run.writer(collection).remove(target.uuid, writeOptions));
}

export function valueOf(code: Evaluate, row: Row, run: Execution): Value | Promise<Value> {
  return run.evaluateFor(code, row);
}

/** Updates or replaces a document, unless `versionAttribute` shows that the change is older than the stored one. */
export function* writeChange(
  operation: 'update' | 'replace',
  target: Target,
  change: ValueObject,
  writeOptions: Pick<WriteOptions, 'ifVersion' | 'key' | 'root' | 'columns' | 'keepsGenerated'>,
  { collection, options }: Routing,
  run: Execution,
): Task<Outcome> {
  const { versionAttribute, keepNull, mergeObjects } = options;
  if (versionAttribute !== undefined) {
    const current = yield* awaited(
      run.transaction.at(undefined).reader(collection).get(target.uuid),
    );
    if (current !== undefined && isOutdated(change, current, versionAttribute))
      return { skipped: true, before: current };
  }
  const { ifVersion, key, root, columns, keepsGenerated } = writeOptions;
  const writing =
    operation === 'replace'
      ? run.writer(collection).replace(target.uuid, change, writeOptions)
      : run.writer(collection).update(target.uuid, change, {
          ifVersion,
          key,
          root,
          columns,
          keepsGenerated,
          removeNulls: !keepNull,
          mergeObjects,
        });
  try {
    return writing instanceof Promise ? yield* awaited(writing) : writing;
  } catch (error) {
    if (options.isStatement !== true) throw error;
    throw yield* awaited(
      asSqlViolation(error, { collection, written: change, key: target.key }, run.transaction),
    );
  }
}

function isOutdated(change: ValueObject, current: StoredRecord, attribute: string): boolean {
  const next = change[attribute];
  const now = current.read({ steps: [attribute] });
  return isNumber(next) && isNumber(now) && next <= now;
}

/** INSERT with an `overwriteMode`, which determines how an existing key is handled. */
function* insertOrOverwrite(
  document: ValueObject,
  deps: ModifyDeps,
  run: Execution,
): Task<Outcome> {
  const { collection, options } = deps;
  try {
    const inserting = run.writer(collection).insert(document);
    return inserting instanceof Promise ? yield* awaited(inserting) : inserting;
  } catch (error) {
    if (!hasCode(error, 'KEY_EXISTS') || options.overwriteMode === 'conflict') {
      if (options.isStatement !== true) throw error;
      throw yield* awaited(
        asSqlViolation(error, { collection, written: document }, run.transaction),
      );
    }
    if (options.overwriteMode === 'ignore') return { skipped: true, before: undefined };
    // The key of a row can come from its primary key.
    const named = collection.sql === undefined ? document : (error.details['key'] as string);
    const target = mustTarget(named, collection, 'INSERT');
    const change = changesOf(document, 'INSERT', deps);
    return yield* writeChange(options.overwriteMode, target, change, {}, deps, run);
  }
}

/** Sets OLD and NEW (null if absent) and counts the write. */
export function finishRow(
  row: Row,
  outcome: Outcome,
  registers: Pick<ModifyDeps, 'old' | 'new' | 'options'>,
  run: Execution,
): Row {
  const skipped = 'skipped' in outcome;
  if (skipped) run.counters.writesIgnored++;
  else if (registers.options.isUncounted !== true) run.counters.writesExecuted++;
  if (!skipped && outcome.isMerged === true) {
    const time = tryFormatIso(outcome.after!.read({ steps: ['time'] }) as number);
    run.context.warn(
      'INVALID_POINT',
      `The point at ${time} replaced another point of its series in the same millisecond. Times are kept in whole milliseconds: tell such points apart with a tag.`,
    );
  }
  const after = skipped ? outcome.before : outcome.after;
  if (registers.old !== undefined) row[registers.old] = documentIn(outcome.before, run);
  if (registers.new !== undefined) row[registers.new] = documentIn(after, run);
  return row;
}

export function documentIn(record: StoredRecord | undefined, run: Execution): Value {
  if (record === undefined) return null;
  run.returnedBytes += record.byteLength;
  run.memory.charge(record.byteLength);
  return record.document();
}

/** A smaller write reports no progress, so that the statements of a trigger do not hide that of their caller. */
const reportedRowsMin = 100;

/** Shows the progress of a write in the lists of running queries and of sessions. */
export function reportWrites(run: Execution, rows: number = run.counters.writesExecuted): void {
  if (rows >= reportedRowsMin) run.report(`${rows} rows written`);
}

/** Releases the memory of OLD and NEW, and of the values that a program has computed, once their rows have been passed on. */
export function releaseReturned(run: Execution): void {
  run.memory.release(run.returnedBytes);
  run.returnedBytes = 0;
}
