import { themisError } from '@themisdb/protocol';
import { aql, collectionName, isTagged, type AqlQuery, type RowsOf } from './aql-tag.ts';
import type { Collection } from './collection.ts';
import type { Entity } from './types.ts';

const comparisons = ['==', '!=', '<', '<=', '>', '>=', 'IN', 'NOT IN', 'LIKE'] as const;
export type Comparison = (typeof comparisons)[number];

/** An attribute of `T`, or a path into one, such as `address.city`. */
export type FieldPath<T> = (keyof T & string) | `${keyof T & string}.${string}`;

type ValueAt<T, Path> = Path extends keyof T ? T[Path] | null : unknown;
type Operand<Value, How> = How extends 'IN' | 'NOT IN'
  ? readonly Value[]
  : How extends 'LIKE'
    ? string
    : Value;

interface Clauses {
  readonly lines: AqlQuery;
  readonly endsInSort: boolean;
  readonly result: string;
}

/**
 * Starts building a query over a collection. The loop variable is named `doc`.
 *
 * @param collection - A collection handle or name.
 * @example
 * ```ts
 * const rows = await client.query(from('users').filter('age', '>=', 18).limit(10)).all();
 * ```
 */
export function from<T extends object = Record<string, unknown>>(
  collection: Collection<T> | string,
): QueryBuilder<Entity<T>> {
  const source = typeof collection === 'string' ? collectionName(collection) : collection;
  return new QueryBuilder({ lines: aql`FOR doc IN ${source}`, endsInSort: false, result: 'doc' });
}

/**
 * Builds AQL line by line, in the order of the calls; `client.query()` runs it. Each method returns a new
 * builder. Values become bind parameters and names are quoted, so both may come from users.
 */
export class QueryBuilder<T, Row = T> implements AqlQuery {
  readonly #clauses: Clauses;
  /** Tells `client.query()` the type of the rows. The property exists only at compile time. */
  declare readonly rowType?: Row;

  constructor(clauses: Clauses) {
    this.#clauses = clauses;
  }

  /** The generated AQL text. */
  get query(): string {
    return this.toAql().query;
  }

  /** The bind parameters of the generated query. */
  get params(): Readonly<Record<string, unknown>> {
    return this.toAql().params;
  }

  /** Keeps the documents that satisfy a comparison, or a condition on `doc` written with the `aql` tag. */
  filter(condition: AqlQuery): QueryBuilder<T, Row>;
  filter<Path extends FieldPath<T>, How extends Comparison>(
    field: Path,
    comparison: How,
    value: Operand<ValueAt<T, Path>, How>,
  ): QueryBuilder<T, Row>;
  filter(subject: AqlQuery | string, comparison?: string, value?: unknown): QueryBuilder<T, Row> {
    if (typeof subject !== 'string') {
      if (isTagged(subject)) return this.#add(aql`\n  FILTER ${subject}`);
      // Any other object would become a bind parameter that evaluates to true, so the filter would keep
      // every document.
      throw themisError('INVALID_FIELD', {
        message: 'filter() takes a field, a comparison and a value, or a condition in the aql tag',
      });
    }
    const left = literal(`${access(subject)} ${oneOf(comparisons, comparison)}`);
    return this.#add(aql`\n  FILTER ${left} ${value}`);
  }

  /** Sorts by an attribute. Consecutive calls add further sort keys. */
  sort(field: FieldPath<T>, direction: 'ASC' | 'DESC' = 'ASC'): QueryBuilder<T, Row> {
    const lead = this.#clauses.endsInSort ? ',' : '\n  SORT';
    const key = `${access(field)} ${oneOf(['ASC', 'DESC'], direction)}`;
    return this.#add(literal(`${lead} ${key}`), { endsInSort: true });
  }

  /** Keeps at most `count` documents, after skipping the first `offset`. */
  limit(count: number, { offset }: { readonly offset?: number } = {}): QueryBuilder<T, Row> {
    return this.#add(
      offset === undefined ? aql`\n  LIMIT ${count}` : aql`\n  LIMIT ${offset}, ${count}`,
    );
  }

  /** Projects each row to the named attributes. */
  select<Name extends keyof T & string>(...names: readonly Name[]): QueryBuilder<T, Pick<T, Name>> {
    const members = names.map((name) => `${JSON.stringify(name)}: doc${member(name)}`);
    return new QueryBuilder({ ...this.#clauses, result: `{ ${members.join(', ')} }` });
  }

  /** Returns a query whose only row is the number of matching documents. */
  count(): RowsOf<number> {
    return aql`${this.#clauses.lines}\n  COLLECT WITH COUNT INTO total\n  RETURN total`;
  }

  /** Returns a query that groups by `field` and counts the documents in each group. */
  countBy<Path extends FieldPath<T>>(
    field: Path,
  ): RowsOf<{ value: ValueAt<T, Path>; total: number }> {
    const group = literal(access(field));
    return aql`${this.#clauses.lines}\n  COLLECT value = ${group} WITH COUNT INTO total\n  RETURN { value, total }`;
  }

  /** Returns the query in a form that can be nested in the `aql` tag. */
  toAql(): RowsOf<Row> {
    return aql`${this.#clauses.lines}\n  RETURN ${literal(this.#clauses.result)}`;
  }

  #add(more: AqlQuery, { endsInSort = false } = {}): QueryBuilder<T, Row> {
    const { lines, result } = this.#clauses;
    return new QueryBuilder({ lines: aql`${lines}${more}`, endsInSort, result });
  }
}

function literal(text: string): AqlQuery {
  return aql(Object.assign([text], { raw: [text] }));
}

function access(path: string): string {
  return `doc${path.split('.').map(member).join('')}`;
}

function member(name: string): string {
  return /^_?[A-Za-z]\w*$/.test(name) ? `.${name}` : `[${JSON.stringify(name)}]`;
}

function oneOf(allowed: readonly string[], given: string | undefined): string {
  if (given !== undefined && allowed.includes(given)) return given;
  throw themisError('INVALID_FIELD', {
    message: `the query builder was given ${JSON.stringify(given)}; allowed: ${allowed.join(', ')}`,
  });
}
