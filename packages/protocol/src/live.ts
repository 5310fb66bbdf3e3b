import { themisError } from './errors.ts';

/** A subscription in the body of `POST /live`. */
export interface LiveRequest {
  /** Chosen by the client. A subscription replaces an earlier one with the same id. */
  readonly id: string;
  readonly query: string;
  /** Default: decided by the first words of the query. */
  readonly language?: 'aql' | 'sql' | undefined;
  /** An object for AQL, and an array for SQL. */
  readonly params?: unknown;
  /** For SQL: the name of each parameter's type, or `unknown`. */
  readonly types?: readonly string[] | null | undefined;
  /** For SQL: the first row then holds the columns, and the others are arrays of texts. */
  readonly notation?: 'sql' | 'text' | undefined;
  /** Runs the query again at this interval, and lets it read the clock. */
  readonly refresh_ms?: number | undefined;
  /** The commit token of the last result that the client has received. */
  readonly after?: string | undefined;
}

/** A result is the concatenation of its parts: new rows, and runs of rows of the previous result. */
export type LivePart<Row> =
  { readonly rows: readonly Row[] } | { readonly from: number; readonly count: number };

/** Describes `after` in terms of `before`, in linear time. Both hold the JSON texts of rows. */
export function diffRows(before: readonly string[], after: readonly string[]): LivePart<string>[] {
  const positions = new Map<string, number>();
  for (let i = before.length - 1; i >= 0; i--) positions.set(before[i]!, i);
  const parts: ({ rows: string[] } | { from: number; count: number })[] = [];
  for (const row of after) {
    const last = parts.at(-1);
    const from = positions.get(row);
    if (last !== undefined && 'from' in last && before[last.from + last.count] === row)
      last.count++;
    else if (from !== undefined) parts.push({ from, count: 1 });
    else if (last !== undefined && 'rows' in last) last.rows.push(row);
    else parts.push({ rows: [row] });
  }
  return parts;
}

/** Reverses `diffRows`. Unchanged rows keep their identity. */
export function patchRows<Row>(before: readonly Row[], parts: readonly LivePart<Row>[]): Row[] {
  return parts.flatMap((part) =>
    'rows' in part ? part.rows : before.slice(part.from, part.from + part.count),
  );
}

export function tooManyLiveRows(max: number): Error {
  return themisError('QUERY_ROWS', {
    message: `a live query may return at most ${max} rows (setting limits.liveRowsMax); add a filter or LIMIT, or follow the change feed`,
    details: { limit: 'liveRows', max },
  });
}
