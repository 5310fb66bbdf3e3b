export type {
  Collection,
  Database,
  DatabaseTransaction,
  EntityOperations,
  QueryResult,
  TransactOptions,
} from '@themisdb/database';
export { formatTimestamp, timestampOfMs } from '@themisdb/storage';
export type { OpenOptions } from '../node/storage/open.ts';
export { open, openInMemory } from './open.ts';
export type {
  EmbeddedDatabase,
  InMemoryOptions,
  ListenOptions,
  PgConfig,
  SqlListener,
} from './types.ts';
