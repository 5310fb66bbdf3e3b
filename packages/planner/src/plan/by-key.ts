import { rowLockModes, runsCode, type LockIntent, type LockMode } from '@themisdb/storage';
import { isMovable, needsSession } from '@themisdb/expression';
import type { Expression } from './expression.ts';
import type { Pipeline, PlanNode, ScanNode } from './node.ts';
import { conjuncts } from './rewrite.ts';
import { variablesOf } from './variables.ts';
import { hasEffect } from './write-events.ts';

/** An SQL statement that writes or locks one row, and whose only condition is that row's primary key. */
export interface StatementByKey extends LockIntent {
  /** The lookup of the row. An insert has none. */
  readonly scan: ScanNode | undefined;
}

/** Recognizes a statement that can lock its row before it reads it. */
export function statementByKey(root: Pipeline): StatementByKey | undefined {
  const scan = root[0]?.type === 'scan' ? root[0] : undefined;
  const [action, ...rest] = root
    .slice(scan === undefined ? 0 : 1)
    .filter((node) => node.type !== 'let' && !keepsFirstRow(node));
  if (!rest.every(({ type }) => type === 'return')) return undefined;
  if (scan !== undefined && !isByKeyOnly(scan)) return undefined;
  if (action?.type === 'filter') {
    const mode = scan && awaitedMode(root, action.condition, scan);
    return mode && { scan, mode, isBlind: false };
  }
  if (action?.type !== 'modify' || action.options.isStatement !== true) return undefined;
  if ((action.options.partitions ?? action.options.actions) !== undefined) return undefined;
  const { operation, collection, document } = action;
  const mode = operation === 'remove' ? 'remove' : 'no key update';
  if (operation === 'insert')
    return scan === undefined
      ? { scan, mode, isBlind: rest.length === 0 && !runsCode(collection) }
      : undefined;
  if (scan?.collection.id !== collection.id) return undefined;
  const isBlind =
    root.length === 2 &&
    !runsCode(collection) &&
    document !== undefined &&
    isMovable(document) &&
    !needsSession(document);
  return { scan, mode, isBlind };
}

/** Whether a node is a LIMIT that has no effect on a single row. */
export function keepsFirstRow(node: PlanNode): boolean {
  if (node.type !== 'limit' || node.offset !== undefined || node.fullCount) return false;
  const { count } = node;
  return count.type === 'Number' && Number.isInteger(count.value) && (count.value as number) >= 1;
}

/** Whether a node requests the lock on a row for a clause such as FOR UPDATE. */
export function isLockCall(node: PlanNode): boolean {
  return (
    node.type === 'let' &&
    node.value.type === 'Call' &&
    node.value.routine.signature.name === 'lock_row'
  );
}

/** Returns the mode of a locking clause without NOWAIT and SKIP LOCKED. See bind-locking.ts. */
function awaitedMode(
  root: Pipeline,
  condition: Expression,
  { collection }: ScanNode,
): LockMode | undefined {
  const [node, ...otherCalls] = root.filter(hasEffect);
  if (node?.type !== 'let' || otherCalls.length > 0) return undefined;
  if (condition.type !== 'Reference' || condition.name !== node.variable) return undefined;
  const call = node.value;
  if (call.type !== 'Call' || !isLockCall(node)) return undefined;
  const [id, , mode, policy] = call.arguments.map((each) =>
    each.type === 'Number' || each.type === 'String' ? each.value : undefined,
  );
  return id === collection.id && policy === 'wait'
    ? rowLockModes.find((each) => each === mode)
    : undefined;
}

function isByKeyOnly({ access, collection, filters, variable }: ScanNode): boolean {
  if (access.type !== 'primary' || access.many) return false;
  const columns = collection.sql?.primaryKey?.columns ?? [];
  const isKeyEqual = (column: Expression, value: Expression): boolean =>
    column.type === 'Member' &&
    column.object.type === 'Reference' &&
    column.object.name === variable &&
    columns.includes(column.name) &&
    !variablesOf(value).has(variable);
  const terms = filters.flatMap(conjuncts);
  // A second equality on one column can reject the row.
  return (
    terms.length <= columns.length &&
    terms.every(
      (term) =>
        term.type === 'Binary' &&
        term.operator === '==' &&
        (isKeyEqual(term.left, term.right) || isKeyEqual(term.right, term.left)),
    )
  );
}
