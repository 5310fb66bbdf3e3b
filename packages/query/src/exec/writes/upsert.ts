import { isObject, type Value } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { uuidOfKey } from '@themisdb/sharding';
import type { Evaluate } from '@themisdb/expression';
import type { ModifyOptions } from '@themisdb/planner';
import { openChain, type Chain } from '../chain.ts';
import {
  finishRow,
  ignoring,
  isWritten,
  releaseReturned,
  valueOf,
  writeChange,
  type Outcome,
} from './modify.ts';
import type { Batch, Batches, Operator, Row, Run } from '../operator.ts';
import { destinationOf, inPartition } from './partition-writes.ts';
import { readFirst } from '../spill/spool.ts';
import { asSqlViolation, asStatement } from './statement-writes.ts';
import { changesOf, documentOf } from './write-target.ts';
import { WrittenKeys } from './written-once.ts';

export interface UpsertDeps {
  readonly nodeId: number;
  readonly collection: CollectionInfo;
  /** The operators that search for the matching document, which they put in the chain's result register. */
  readonly search: Chain;
  readonly insert: Evaluate;
  /**
   * The operators that compute the update or replacement, which they put in the chain's result register.
   */
  readonly modify: Chain;
  readonly modifyKind: 'update' | 'replace';
  /** Set for a partition of the table that the statement names. Its triggers have not seen the proposed row. */
  readonly isRouted?: boolean;
  readonly options: ModifyOptions;
  /** The register for OLD, which holds the matched document while `modify` runs. */
  readonly old: number;
  readonly new: number | undefined;
}

/** UPSERT. It runs row by row, so that each row sees the inserts of earlier rows. */
export function makeUpsert(deps: UpsertDeps): Operator {
  const { nodeId, collection, options } = deps;
  if (options.isStatement !== true)
    return { nodeId, open: (input, run) => upsertRows(input, deps, run) };
  return {
    nodeId,
    open: (input, run) => asStatement(upsertRows(input, deps, run), collection, run),
  };
}

async function* upsertRows(input: Batches, deps: UpsertDeps, run: Run): Batches {
  const written =
    deps.options.isStatement === true
      ? new WrittenKeys('ON CONFLICT DO UPDATE', run, deps.nodeId)
      : undefined;
  let rows = 0;
  try {
    for await (const batch of readFirst(input, run, deps.nodeId)) {
      const out: Batch = [];
      for (const row of batch) {
        const outcome = await ignoring(deps.options, run, () => upsertRow(row, deps, run, written));
        if (isWritten(outcome)) {
          out.push(finishRow(row, outcome, deps, run));
          const adding =
            'after' in outcome && written?.add(outcome.after!.read({ steps: ['_key'] }));
          if (adding instanceof Promise) await adding;
        }
        const spilling = ++rows > 1 ? run.transaction.spill(deps.collection) : undefined;
        if (spilling !== undefined) await spilling;
        if (run.checkpoint()) await run.pause();
      }
      if (out.length > 0) yield out;
      releaseReturned(run);
    }
    if (rows > 1) await written?.finish();
  } finally {
    written?.close();
  }
}

const proposed = { isProposed: true };

/** @param written For an SQL statement, the keys that it has written. */
async function upsertRow(
  row: Row,
  deps: UpsertDeps,
  run: Run,
  written: WrittenKeys | undefined,
): Promise<Outcome | undefined> {
  const { collection, options } = deps;
  if (options.partitions !== undefined) {
    const [name, document] = destinationOf(await valueOf(deps.insert, row, run));
    return await upsertRow(
      row,
      { ...inPartition(deps, name), insert: () => document, isRouted: true },
      run,
      written,
    );
  }
  const found = (await firstResult(deps.search, row, run)) ?? null;
  row[deps.old] = found;
  if (!isObject(found)) {
    const document = documentOf(await valueOf(deps.insert, row, run), 'UPSERT', deps);
    const inserting = run.transaction.insert(
      collection,
      document,
      written && !deps.isRouted ? proposed : undefined,
    );
    if (written === undefined || !(inserting instanceof Promise)) return inserting;
    return inserting.catch(async (error: unknown) => {
      throw await asSqlViolation(error, { collection, written: document }, run);
    });
  }
  const key = found['_key'] as string;
  const result = await firstResult(deps.modify, row, run);
  if (result === undefined) {
    if (written !== undefined)
      run.transaction.noteObstacle(collection, uuidOfKey(collection, key), found);
    return undefined;
  }
  written?.mustNotBeRecent(key);
  const target = { uuid: uuidOfKey(collection, key), key };
  return writeChange(
    deps.modifyKind,
    target,
    changesOf(result, 'UPSERT', deps),
    {},
    { collection, options },
    run,
  );
}

async function firstResult(chain: Chain, row: Row, run: Run): Promise<Value | undefined> {
  for await (const batch of openChain(chain, row.slice(), run)) {
    return batch[0]![chain.result!]!;
  }
  return undefined;
}
