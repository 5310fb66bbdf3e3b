// The data model of a collection is the access method of its table, and the other parts of its declaration are storage
// parameters. This file lists them, so that pg_dump writes the statements that ddl/models.ts reads.

import { stringifyJson } from '@themisdb/protocol';
import { belongsToCollection, isPersistent, vectorSpecOf } from '@themisdb/storage';
import {
  declaredFields,
  type Catalog,
  type CollectionInfo,
  type GraphInfo,
  type IndexInfo,
  isCompiled,
} from '@themisdb/catalog';
import { equalValues } from '@themisdb/base';

export const tableMethods: readonly string[] = ['heap', 'document', 'edge', 'timeseries', 'vector'];

export function tableMethodOf({ columns, type, model }: CollectionInfo): string {
  if (columns !== undefined) return 'heap';
  return type === 'edge' ? type : tableMethods.includes(model) ? model : 'document';
}

/** Each is `name=value`. */
export function tableOptions(
  collection: CollectionInfo,
  graphs: readonly GraphInfo[],
): string[] | undefined {
  const { shardKey, disjoint, retention, schema, model, sql, encryption } = collection;
  const memberships = graphs.flatMap(({ name, edgeDefinitions, orphanCollections: orphans }) =>
    edgeDefinitions
      .filter((each) => each.collection === collection.name)
      .map(
        ({ from, to, onDelete }) =>
          `${name}: ${from.join(', ')} -> ${to.join(', ')}${orphans.length > 0 ? ` + ${orphans.join(', ')}` : ''}${onDelete ? ' ON DELETE CASCADE' : ''}`,
      ),
  );
  const options = Object.entries({
    shard_key: shardKey,
    disjoint,
    urn_model: model === 'graph' ? model : undefined,
    retention,
    encryption: encryption && JSON.stringify({ fields: encryption.fields, keys: encryption.keys }),
    metric: vectorSpecOf(collection)?.metric,
    graphs: memberships.join('; ') || undefined,
    json_schema: schema && stringifyJson(schema.rule),
    json_schema_level: schema?.level === 'strict' ? undefined : schema?.level,
    json_schema_message: schema?.message,
  }).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  options.push(...(sql?.tuning?.options ?? []));
  return options.length === 0 ? undefined : options;
}

/** Whether the field of an index is an expression of AQL, or expands an array. */
export function isAqlField(field: string): boolean {
  return /[([]/.test(field) && !isCompiled(field);
}

/** The parameter `definition` of an index that SQL cannot express otherwise. */
export function indexDefinitionOption(
  collection: CollectionInfo,
  index: IndexInfo,
  catalog: Catalog,
): string | undefined {
  const { type, unique, sparse, global = false, deduplicate, storedValues, params } = index;
  const fields = declaredFields(collection, index);
  const isNeeded =
    type === 'text' ||
    (isPersistent(index) &&
      (fields.some(isAqlField) ||
        storedValues.length > 0 ||
        fields.join() !== index.fields.join()));
  if (!isNeeded || belongsToCollection(collection, index)) return undefined;
  const analyzerNames = catalog
    .analyzers(collection.namespace)
    .filter(({ definition }) => equalValues(definition, params['analyzer'] ?? null))
    .map(({ name }) => name);
  return `definition=${stringifyJson({ type, fields, unique, sparse, global, deduplicate, storedValues, params, ...(analyzerNames.length > 0 && { analyzerNames }) })}`;
}
