/** A query with its bind parameters, as the `aql` tag creates it. */
export interface AqlQuery {
  readonly query: string;
  readonly params: Readonly<Record<string, unknown>>;
}

/** A query whose rows have the TypeScript type `Row`. */
export type RowsOf<Row> = AqlQuery & { readonly rowType?: Row };

/** Marks a value in the `aql` tag as a collection name rather than a string. */
export class CollectionName {
  readonly name: string;

  constructor(name: string) {
    this.name = name;
  }
}

/** Wraps a name so that the `aql` tag binds it as a collection (`@@name`) rather than a string. */
export function collectionName(name: string): CollectionName {
  return new CollectionName(name);
}

export function isAqlQuery(value: unknown): value is AqlQuery {
  return typeof value === 'object' && value !== null && 'query' in value && 'params' in value;
}

/**
 * Builds an AQL query from a template. Every interpolated value becomes a bind parameter, which
 * prevents injection. A value can also be a nested `aql` query, a `Collection`, or the result of
 * `collectionName()`.
 *
 * @example
 * ```ts
 * const query = aql`FOR u IN ${collectionName('users')} FILTER u.age > ${25} RETURN u`;
 * ```
 */
export function aql(strings: TemplateStringsArray, ...values: readonly unknown[]): AqlQuery {
  const params: Record<string, unknown> = {};
  let count = 0;
  const write = (texts: readonly string[], parts: readonly unknown[]): string =>
    texts.map((text, i) => text + (i < parts.length ? place(parts[i]) : '')).join('');
  const place = (value: unknown): string => {
    const nested = templateOf(value);
    if (nested !== undefined) return write(nested.strings, nested.values);
    const name = `p${count++}`;
    if (value instanceof CollectionName) {
      params[`@${name}`] = value.name;
      return `@@${name}`;
    }
    params[name] = value ?? null;
    return `@${name}`;
  };
  return Object.defineProperty({ query: write(strings, values), params }, nestedBrand, {
    value: { strings: [...strings], values },
  }) as AqlQuery;
}

/** Whether the value was created by the `aql` tag. */
export function isTagged(value: unknown): boolean {
  return templateOf(value) !== undefined;
}

const nestedBrand = Symbol('aql');

interface Template {
  readonly strings: readonly string[];
  readonly values: readonly unknown[];
}

// Returns the template from which an `aql` query was built. A nested query is built again from its template,
// so that its parameters get names that are unique in the outer query.
function templateOf(value: unknown): Template | undefined {
  return typeof value === 'object' && value !== null
    ? (value as { [nestedBrand]?: Template })[nestedBrand]
    : undefined;
}
