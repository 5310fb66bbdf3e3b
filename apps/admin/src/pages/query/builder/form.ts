export const comparisons = ['==', '!=', '<', '<=', '>', '>=', 'LIKE', 'IN', 'NOT IN'] as const;
export const aggregates = ['COUNT', 'SUM', 'AVG', 'MIN', 'MAX', 'COUNT_DISTINCT'] as const;

export interface Condition {
  readonly field: string;
  readonly comparison: (typeof comparisons)[number];
  /** As it is typed: JSON, a parameter such as `@min`, or a text without quotes. */
  readonly value: string;
}

/** A column of the result. */
export interface Output {
  readonly field: string;
  /** The name that the text of the query gave it. Default: one made from the field. */
  readonly name?: string | undefined;
}

export interface Total extends Output {
  readonly aggregate: (typeof aggregates)[number];
}

export interface Order {
  /** A field, or the name of a column where there are totals. */
  readonly field: string;
  readonly direction: 'ASC' | 'DESC';
}

/**
 * A query as the builder shows it. Fields are paths such as `address.city`; a step with a dot in it stands in
 * backticks. Rows without a field are still being filled in and do not count.
 */
export interface QueryForm {
  readonly comments: readonly string[];
  readonly collection: string;
  readonly variable: string;
  readonly junction: 'AND' | 'OR';
  readonly conditions: readonly Condition[];
  /** With totals, the result has one row for each combination of these. Without any, documents are whole. */
  readonly columns: readonly Output[];
  readonly totals: readonly Total[];
  readonly orders: readonly Order[];
  readonly limit: string;
}

export const emptyForm: QueryForm = {
  comments: [],
  collection: '',
  variable: 'doc',
  junction: 'AND',
  conditions: [],
  columns: [],
  totals: [],
  orders: [],
  limit: '100',
};

export function stepsOf(field: string): string[] {
  return [...field.matchAll(/`([^`]+)`|[^.]+/g)].map(([whole, quoted]) => quoted ?? whole);
}

export function fieldOf(steps: readonly string[]): string {
  return steps.map((step) => (step.includes('.') ? `\`${step}\`` : step)).join('.');
}
