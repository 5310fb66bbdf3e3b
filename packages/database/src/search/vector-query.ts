import type { Value } from '@themisdb/base';
import { themisError, type VectorSearchRequest } from '@themisdb/protocol';
import { shownNameOf, type Catalog, type CollectionInfo, type IndexInfo } from '@themisdb/catalog';
import { mustCollection } from '../lookup/must-collection.ts';
import { entityText, filterText } from './entity-filter.ts';

/** An AQL query with its parameters. */
export interface VectorQuery {
  readonly text: string;
  readonly params: Readonly<Record<string, Value>>;
}

interface MetricSyntax {
  readonly call: string;
  readonly order: string;
  readonly score: string;
}

/** For each metric: its AQL function, its sort order, and a score expression for which higher is better. */
const forms: Readonly<Record<string, MetricSyntax>> = {
  cosine: { call: 'APPROX_NEAR_COSINE', order: 'DESC', score: 'near' },
  innerProduct: { call: 'APPROX_NEAR_INNER_PRODUCT', order: 'DESC', score: 'near' },
  l2: { call: 'APPROX_NEAR_L2', order: 'ASC', score: '1 / (1 + near)' },
};

export function metricSyntax({ params }: IndexInfo): MetricSyntax {
  return forms[params['metric'] as string]!;
}

const countDefault = 10;

/**
 * Builds a nearest-neighbour query. Its rows are `{urn, uuid, score, entity}`, nearest first.
 *
 * @throws INDEX_NOT_FOUND or INVALID_FIELD.
 */
export function vectorSearchQuery(
  request: VectorSearchRequest,
  catalog: Catalog,
  namespace: string,
): VectorQuery {
  const { collection, index } = resolveVectorIndex(request, catalog, namespace);
  const { call, order, score } = metricSyntax(index);
  const { text, params } = filterText(collection, request.filter);
  const { embedding, k = countDefault, recall } = request;
  const options = recall === undefined ? '' : ', { recall: @recall }';
  return {
    text: `FOR d IN @@collection
${text}  LET near = ${call}(d.@field, @embedding${options})
  SORT near ${order}
  LIMIT @k
  RETURN { urn: d._urn, uuid: RIGHT(d._urn, 36), score: ${score}, entity: ${entityText(request.select)} }`,
    params: {
      ...params,
      '@collection': collection.name,
      field: index.paths[0]!.steps,
      embedding,
      k,
      ...(recall === undefined ? {} : { recall }),
    },
  };
}

interface VectorTarget {
  readonly collection: CollectionInfo;
  readonly index: IndexInfo;
}

/** Finds the vector index that the request refers to, and throws unless exactly one matches. */
export function resolveVectorIndex(
  { collection, field }: Pick<VectorSearchRequest, 'collection' | 'field'>,
  catalog: Catalog,
  namespace: string,
): VectorTarget {
  const searched =
    collection === undefined
      ? catalog.collections(namespace)
      : [mustCollection(catalog, namespace, collection)];
  const targets = searched.flatMap((each) =>
    each.indexes
      .filter(({ type, fields }) => type === 'vector' && (field ?? fields[0]) === fields[0])
      .map((index) => ({ collection: each, index })),
  );
  if (targets.length === 1) return targets[0]!;
  const where = `${field === undefined ? '' : ` on "${field}"`} in ${collection === undefined ? `namespace ${namespace}` : `collection "${collection}"`}`;
  if (targets.length === 0)
    throw themisError('INDEX_NOT_FOUND', {
      message: `there is no vector index${where}: create one with {"type": "vector", "fields": ["embedding"], "params": {"dimension": 768}}`,
    });
  const names = targets.map(
    (target) => `${shownNameOf(target.collection)}.${target.index.fields[0]}`,
  );
  throw themisError('INVALID_FIELD', {
    message: `there are several vector indexes${where}: ${names.join(', ')}; say which one with "collection" and "field"`,
  });
}
