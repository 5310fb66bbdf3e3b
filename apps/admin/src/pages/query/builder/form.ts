export const comparisons = ['==', '!=', '<', '<=', '>', '>=', 'LIKE', 'IN', 'NOT IN'] as const;
export const aggregates = ['COUNT', 'SUM', 'AVG', 'MIN', 'MAX', 'COUNT_DISTINCT'] as const;

export interface Condition {
  readonly field: string;
  readonly comparison: (typeof comparisons)[number];
  /** The user's input: JSON, a bind parameter such as `@min`, or unquoted text. */
  readonly value: string;
}

/** A column of the result. */
export interface Output {
  readonly field: string;
  /** The column's name in the query text. Defaults to a name derived from the field. */
  readonly name?: string | undefined;
}

export interface Total extends Output {
  readonly aggregate: (typeof aggregates)[number];
}

export interface Order {
  /** The field to sort by. If the query computes totals, this is the name of a result column instead. */
  readonly field: string;
  readonly direction: 'ASC' | 'DESC';
}

/**
 * The builder's model of a query. Fields are paths such as `address.city`; a segment that contains a dot
 * is quoted with backticks. Rows without a field are incomplete and are ignored.
 */
export interface QueryForm {
  readonly comments: readonly string[];
  readonly collection: string;
  readonly variable: string;
  readonly junction: 'AND' | 'OR';
  readonly conditions: readonly Condition[];
  /**
   * The columns to return, or the group keys if there are totals. With no columns, whole documents are
   * returned.
   */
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
