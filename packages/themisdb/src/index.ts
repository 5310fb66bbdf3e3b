export { formatTimestamp, open, timestampOfMs } from '@themisdb/server';
export type {
  Collection,
  Database,
  DatabaseTransaction,
  EntityOperations,
  OpenOptions,
  QueryResult,
  TransactOptions,
} from '@themisdb/server';
export {
  aql,
  collectionName,
  from,
  hasCode,
  isThemisError,
  ThemisClient,
  ThemisError,
} from '@themisdb/client';
export type {
  AqlQuery,
  ClientOptions,
  DocumentInput,
  Entity,
  PatchInput,
  QueryBuilder,
} from '@themisdb/client';
