import { themisError } from './errors.ts';

export const models = ['relational', 'document', 'graph', 'vector', 'timeseries'] as const;
export type Model = (typeof models)[number];

export function isModel(text: string): text is Model {
  return (models as readonly string[]).includes(text);
}

export const defaultNamespace = 'default';

/**
 * The namespace that stores users and API keys. No grant applies to it, not even one for all namespaces.
 */
export const systemNamespace = '_system';
export const keyBytesMax = 254;

const namePattern = /^[A-Za-z_][A-Za-z0-9_-]{0,255}$/;

export function isName(text: string): boolean {
  return namePattern.test(text);
}

/** Validates a name and returns it. @throws INVALID_NAME with the kind of name and the naming rules. */
export function mustName(
  name: string,
  what: 'collection' | 'namespace' | 'index' | 'graph' | 'analyzer',
): string {
  if (isName(name)) return name;
  throw themisError('INVALID_NAME', {
    message: `${what} name ${JSON.stringify(name.slice(0, 80))} is not allowed: 1 to 256 characters, a letter or _ first, then letters, digits, _ and -`,
    details: { what, name: name.slice(0, 300) },
  });
}

export interface TableName {
  readonly schema: string;
  readonly name: string;
}

/**
 * The name that users see: `orders`, `shop.items` or `order items`. A part that has a dot or a quote is quoted. So is a
 * name that would stand for another collection than the table's own, as `shop-items` does for that of `shop.items`.
 */
export function formatTableName({ schema, name }: TableName, collection: string): string {
  if (schema === 'public' && name !== collection && isName(name)) return `"${name}"`;
  return [...(schema === 'public' ? [] : [schema]), name]
    .map((part) => (/[."]/.test(part) ? `"${part.replaceAll('"', '""')}"` : part))
    .join('.');
}

/** The name that users see for a collection that the API has described. */
export function shownName({
  name,
  sql,
}: {
  readonly name: string;
  readonly sql?: TableName | undefined;
}): string {
  return sql === undefined ? name : formatTableName(sql, name);
}

/** Reverses `formatTableName`. Any other text stands for the table of that name in `public`. */
export function parseTableName(shown: string): TableName {
  const parts = /^(?:("(?:[^"]|"")+"|[^."]+)\.)?("(?:[^"]|"")+"|[^."]+)$/.exec(shown) ?? [];
  const [, schema = 'public', name = shown] = parts.map((part: string | undefined) =>
    part?.startsWith('"') ? part.slice(1, -1).replaceAll('""', '"') : part,
  );
  return { schema, name };
}
