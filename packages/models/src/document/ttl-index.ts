import { objectFrom, type Value } from '@themisdb/base';
import { themisError, tryParseDate } from '@themisdb/protocol';
import { parseAttributePath, type IndexInfo } from '@themisdb/catalog';
import { valueAt } from '@themisdb/storage';
import type { PlannedIndexKind } from '../contract/index-planner.ts';
import { isDate } from './formats.ts';

/**
 * An index over a time attribute, by which entities are removed `params.expireAfter` seconds after that time. Its
 * entries hold the time in milliseconds since 1970. Entities without a time have no entry and never expire.
 */
export const ttlIndex: PlannedIndexKind = {
  type: 'ttl',
  define({ fields, unique, storedValues = [], global, params = {} }) {
    const path = fields.length === 1 ? parseAttributePath(fields[0]!) : undefined;
    if (path === undefined || path.expandAfter !== undefined || path.expression !== undefined)
      refuse(
        'a TTL index has exactly one field, which is neither an expanded array nor an expression',
      );
    if (unique === true || global === true || storedValues.length > 0)
      refuse('a TTL index is neither unique nor global, and stores no other values');
    const { expireAfter, ...unknown } = params;
    const [other] = Object.keys(unknown);
    if (other !== undefined) refuse(`a TTL index has no setting "${other}"; it has "expireAfter"`);
    if (typeof expireAfter !== 'number' || expireAfter < 0)
      refuse('a TTL index needs params.expireAfter, a number of seconds that is 0 or more');
    const plain = { unique: false, sparse: true, deduplicate: true, storedValues: [] };
    return { fields, ...plain, params: objectFrom({ expireAfter }) };
  },
  tuplesOf: (index) => (document) => {
    const timeMs = ttlTimeMs(index, document);
    return timeMs === undefined ? [] : [[timeMs]];
  },
};

/** Smaller numbers are seconds, as in ArangoDB. As milliseconds this is March 1973, and as seconds the year 5138. */
const millisecondsMin = 1e11;

/** Returns the time of a document under a TTL index, in milliseconds since 1970, or undefined if it has none. */
export function ttlTimeMs({ paths }: IndexInfo, document: Value): number | undefined {
  const value = valueAt(document, paths[0]!.steps);
  // A string must begin with a valid date, because `tryParseDate` also accepts a year alone, and February 31st.
  if (typeof value === 'string')
    return isDate(value.slice(0, 10)) ? tryParseDate(value) : undefined;
  if (typeof value !== 'number' || value <= 0) return undefined;
  return value < millisecondsMin ? value * 1000 : value;
}

function refuse(why: string): never {
  throw themisError('INVALID_INDEX', { message: why });
}
