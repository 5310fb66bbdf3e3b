import { stringifyJson } from '@themisdb/client';
import type { CollectionBody } from '@themisdb/protocol';
import { conditionOf, type Filter } from '../../components/filters/filters.ts';
import { aqlName } from '../../lib/aql-name.ts';
import { nearness, vectorIndexOf } from '../vectors/queries.ts';

export const pageSize = 20;

export function textFieldsOf({ indexes }: CollectionBody): readonly string[] {
  return [...new Set(indexes.flatMap(({ type, fields }) => (type === 'text' ? fields : [])))];
}

export interface TextSearch {
  readonly filters: readonly Filter[];
  readonly isFuzzy: boolean;
  readonly isAny: boolean;
  readonly offset: number;
  /** For a hybrid search: the id of a document, or a vector. */
  readonly near: string | readonly number[] | undefined;
}

export interface TextHit {
  readonly score: number;
  readonly d: Readonly<Record<string, unknown>>;
  /** One highlight per text field. */
  readonly marked: readonly unknown[];
}

/**
 * Returns two queries, formatted for display: one fetches a page of hits, and the other counts all matches. A
 * hybrid search has no counting query. The bind parameters are `words` and, in a hybrid search, `near`.
 */
export function searchQueries(
  collection: CollectionBody,
  { filters, isFuzzy, isAny, offset, near }: TextSearch,
): { readonly hits: string; readonly total: string | undefined } {
  const attributes = textFieldsOf(collection).map(
    (field) => `d.${field.split('.').map(aqlName).join('.')}`,
  );
  const fuzzy = isFuzzy ? ['fuzzy: true'] : [];
  const options = [...(isAny ? ['match: "any"'] : []), ...fuzzy].join(', ');
  const fulltext = `FULLTEXT([${attributes.join(', ')}], @words${options && `, { ${options} }`})`;
  const loop = `FOR d IN ${aqlName(collection.name)}`;
  const conditions = filters.map(
    (filter) => `  FILTER ${conditionOf(filter, stringifyJson(filter.value))}`,
  );
  const marked = attributes.map(
    (each) => `HIGHLIGHT(${each}, @words, { ${['length: 200', ...fuzzy].join(', ')} })`,
  );
  const page = [
    '  SORT score DESC',
    `  LIMIT ${offset}, ${pageSize}`,
    `  LET marked = [${marked.join(', ')}]`,
    '  RETURN { score, d, marked }',
  ];
  const index = vectorIndexOf(collection);
  if (index !== undefined && near !== undefined) {
    const { target, score } = nearness(index, typeof near !== 'string');
    const fused = `  LET score = FUSE(${fulltext}, ${score})`;
    return { hits: [target, loop, ...conditions, fused, ...page].join('\n'), total: undefined };
  }
  const matches = [loop, `  SEARCH ${fulltext}`, ...conditions];
  return {
    hits: [...matches, '  LET score = BM25(d)', ...page].join('\n'),
    total: [...matches, '  COLLECT WITH COUNT INTO n', '  RETURN n'].join('\n'),
  };
}
