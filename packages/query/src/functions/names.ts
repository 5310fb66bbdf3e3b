import { suggest } from '@themisdb/base';
import { functionTable } from './table.ts';

/**
 * Functions of ArangoDB 3.12, and those planned for this database, that this version knows of but
 * does not have: the planner says NOT_IMPLEMENTED, or replaces the call (DOCUMENT()).
 */
export const knownButAbsent: ReadonlySet<string> = new Set<string>([
  // Documents, collections and the server.
  'COLLECTION_COUNT',
  'COLLECTIONS',
  'DOCUMENT',
  'PREGEL_RESULT',
  'SCHEMA_GET',
  'SHARD_ID',
  // Geography.
  'NEAR',
  'WITHIN',
  'WITHIN_RECTANGLE',
]);

/** The name of the function that was most likely meant, for messages. */
export function nearestFunction(name: string): string | undefined {
  return suggest(name, functionTable.keys());
}
