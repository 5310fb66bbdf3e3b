import { shownNameOf } from '@themisdb/catalog';
import { themisError } from '@themisdb/protocol';
import { reference } from './build.ts';
import type { Expression } from './expression.ts';
import type { ModifyNode, Pipeline, Plan, PlanNode, ScanNode } from './node.ts';

/**
 * A write with `commitEvery` runs as two kinds of queries. One `select` query lists the keys of the documents on a
 * snapshot. For each batch of keys, a `write` query then evaluates the conditions again and modifies the documents.
 */
export type BatchStep =
  | { readonly type: 'select' }
  | { readonly type: 'write'; readonly keys: readonly string[]; readonly collectionId: number };

/** The parameter that holds the keys of a `write` step. A query text cannot refer to it. */
export const keysParameter = '#keys';

/** Finds the loop and the write of a pipeline that can run in batches. */
export function batchedWriteOf(
  root: Pipeline,
): { readonly scan: ScanNode; readonly write: ModifyNode } | undefined {
  const at = root.findIndex((node) => !keepsRows(node));
  const [scan, write] = [root[at], root.at(-1)];
  if (scan?.type !== 'scan' || write?.type !== 'modify') return undefined;
  const { collection, key } = write;
  const target = key?.type === 'Member' && key.name === '_key' ? key.object : key;
  const isBatched =
    target?.type === 'Reference' &&
    target.name === scan.variable &&
    collection.id === scan.collection.id &&
    collection.model !== 'timeseries' &&
    root
      .slice(at + 1, -1)
      .every((node) => keepsRows(node) || node.type === 'filter' || picksRows(node));
  return isBatched ? { scan, write } : undefined;
}

function keepsRows({ type }: PlanNode): boolean {
  return type === 'let' || type === 'subquery' || type === 'lookup' || type === 'count';
}

/** Whether the node concerns all rows together, so that it applies only to the selection. */
function picksRows({ type }: PlanNode): boolean {
  return type === 'sort' || type === 'limit';
}

/** Derives the plan of a step from an unoptimized plan with `commitEvery`. */
export function stepPlan(plan: Plan, step: BatchStep): Plan {
  const { scan, write } = batchedWriteOf(plan.root)!;
  const { span } = write.key!;
  if (step.type === 'select') {
    const value: Expression = {
      type: 'Member',
      span,
      object: reference(scan.variable, span),
      name: '_key',
    };
    const root: Pipeline = [
      ...plan.root.slice(0, -1),
      { type: 'return', id: write.id, value, distinct: false },
    ];
    return { ...plan, root, modifies: false, writes: [], commitEvery: undefined };
  }
  if (scan.collection.id !== step.collectionId) {
    throw themisError('COLLECTION_NOT_FOUND', {
      message: `The collection ${shownNameOf(scan.collection)} was replaced or rewritten after the query had selected its documents.`,
    });
  }
  const value = reference(`@${keysParameter}`, span);
  const byKeys: ScanNode = {
    ...scan,
    access: { type: 'primary', attribute: '_key', value, many: true },
    hint: undefined,
  };
  return {
    ...plan,
    root: plan.root
      .filter((node) => !picksRows(node))
      .map((node) => (node === scan ? byKeys : node)),
    parameters: [...plan.parameters, keysParameter],
    commitEvery: undefined,
  };
}
