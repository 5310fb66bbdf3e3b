import type { Value } from '@themisdb/base';
import type { HybridSearchRequest } from '@themisdb/protocol';
import type { Catalog } from '@themisdb/catalog';
import { entityText, filterText } from './entity-filter.ts';
import { fulltextCall, resolveTextFields } from './fulltext-query.ts';
import { metricSyntax, resolveVectorIndex, type VectorQuery } from './vector-query.ts';

const countDefault = 10;

/**
 * Builds a hybrid search query, which fuses the full-text and vector rankings. Rows are `{urn, uuid, score,
 * entity}`, best first.
 */
export function hybridSearchQuery(
  request: HybridSearchRequest,
  catalog: Catalog,
  namespace: string,
): VectorQuery {
  const { embedding, match = 'any', k = countDefault, method = 'rrf' } = request;
  const place = resolveVectorIndex(request, catalog, namespace);
  const collection = place.collection.name;
  const { fields } = resolveTextFields({ ...request, collection }, catalog, namespace);
  const { text, params } = filterText(place.collection, request.filter);
  const words = fulltextCall(fields, { ...request, match });
  const { weights = [1, 1] } = request;
  const rankings = [words.text, `${metricSyntax(place.index).call}(d.@vector, @embedding)`];
  return {
    text: `FOR d IN @@collection
${text}  LET score = FUSE(${rankings.join(', ')}, @fusion)
  SORT score DESC
  LIMIT @k
  RETURN { urn: d._urn, uuid: RIGHT(d._urn, 36), score, entity: ${entityText(request.select)} }`,
    params: {
      ...params,
      ...words.params,
      '@collection': collection,
      vector: place.index.paths[0]!.steps,
      embedding,
      fusion: { method, weights } as unknown as Value,
      k,
    },
  };
}
