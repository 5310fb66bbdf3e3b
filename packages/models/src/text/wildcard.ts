import { themisError } from '@themisdb/protocol';
import { parseLike, type LikePart } from '@themisdb/sql';

/** The maximum length of a pattern, which is limited because patterns are parsed without yielding. */
const patternUnitsMax = 65_536;

/**
 * Parses a LIKE pattern of AQL.
 *
 * @throws LIMIT_EXCEEDED if the pattern is too long.
 */
export function likeParts(pattern: string): readonly LikePart[] {
  if (pattern.length > patternUnitsMax)
    throw themisError('LIMIT_EXCEEDED', {
      message: `A LIKE pattern has ${pattern.length} characters; ${patternUnitsMax} are allowed. Use CONTAINS() or STARTS_WITH() for longer ones.`,
      details: { limit: patternUnitsMax },
    });
  return parseLike(pattern, 'aql');
}
