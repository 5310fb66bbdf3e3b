import { GraphQLError } from 'graphql';
import type { ThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';

const locationsMax = 10;

/** Converts errors of parsing or validation. `details.errors` has them in GraphQL's format. */
export function invalidRequest(
  errors: readonly GraphQLError[],
  omitted: readonly string[] = [],
): ThemisError {
  const formatted = errors.map(({ message, nodes, locations }) => ({
    message: message.slice(0, 1000),
    locations:
      nodes?.slice(0, locationsMax).map(({ loc }) => {
        const { line, column } = loc!.startToken;
        return { line, column };
      }) ?? locations,
  }));
  return themisError('GRAPHQL_INVALID', {
    message: formatted[0]!.message,
    details: { errors: formatted, ...(omitted.length > 0 && { omitted }) },
  });
}

/** Runs a function of the GraphQL library. @throws GRAPHQL_INVALID */
export function withTypedErrors<Result>(work: () => Result): Result {
  try {
    return work();
  } catch (error) {
    throw error instanceof GraphQLError ? invalidRequest([error]) : error;
  }
}

export function overLimit(what: string, max: number): ThemisError {
  return themisError('LIMIT_EXCEEDED', {
    message: `a GraphQL request may have at most ${max} ${what}; split it, or pass long values as variables`,
    details: { limit: what, max },
  });
}
