import { hasCode, isThemisError, type ThemisError } from '@themisdb/base';
import {
  isAudited,
  shownNameIn,
  shownNameOf,
  partitionTree,
  type Catalog,
  type CollectionInfo,
} from '@themisdb/catalog';
import { themisError, type ErrorCode } from '@themisdb/protocol';

/**
 * Rewrites a write error so that it has no name or value of a collection that the principal may not read. Constraints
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
      message: `entities that you may not read still refer to this entity of ${shownNameOf(written)}`,
      details: { collection: name },
    });
  if (isHidden(references?.collection))
    return themisError('FOREIGN_KEY_VIOLATION', {
      message: `this write breaks the foreign key ${shownNameIn(visible, namespace, collection!)}.${column ?? constraint}, which leads to a collection that you may not read`,
      details: { collection: collection!, column: column! },
    });
  if (graphs !== undefined && hasCode(error, 'INVALID_EDGE'))
    return themisError('INVALID_EDGE', {
      message: `no graph of "${shownNameOf(written)}" connects the collections of this edge; GET /graphs shows what they connect`,
      details: { attribute: '_from' },
    });
  if (visible.reader?.readsAllOf(written) !== false)
    return withoutHiddenValues(error, visible, namespace);
  return withoutValues(error);
}

/** Removes the values from the violation of a constraint, unless the principal may read all rows of its table. */
export function withoutHiddenValues(
  error: unknown,
  { reader }: Catalog,
  namespace: string,
): unknown {
  if (reader === undefined || !isThemisError(error)) return error;
  const name = error.details['collection'];
  const table = typeof name === 'string' ? reader.whole.find(namespace, name) : undefined;
  return table === undefined || reader.readsAllOf(table) ? error : withoutValues(error);
}

/** The action of a foreign key changes rows without an entry in the audit log, so its errors must not quote them. */
export function withoutAuditedRow(error: unknown, catalog: Catalog, namespace: string): unknown {
  if (!hasCode(error, 'SCHEMA_VIOLATION')) return error;
  const name = error.details['collection'];
  const table = typeof name === 'string' ? catalog.find(namespace, name) : undefined;
  return table !== undefined && isAudited(table, catalog) ? withoutValues(error) : error;
}

function withoutValues(error: ThemisError): ThemisError {
  if (!error.code.endsWith('_VIOLATION')) return error;
  const { detail: _detail, holder: _holder, ...details } = error.details;
  const { index } = details;
  const message =
    typeof index === 'string'
      ? `another entity has these values already, and index "${index}" is unique`
      : error.message;
  return themisError(error.code as ErrorCode, { message, details });
}
