import { suggest } from '@themisdb/base';
import { functionTable } from './table.ts';

/**
 * Functions of ArangoDB 3.12, or planned ones, that are not in the function table. The binder either rewrites the call,
 * as for DOCUMENT(), or reports NOT_IMPLEMENTED.
 */
export const unimplementedFunctions: ReadonlySet<string> = new Set<string>([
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
