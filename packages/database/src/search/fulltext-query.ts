import { objectFrom, type Value } from '@themisdb/base';
import { themisError, type FulltextSearchRequest } from '@themisdb/protocol';
import type { Catalog, CollectionInfo } from '@themisdb/catalog';
import { mustCollection } from '../lookup/must-collection.ts';
import { entityText, filterText } from './entity-filter.ts';

/** An AQL query with its parameters. */
export interface FulltextQuery {
  readonly text: string;
  readonly params: Readonly<Record<string, Value>>;
}

const limitDefault = 10;
/** The length of a highlighted excerpt, in characters. */
const excerptLength = 200;
/** The number of values per facet. */
const facetLimitDefault = 10;

/** A searched attribute, and the factor for its score. */
interface TextField {
  readonly name: string;
  readonly boost: number;
}

/**
 * Builds a full-text search query. Its rows are `{urn, score, entity, highlights}`, best first. If the
 * request asks for counts, the query returns a single row `{results, total, facets}`, so that the
 * results and the counts come from the same snapshot.
 *
 * @throws INDEX_NOT_FOUND or INVALID_FIELD.
 */
export function fulltextSearchQuery(
  request: FulltextSearchRequest,
  catalog: Catalog,
  namespace: string,
): FulltextQuery & { readonly hasCounts: boolean } {
  const { collection, fields } = resolveTextFields(request, catalog, namespace);
  const filters = filterText(collection, request.filter);
  const words = fulltextCall(fields, request);
  const excerpts = highlightsText(fields, request);
  const { limit = limitDefault, offset = 0 } = request;
  const matches = `FOR d IN @@collection\n  SEARCH ${words.text}\n${filters.text}`;
  const text = `${matches}  LET score = BM25(d)
  SORT score DESC
  LIMIT @offset, @limit
  RETURN { urn: d._urn, score, entity: ${entityText(request.select)}${excerpts.text} }`;
  const params = {
    ...filters.params,
    ...words.params,
    ...excerpts.params,
    '@collection': collection.name,
    offset,
    limit,
  };
  if (request.total !== true && request.facets === undefined)
    return { text, params, hasCounts: false };
  const facets = facetsText(matches, request);
  return {
    text: `LET results = (${text})
LET total = FIRST(${matches}  COLLECT WITH COUNT INTO n\n  RETURN n)
RETURN { results, total${facets.text} }`,
    params: { ...params, ...facets.params },
    hasCounts: true,
  };
}

/** Builds the FULLTEXT() call that searches the given attributes of the variable `d` as one text. */
export function fulltextCall(
  fields: readonly TextField[],
  { query, match = 'all', fuzzy = false }: Pick<FulltextSearchRequest, 'query' | 'match' | 'fuzzy'>,
): FulltextQuery {
  const attributes = fields.map((_, i) => `d.@field${i}`).join(', ');
  const boosts = fields.map(({ boost }) => boost);
  const options = [
    `match: "${match}"`,
    ...(fuzzy === false ? [] : [`fuzzy: ${fuzzy}`]),
    ...(boosts.every((boost) => boost === 1) ? [] : [`boosts: [${boosts.join(', ')}]`]),
  ];
  const paths = fields.map(({ name }, i): [string, Value] => [`field${i}`, name.split('.')]);
  return {
    text: `FULLTEXT([${attributes}], @query, { ${options.join(', ')} })`,
    params: { ...Object.fromEntries(paths), query },
  };
}

function highlightsText(
  fields: readonly TextField[],
  { highlight = true, fuzzy = false }: FulltextSearchRequest,
): FulltextQuery {
  if (highlight === false) return { text: '', params: {} };
  const excerpts = fields.map(
    (_, i) => `[@label${i}]: HIGHLIGHT(d.@field${i}, @query, @highlight)`,
  );
  const labels = fields.map(({ name }, i): [string, Value] => [`label${i}`, name]);
  const options = objectFrom({
    length: excerptLength,
    fuzzy,
    ...(highlight === true ? {} : highlight),
  });
  return {
    text: `, highlights: { ${excerpts.join(', ')} }`,
    params: { ...Object.fromEntries(labels), highlight: options },
  };
}

/** Counts the matches by the values of each facet. An entity counts once for each distinct element of an array. */
function facetsText(
  matches: string,
  { facets, facetLimit = facetLimitDefault }: FulltextSearchRequest,
): FulltextQuery {
  if (facets === undefined) return { text: '', params: {} };
  const params: Record<string, Value> = facets.length === 0 ? {} : { facetLimit };
  const counts = facets.map((name, i) => {
    params[`facet${i}`] = name;
    const values = name.split('.').reduce((outer, step, depth) => {
      params[`facet${i}_${depth}`] = step;
      return depth === 0 ? `[d.@facet${i}_0]` : `FLATTEN(${outer}, 8)[*].@facet${i}_${depth}`;
    }, '');
    return `
[@facet${i}]: (${matches}  FOR each IN UNIQUE(FLATTEN(${values}, 8))
  FILTER each != null
  COLLECT value = each WITH COUNT INTO n
  SORT n DESC, value
  LIMIT @facetLimit
  RETURN { value, count: n })`;
  });
  return { text: `, facets: {${counts.join(',')} }`, params };
}

/** Determines the collection and the attributes to search, which default to those of its text indexes. */
export function resolveTextFields(
  { collection: name, fields }: Pick<FulltextSearchRequest, 'collection' | 'fields'>,
  catalog: Catalog,
  namespace: string,
): { readonly collection: CollectionInfo; readonly fields: readonly TextField[] } {
  const isIndexed = (each: CollectionInfo): boolean => indexedFields(each).length > 0;
  const searched =
    name === undefined
      ? catalog.collections(namespace).filter(isIndexed)
      : [mustCollection(catalog, namespace, name)];
  const [collection, ...others] = searched;
  if (others.length > 0) {
    const names = searched.map((each) => each.name).join(', ');
    throw themisError('INVALID_FIELD', {
      message: `there are text indexes in several collections: ${names}; say which one with "collection"`,
    });
  }
  const found =
    collection &&
    (fields === undefined
      ? indexedFields(collection).map((each) => ({ name: each, boost: 1 }))
      : parseFields(fields));
  if (found !== undefined && found.length > 0) return { collection: collection!, fields: found };
  const where = name === undefined ? `namespace ${namespace}` : `collection "${name}"`;
  throw themisError('INDEX_NOT_FOUND', {
    message: `there is no text index in ${where}: create one with {"type": "text", "fields": ["body"]}, or name the "fields" to search without one`,
  });
}

/** Parses names with optional boosts, such as `title^3`. */
function parseFields(given: readonly string[]): readonly TextField[] {
  const names = new Set<string>();
  return given.map((field) => {
    const refuse = (why: string): Error =>
      themisError('INVALID_FIELD', { message: `"${field}" in "fields" ${why}` });
    const at = field.lastIndexOf('^');
    const [name, boost] = at < 0 ? [field, 1] : [field.slice(0, at), Number(field.slice(at + 1))];
    if (!(boost > 0 && boost <= 1e6))
      throw refuse('needs a boost above 0 and at most 1000000 after the ^, as in "title^3"');
    if (names.has(name)) throw refuse('is named twice');
    names.add(name);
    return { name, boost };
  });
}

function indexedFields({ indexes }: CollectionInfo): readonly string[] {
  const fields = indexes.filter(({ type }) => type === 'text').flatMap((index) => index.fields);
  return [...new Set(fields)];
}
