import { hasCode, isThemisError } from '@themisdb/base';
import { partitionTree, type Catalog, type CollectionInfo } from '@themisdb/catalog';
import { themisError, type ErrorCode } from '@themisdb/protocol';

/**
 * Rewrites a write error so that it names no collection that the principal may not read. Constraints
 * such as foreign keys are checked without regard to permissions, so their errors can name any
 * collection.
 */
export function withoutHiddenNames(
  error: unknown,
  written: CollectionInfo,
  visible: Catalog,
): unknown {
  if (!isThemisError(error)) return error;
  const { collection, column, constraint, references, graphs } = error.details as {
    collection?: string;
    column?: string;
    constraint?: string;
    references?: { collection: string };
    graphs?: readonly string[];
  };
  const { namespace, name } = written;
  const own = partitionTree(written, visible).map((each) => each.name);
  const isHidden = (other?: string): boolean =>
    other !== undefined && !own.includes(other) && visible.find(namespace, other) === undefined;
  if (isHidden(collection))
    return themisError(error.code as ErrorCode, {
      message: `entities that you may not read still refer to this entity of ${name}`,
      details: { collection: name },
    });
  if (isHidden(references?.collection))
    return themisError('FOREIGN_KEY_VIOLATION', {
      message: `this write breaks the foreign key ${collection}.${column ?? constraint}, which leads to a collection that you may not read`,
      details: { collection: collection!, column: column! },
    });
  if (graphs !== undefined && hasCode(error, 'INVALID_EDGE'))
    return themisError('INVALID_EDGE', {
      message: `no graph of "${name}" connects the collections of this edge; GET /graphs shows what they connect`,
      details: { attribute: '_from' },
    });
  return error;
}
