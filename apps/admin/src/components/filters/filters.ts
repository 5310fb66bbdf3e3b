import { parseJson, stringifyJson } from '@themisdb/client';
/** The comparison operators. These strings appear in URLs. */
export const operators = ['==', '!=', '<', '<=', '>', '>=', 'contains', 'like'] as const;
export type Operator = (typeof operators)[number];

export interface Filter {
  readonly field: string;
  readonly operator: Operator;
  readonly value: unknown;
}

/** Serializes filters for the URL as JSON, so that any name and value round-trips. */
export function writeFilters(filters: readonly Filter[]): string | undefined {
  if (filters.length === 0) return undefined;
  return stringifyJson(filters.map(({ field, operator, value }) => [field, operator, value]));
}

/** Parses filters from the URL, dropping invalid entries. */
export function readFilters(text: string | null): readonly Filter[] {
  if (text === null) return [];
  try {
    const found: unknown = parseJson(text);
    if (!Array.isArray(found)) return [];
    return found.flatMap((entry: unknown): Filter[] => {
      if (!Array.isArray(entry)) return [];
      const [field, operator, value] = entry as unknown[];
      const isFilter = typeof field === 'string' && operators.includes(operator as Operator);
      return isFilter ? [{ field, operator: operator as Operator, value }] : [];
    });
  } catch {
    return [];
  }
}

export interface Sort {
  readonly field: string;
  readonly isDescending: boolean;
}

export interface Selection {
  readonly collection: string;
  readonly filters: readonly Filter[];
  readonly sort?: Sort | undefined;
  readonly offset: number;
  readonly count: number;
}

/** Returns the query for one page of documents, with its values as bind parameters. */
export function selectionQuery({ collection, filters, sort, offset, count }: Selection): {
  readonly text: string;
  readonly params: Readonly<Record<string, unknown>>;
} {
  const params: Record<string, unknown> = { '@collection': collection, offset, count };
  const conditions = filters.map((filter, i) => {
    params[`value${i}`] = filter.value;
    return `  FILTER ${conditionOf(filter, `@value${i}`)}\n`;
  });
  return {
    text: `FOR d IN @@collection\n${conditions.join('')}${sortClause(sort)}  LIMIT @offset, @count\n  RETURN d`,
    params,
  };
}

/** Returns the same query with its values inlined, for display and editing. */
export function selectionText({ collection, filters, sort, count }: Selection): string {
  const conditions = filters.map(
    (filter) => `  FILTER ${conditionOf(filter, stringifyJson(filter.value))}\n`,
  );
  return `FOR d IN \`${collection}\`\n${conditions.join('')}${sortClause(sort)}  LIMIT ${count}\n  RETURN d`;
}

/** The key breaks ties, so that no document is on two pages. */
function sortClause(sort: Sort | undefined): string {
  if (sort === undefined) return '';
  return `  SORT ${attributeOf(sort.field)}${sort.isDescending ? ' DESC' : ''}, d._key\n`;
}

function attributeOf(field: string): string {
  return /^[a-z_]\w*$/i.test(field) ? `d.\`${field}\`` : `d[${JSON.stringify(field)}]`;
}

/** Formats a filter as an AQL condition on the document `d`. */
export function conditionOf({ field, operator }: Filter, value: string): string {
  const attribute = attributeOf(field);
  if (operator === 'contains') return `${value} IN ${attribute}`;
  return operator === 'like'
    ? `LIKE(${attribute}, ${value}, true)`
    : `${attribute} ${operator} ${value}`;
}
