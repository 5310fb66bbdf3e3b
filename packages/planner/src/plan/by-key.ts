import { runsCode, type WriteIntent } from '@themisdb/storage';
import { isMovable, needsSession } from '@themisdb/expression';
import type { Expression } from './expression.ts';
import type { Pipeline, ScanNode } from './node.ts';
import { conjuncts } from './rewrite.ts';
import { variablesOf } from './variables.ts';

/** An SQL statement that writes one row, and whose only condition is that row's primary key. */
export interface WriteByKey extends WriteIntent {
  /** The lookup of the row. An insert has none. */
  readonly scan: ScanNode | undefined;
}

/** Recognizes a write by key, which can lock its row before it reads it. */
export function writeByKey(root: Pipeline): WriteByKey | undefined {
  const scan = root[0]?.type === 'scan' ? root[0] : undefined;
  const [write, ...rest] = root
    .slice(scan === undefined ? 0 : 1)
    .filter(({ type }) => type !== 'let');
  if (write?.type !== 'modify' || write.options.isStatement !== true) return undefined;
  if ((write.options.partitions ?? write.options.actions) !== undefined) return undefined;
  if (!rest.every(({ type }) => type === 'return')) return undefined;
  const { operation, collection, document } = write;
  if (operation === 'insert')
    return scan === undefined
      ? { scan, isRemoval: false, isBlind: rest.length === 0 && !runsCode(collection) }
      : undefined;
  if (scan?.collection.id !== collection.id || !isByKeyOnly(scan)) return undefined;
  const isBlind =
    root.length === 2 &&
    !runsCode(collection) &&
    document !== undefined &&
    isMovable(document) &&
    !needsSession(document);
  return { scan, isRemoval: operation === 'remove', isBlind };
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
  return filters
    .flatMap(conjuncts)
    .every(
      (term) =>
        term.type === 'Binary' &&
        term.operator === '==' &&
        (isKeyEqual(term.left, term.right) || isKeyEqual(term.right, term.left)),
    );
}
