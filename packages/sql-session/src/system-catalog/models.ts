// The data model of a collection is the access method of its table, and the other parts of its declaration are storage
// parameters. This file lists them, so that pg_dump writes the statements that ddl/models.ts reads.

import { stringifyJson } from '@themisdb/protocol';
import { vectorSpecOf, type CollectionInfo, type GraphInfo } from '@themisdb/storage';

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
  const { shardKey, disjoint, retention, schema, model, sql } = collection;
  const memberships = graphs.flatMap(({ name, edgeDefinitions }) =>
    edgeDefinitions
      .filter((each) => each.collection === collection.name)
      .map(({ from, to }) => `${name}: ${from.join(', ')} -> ${to.join(', ')}`),
  );
  const options = Object.entries({
    shard_key: shardKey,
    disjoint,
    urn_model: model === 'graph' ? model : undefined,
    retention,
    metric: vectorSpecOf(collection)?.metric,
    graphs: memberships.join('; ') || undefined,
    json_schema: schema && stringifyJson(schema.rule),
    json_schema_level: schema?.level === 'strict' ? undefined : schema?.level,
    json_schema_message: schema?.message,
  }).flatMap(([name, value]) => (value === undefined ? [] : `${name}=${value}`));
  options.push(...(sql?.tuning?.options ?? []));
  return options.length === 0 ? undefined : options;
}
