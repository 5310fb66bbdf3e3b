export * from '@themisdb/server/embedded';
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
