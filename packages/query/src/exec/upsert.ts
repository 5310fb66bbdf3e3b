import { isObject, type Value } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/storage';
import { uuidOfKey } from '@themisdb/sharding';
import type { Evaluate } from '../runtime/contract.ts';
import type { ModifyOptions } from '../plan/node.ts';
import { openChain, type Chain } from './chain.ts';
import { finishRow, ignoring, valueOf, writeChange, type Outcome } from './modify.ts';
import type { Batch, Batches, Operator, Row, Run } from './operator.ts';
import { readFirst } from './spill/spool.ts';
import { changesOf, documentOf } from './write-target.ts';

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
  readonly options: ModifyOptions;
  /** The register for OLD, which holds the matched document while `modify` runs. */
  readonly old: number;
  readonly new: number | undefined;
}

/** UPSERT. It runs row by row, so that each row sees the inserts of earlier rows. */
export function makeUpsert(deps: UpsertDeps): Operator {
  return { nodeId: deps.nodeId, open: (input, run) => upsertRows(input, deps, run) };
}

async function* upsertRows(input: Batches, deps: UpsertDeps, run: Run): Batches {
  for await (const batch of readFirst(input, run, deps.nodeId)) {
    const out: Batch = [];
    for (const row of batch) {
      const outcome = await ignoring(deps.options, run, () => upsertRow(row, deps, run));
      if (outcome !== undefined) out.push(finishRow(row, outcome, deps, run));
      if (run.checkpoint()) await run.pause();
    }
    if (out.length > 0) yield out;
  }
}

async function upsertRow(row: Row, deps: UpsertDeps, run: Run): Promise<Outcome> {
  const { collection, options } = deps;
  const found = await firstResult(deps.search, row, run);
  row[deps.old] = found;
  if (!isObject(found)) {
    const document = documentOf(await valueOf(deps.insert, row, run), 'UPSERT');
    return run.transaction.insert(collection, document);
  }
  const uuid = uuidOfKey(collection, found['_key'] as string);
  const change = changesOf(await firstResult(deps.modify, row, run), 'UPSERT');
  return writeChange(deps.modifyKind, { uuid }, change, {}, { collection, options }, run);
}

async function firstResult(chain: Chain, row: Row, run: Run): Promise<Value> {
  for await (const batch of openChain(chain, row.slice(), run)) {
    return batch[0]![chain.result!]!;
  }
  return null;
}
