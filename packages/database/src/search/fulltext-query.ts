import type { Value } from '@themisdb/base';
import { themisError, type FulltextSearchRequest } from '@themisdb/protocol';
import type { Catalog, CollectionInfo } from '@themisdb/storage';
import { mustCollection } from '../lookup/must-collection.ts';
import { filterText } from './entity-filter.ts';

/** An AQL query with its parameters. */
export interface FulltextQuery {
  readonly text: string;
  readonly params: Readonly<Record<string, Value>>;
}

const limitDefault = 10;
/** The length of a highlighted excerpt, in characters. */
const excerptLength = 200;

/**
 * Builds a full-text search query. Rows are `{urn, score, entity, highlights}`, best first. @throws
 * INDEX_NOT_FOUND or INVALID_FIELD.
 */
export function fulltextSearchQuery(
  request: FulltextSearchRequest,
  catalog: Catalog,
  namespace: string,
): FulltextQuery {
  const { collection, fields } = resolveTextFields(request, catalog, namespace);
  const { text: filters, params } = filterText(request.filter);
  const { query, limit = limitDefault, match = 'all', highlight = true } = request;
  const conditions = fields.map((_, i) => `FULLTEXT(d.@field${i}, @query, { match: "${match}" })`);
  const excerpts = fields.map(
    (_, i) => `[@name${i}]: HIGHLIGHT(d.@field${i}, @query, { length: ${excerptLength} })`,
  );
  const named = fields.flatMap((field, i): [string, Value][] => [
    [`field${i}`, field.split('.')],
    ...(highlight ? [[`name${i}`, field] as [string, Value]] : []),
  ]);
  return {
    text: `FOR d IN @@collection
  SEARCH ${conditions.join(' OR ')}
${filters}  LET score = BM25(d)
  SORT score DESC
  LIMIT @limit
  RETURN { urn: d._urn, score, entity: d${highlight ? `, highlights: { ${excerpts.join(', ')} }` : ''} }`,
    params: {
      ...params,
      ...Object.fromEntries(named),
      '@collection': collection.name,
      query,
      limit,
    },
  };
}

/** Determines the collection and the attributes to search, which default to those of its text indexes. */
export function resolveTextFields(
  { collection: name, fields }: Pick<FulltextSearchRequest, 'collection' | 'fields'>,
  catalog: Catalog,
  namespace: string,
): { readonly collection: CollectionInfo; readonly fields: readonly string[] } {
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
  const found = collection && (fields ?? indexedFields(collection));
  if (found !== undefined && found.length > 0) return { collection: collection!, fields: found };
  const where = name === undefined ? `namespace ${namespace}` : `collection "${name}"`;
  throw themisError('INDEX_NOT_FOUND', {
    message: `there is no text index in ${where}: create one with {"type": "text", "fields": ["body"]}, or name the "fields" to search without one`,
  });
}

function indexedFields({ indexes }: CollectionInfo): readonly string[] {
  const fields = indexes.filter(({ type }) => type === 'text').flatMap((index) => index.fields);
  return [...new Set(fields)];
}
