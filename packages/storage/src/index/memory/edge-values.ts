import type { Value } from '@themisdb/base';
import type { CollectionInfo, ColumnSpec, IndexInfo } from '@themisdb/catalog';
import type { LinkColumn } from '../../contract/adjacency.ts';
import { keyOfPrimaryKey } from '../../format/primary-key.ts';

/** The `_id` of the vertex that a stored value names, or null. Without a link, the value is that id. */
export function vertexId(end: LinkColumn | undefined, value: Value): string | null {
  if (end === undefined || value === null) return value as string | null;
  const { idPrefix, shardKeyAt } = end;
  return `${idPrefix}${shardKeyAt === undefined ? (value as string) : keyOfPrimaryKey([value], shardKeyAt)}`;
}

/** The weight that a stored value stands for. Columns store long decimals and infinities as strings, and a float's -Infinity as false. */
export function edgeWeight({ columns }: CollectionInfo, attribute: string, stored: Value): Value {
  if (typeof stored !== 'string' && stored !== false) return stored;
  const column = columns?.find(({ name }) => name === attribute);
  const weight = stored === false ? -Infinity : Number(stored);
  return column !== undefined && holdsNumbers(column) && !Number.isNaN(weight) ? weight : stored;
}

export function holdsNumbers({ type, sql }: ColumnSpec): boolean {
  return type === 'int' || type === 'float' || type === 'decimal' || sql?.type === 'numeric';
}

/** Whether an index starts with the attribute and has exactly one entry per edge. */
export function isEdgeIndex(index: IndexInfo, attribute: string): boolean {
  const [first] = index.paths;
  return (
    index.type === 'persistent' &&
    index.state === 'ready' &&
    first?.steps.length === 1 &&
    first.steps[0] === attribute &&
    index.paths.every(({ expandAfter, expression }) => (expandAfter ?? expression) === undefined) &&
    (!index.sparse || index.paths.length === 1)
  );
}
