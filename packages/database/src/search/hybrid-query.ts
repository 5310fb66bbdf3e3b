import type { Value } from '@themisdb/base';
import type { HybridSearchRequest } from '@themisdb/protocol';
import type { Catalog } from '@themisdb/storage';
import { filterText } from './entity-filter.ts';
import { resolveTextFields } from './fulltext-query.ts';
import { metricSyntax, resolveVectorIndex, type VectorQuery } from './vector-query.ts';

const countDefault = 10;

/**
 * Builds a hybrid search query, which fuses the full-text and vector rankings. Rows are `{urn, score,
 * entity}`, best first.
 */
export function hybridSearchQuery(
  request: HybridSearchRequest,
  catalog: Catalog,
  namespace: string,
): VectorQuery {
  const { query, embedding, match = 'any', k = countDefault, method = 'rrf' } = request;
  const place = resolveVectorIndex(request, catalog, namespace);
  const collection = place.collection.name;
  const { fields } = resolveTextFields({ ...request, collection }, catalog, namespace);
  const { text, params } = filterText(request.filter);
  const [ofWords = 1, ofVector = 1] = request.weights ?? [];
  const rankings = [
    ...fields.map((_, i) => `FULLTEXT(d.@field${i}, @query, { match: "${match}" })`),
    `${metricSyntax(place.index).call}(d.@vector, @embedding)`,
  ];
  // The full-text weight is divided evenly among the text fields.
  const weights = [...fields.map(() => ofWords / fields.length), ofVector];
  const named = fields.map((each, i): [string, Value] => [`field${i}`, each.split('.')]);
  return {
    text: `FOR d IN @@collection
${text}  LET score = FUSE(${rankings.join(', ')}, @fusion)
  SORT score DESC
  LIMIT @k
  RETURN { urn: d._urn, score, entity: d }`,
    params: {
      ...params,
      ...Object.fromEntries(named),
      '@collection': collection,
      vector: place.index.paths[0]!.steps,
      query,
      embedding,
      fusion: { method, weights } as unknown as Value,
      k,
    },
  };
}
