// The data model of a collection is the access method of its table, and the other parts of its declaration are storage
// parameters. This file lists them, so that pg_dump writes the statements that ddl/models.ts reads.

import { stringifyJson } from '@themisdb/protocol';
import { belongsToCollection, isPersistent, vectorSpecOf } from '@themisdb/storage';
import {
  isWholeByDefault,
  storedNameOf,
  shownNameIn,
  declaredFields,
  type Catalog,
  type CollectionInfo,
  type IndexInfo,
  isCompiled,
} from '@themisdb/catalog';
import { equalValues } from '@themisdb/base';

export const tableMethods: readonly string[] = ['heap', 'document', 'edge', 'timeseries', 'vector'];

export function tableMethodOf({ columns, type, model }: CollectionInfo): string {
  if (columns !== undefined) return 'heap';
  return type === 'edge' ? type : tableMethods.includes(model) ? model : 'document';
}

/** The name of SQL, unless the parameter `graphs` would not read it back, or a dump would take it for another collection. */
function vertexName(stored: string, catalog: Catalog, namespace: string): string {
  const shown = shownNameIn(catalog, namespace, stored);
  const isReadable = !/[,:;>+]|^\s|\s$|\scascade$/i.test(shown);
  return isReadable && storedNameOf(shown, () => undefined) === stored ? shown : stored;
}

function graphsOption(collection: CollectionInfo, catalog: Catalog): string | undefined {
  const list = (names: readonly string[]): string =>
    names.map((name) => vertexName(name, catalog, collection.namespace)).join(', ');
  const memberships = catalog
    .graphs(collection.namespace)
    .flatMap(({ name, edgeDefinitions, orphanCollections: orphans }) =>
      edgeDefinitions
        .filter((each) => each.collection === collection.name)
        .map(
          ({ from, to, onDelete }) =>
            `${name}: ${list(from)} -> ${list(to)}${orphans.length > 0 ? ` + ${list(orphans)}` : ''}${onDelete ? ' ON DELETE CASCADE' : ''}`,
        ),
    );
  return memberships.join('; ') || undefined;
}

/** Each is `name=value`. Without a catalog, `graphs` is left out. */
export function tableOptions(collection: CollectionInfo, catalog?: Catalog): string[] | undefined {
  const { shardKey, disjoint, retention, schema, model, sql, encryption } = collection;
  const options = Object.entries({
    shard_key: shardKey,
    disjoint,
    urn_model: model === 'graph' ? model : undefined,
    retention,
    encryption: encryption && JSON.stringify({ fields: encryption.fields, keys: encryption.keys }),
    metric: vectorSpecOf(collection)?.metric,
    graphs: catalog && graphsOption(collection, catalog),
    json_schema: schema && stringifyJson(schema.rule),
    json_schema_level: schema?.level === 'strict' ? undefined : schema?.level,
    json_schema_message: schema?.message,
    placement: placementOption(collection),
  }).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  options.push(...(sql?.tuning?.options ?? []));
  return options.length === 0 ? undefined : options;
}

/** Like other parameters, the placement is shown only if it is not the default. */
function placementOption(collection: CollectionInfo): string | undefined {
  const isWhole = collection.home !== undefined;
  if (collection.colocatedIn !== undefined || collection.sql?.kind === 'sequence') return undefined;
  return isWhole === isWholeByDefault(collection) ? undefined : isWhole ? 'whole' : 'divided';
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
