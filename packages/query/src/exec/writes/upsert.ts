import {
  isArray,
  isObject,
  type Value,
  type Awaitable,
  type Task,
  awaited,
  perform,
} from '@themisdb/base';
import { sqlNameOf, type CollectionInfo } from '@themisdb/catalog';
import { uuidOfKey } from '@themisdb/sharding';
import { type Evaluate, compileCode } from '@themisdb/expression';
import {
  type ModifyOptions,
  type Pipeline,
  type UpsertNode,
  writeEventsOf,
} from '@themisdb/planner';
import { sqlError } from '@themisdb/sql';
import { alreadyModified } from '@themisdb/storage';
import { openChain, type Chain } from '../chain.ts';
import type { Layout } from '../layout.ts';
import {
  finishRow,
  ignore,
  isWritten,
  releaseReturned,
  valueOf,
  writeChange,
  type Outcome,
} from './modify.ts';
import type { Batch, Batches, Operator, Row, Execution } from '../operator.ts';
import { asSqlViolation, affectedTwice } from './statement-writes.ts';
import { changesOf, documentOf } from './write-target.ts';
import { type Routing, inPartitionOf } from './partition-writes.ts';

/** Returns the first result of a pipeline for one row, which it does not change. */
export type FirstResult = (row: Row, run: Execution) => Awaitable<Value | undefined>;

export interface UpsertDeps {
  readonly nodeId: number;
  readonly collection: CollectionInfo;
  /** Finds the matching document. */
  readonly search: FirstResult;
  readonly insert: Evaluate;
  /** Computes the update or the replacement. */
  readonly modify: FirstResult;
  readonly modifyKind: 'update' | 'replace';
  /** Set for ON CONFLICT DO NOTHING. */
  readonly onlyInserts: boolean;
  /** The attributes that the update sets, if they are known. */
  readonly assigned: readonly string[] | undefined;
  readonly options: ModifyOptions;
  /** The register for OLD, which holds the matched document while `modify` runs. */
  readonly old: number;
  readonly new: number | undefined;
}

/** UPSERT. It runs row by row, so that each row sees the inserts of earlier rows. */
export function makeUpsert(deps: UpsertDeps): Operator {
  return { nodeId: deps.nodeId, open: (input, run) => upsertRows(input, deps, run) };
}

async function* upsertRows(input: Batches, deps: UpsertDeps, run: Execution): Batches {
  for await (const batch of input) {
    const out: Batch = [];
    for (const row of batch) {
      if ((await perform(upsertRow(row, deps, run))) !== undefined) out.push(row);
      const spilling = run.transaction.writer(deps.collection).makeRoom();
      if (spilling !== undefined) await spilling;
      if (run.checkpoint()) await run.pause();
    }
    if (out.length > 0) yield out;
    releaseReturned(run);
  }
}

/** Compiles the parts of an upsert, and declares its OLD and NEW. */
export function upsertDepsOf(
  node: UpsertNode,
  layout: Layout,
  compile: (nodes: Pipeline) => FirstResult,
): UpsertDeps {
  const { id: nodeId, collection, modifyKind, options } = node;
  const search = compile(node.search);
  const insert = compileCode(node.insert, layout).run;
  const old = layout.declare(node.old);
  const [, update] = writeEventsOf([node]);
  return {
    nodeId,
    collection,
    search,
    insert,
    old,
    modify: compile(node.modify),
    modifyKind,
    onlyInserts: update === undefined,
    assigned: update?.columns,
    options,
    new: layout.declare(node.new),
  };
}

/** Returns undefined if the row was skipped. */
export function* upsertRow(row: Row, deps: UpsertDeps, run: Execution): Task<Row | undefined> {
  let outcome: Outcome | undefined;
  try {
    outcome = yield* writeRow(row, deps, run);
  } catch (error) {
    ignore(error, deps.options, run);
  }
  return isWritten(outcome) ? finishRow(row, outcome, deps, run) : undefined;
}

function* writeRow(row: Row, deps: UpsertDeps, run: Execution): Task<Outcome | undefined> {
  const { transaction } = run;
  const isSql = deps.options.isStatement === true;
  const match = (yield* awaited(run.withNewestWrites(() => deps.search(row, run)))) ?? null;
  // See `UpsertNode.search`. No expression of the statement may see a hidden row.
  const hidden = isArray(match) ? { row: match[0], isTestable: match[1] === true } : undefined;
  const found = hidden === undefined ? match : hidden.row;
  row[deps.old] = hidden === undefined ? match : null;
  if (!isObject(found)) {
    const written = documentOf(yield* awaited(valueOf(deps.insert, row, run)), 'UPSERT', deps);
    if (!isSql) return yield* awaited(run.writer(deps.collection).insert(written));
    try {
      return yield* awaited(run.writer(deps.collection).insert(written, { step: 'accept' }));
    } catch (error) {
      throw yield* awaited(asSqlViolation(error, { collection: deps.collection, written }, run));
    }
  }
  const table: Routing =
    deps.options.partitions === undefined
      ? deps
      : yield* awaited(inPartitionOf(found, 'UPSERT', deps, run));
  const { collection, root } = table;
  const key = found['_key'] as string;
  const uuid = uuidOfKey(collection, key);
  if (
    isSql &&
    !deps.onlyInserts &&
    (yield* awaited(transaction.snapshot!.writerOf(collection, uuid))) !== undefined
  )
    throw affectedTwice('ON CONFLICT DO UPDATE');
  // As in PostgreSQL, DO UPDATE locks the row before it looks at the condition.
  if (isSql && deps.onlyInserts) run.writer(collection).noteConflictingRow(uuid, found);
  else if (isSql) run.writer(collection).chooseRow(uuid, deps.assigned);
  if (hidden !== undefined) {
    if (hidden.isTestable && (yield* awaited(deps.modify(row, run))) === undefined)
      return undefined;
    throw sqlError(
      '42501',
      `new row violates row-level security policy (USING expression) for table "${sqlNameOf(deps.collection)}"`,
    );
  }
  const { writes } = transaction;
  const result = yield* awaited(deps.modify(row, run));
  if (result === undefined) return undefined;
  if (
    isSql &&
    transaction.writes !== writes &&
    (yield* awaited(transaction.snapshot!.writerOf(collection, uuid))) !== undefined
  )
    throw alreadyModified();
  const outcome = yield* writeChange(
    deps.modifyKind,
    { uuid, key },
    changesOf(result, 'UPSERT', deps),
    { root },
    table,
    run,
  );
  if (
    root !== undefined &&
    'after' in outcome &&
    outcome.after!.read({ steps: ['_id'] }) !==
      `${collection.name}/${outcome.after!.read({ steps: ['_key'] })}`
  )
    throw sqlError('0A000', 'invalid ON UPDATE specification', {
      detail: 'The result tuple would appear in a different partition than the original tuple.',
    });
  return outcome;
}

/** A `FirstResult` by operators. */
export async function firstResult(
  chain: Chain,
  row: Row,
  run: Execution,
): Promise<Value | undefined> {
  for await (const batch of openChain(chain, row.slice(), run)) {
    return batch[0]![chain.result!]!;
  }
  return undefined;
}
