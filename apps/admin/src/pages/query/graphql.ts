import { errorFromBody } from '@themisdb/protocol';

export interface GraphqlResponse {
  readonly data?: Readonly<Record<string, unknown>> | null;
  readonly errors?: readonly {
    readonly message: string;
    readonly locations?: readonly { readonly line: number; readonly column: number }[];
    readonly extensions: { readonly code: string };
  }[];
}

/** Neither AQL nor SQL starts like this. */
export function looksLikeGraphql(text: string): boolean {
  return /^\s*([#{]|(query|mutation|subscription|fragment)\b)/.test(text);
}

/** Returns the rows of the only root field if it is a list, and otherwise the data as one row. Throws the first error. */
export function rowsOfGraphql(
  { data, errors: [error] = [] }: GraphqlResponse,
  text: string,
): readonly unknown[] {
  if (error !== undefined) {
    const [at] = error.locations ?? [];
    const offset =
      at &&
      text.split('\n', at.line - 1).reduce((sum, line) => sum + line.length + 1, at.column - 1);
    throw errorFromBody({
      code: error.extensions.code,
      message: error.message,
      ...(at && { position: { ...at, offset: offset! } }),
    });
  }
  const values = Object.values(data!);
  return values.length === 1 && Array.isArray(values[0]) ? values[0] : [data];
}
