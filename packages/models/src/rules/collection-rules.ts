import type { ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { runsCode, type CollectionRules } from '@themisdb/storage';
import type { Catalog, CollectionInfo } from '@themisdb/catalog';
import type { CompileRowExpression } from '../contract/row-expressions.ts';
import { schemaRules } from '../document/schema-rules.ts';
import { edgeRules, vertexRules } from '../graph/edge-rules.ts';
import { columnRules } from '../relational/column-rules.ts';
import { foreignKeyRules } from '../relational/foreign-keys.ts';
import { partitionRules } from '../relational/partition-rules.ts';
import { duplicateKey, mustNotBeMaterialized } from '../relational/sql-rules.ts';
import { serialRules } from '../relational/serial-columns.ts';

/** The rules of a collection for its model, which storage runs on every write. */
export function collectionRules(
  collection: CollectionInfo,
  catalog: Catalog,
  compile: CompileRowExpression = refuseExpression,
): CollectionRules | undefined {
  // A hidden collection receives existing rows, which must not be treated as new ones. Its migration converts and
  // checks them itself.
  if (collection.state === 'hidden') return undefined;
  if (collection.sql?.view?.materialized !== undefined)
    return { afterWrite: () => Promise.resolve(collection).then(mustNotBeMaterialized) };
  if (collection.sql?.partitioning !== undefined)
    return { ...partitionRules(collection, catalog, compile), ...serialRules(collection, catalog) };
  const parts: CollectionRules[] = [];
  if (collection.columns !== undefined)
    parts.push(columnRules(collection, collection.columns, compile));

  if (collection.schema !== undefined) parts.push(schemaRules(collection, collection.schema));
  const edges = edgeRules(collection, catalog);
  if (edges !== undefined) parts.push(edges);
  const vertices = vertexRules(collection, catalog);
  if (vertices !== undefined) parts.push(vertices);
  const foreignKeys = foreignKeyRules(collection, catalog);
  if (foreignKeys !== undefined) parts.push(foreignKeys);
  if (parts.length === 0 && !runsCode(collection)) return undefined;
  return {
    ...(runsCode(collection) && {
      complete:
        collection.columns === undefined
          ? (document) => document
          : columnRules(collection, collection.columns, compile, false).prepare,
    }),
    ...combine(parts),
    ...serialRules(collection, catalog),
    duplicate: ({ name, keys }, row) =>
      duplicateKey(
        collection,
        name,
        keys.map(({ column }) => column),
        row,
      ),
  };
}

function refuseExpression(text: string): never {
  throw themisError('NOT_IMPLEMENTED', {
    message: `this store cannot evaluate the expression ${text}`,
  });
}

type Prepare = NonNullable<CollectionRules['prepare']>;
type AfterWrite = NonNullable<CollectionRules['afterWrite']>;

function combine(parts: readonly CollectionRules[]): CollectionRules {
  const prepares = parts.flatMap((part) => part.prepare ?? []);
  const afters = parts.flatMap((part) => part.afterWrite ?? []);
  return {
    ...(prepares.length > 0 && { prepare: chainPrepare(prepares) }),
    ...(afters.length > 0 && { afterWrite: chainAfterWrite(afters) }),
  };
}

function chainPrepare(steps: readonly Prepare[]): Prepare {
  if (steps.length === 1) return steps[0]!;
  return (document, context) =>
    steps.reduce<ValueObject>((current, step) => step(current, context), document);
}

function chainAfterWrite(steps: readonly AfterWrite[]): AfterWrite {
  return async (transaction, write) => {
    for (const step of steps) await step(transaction, write);
  };
}
