export type {
  DatabaseTransaction,
  EntityOperations,
  QueryResult,
  TransactOptions,
} from '@themisdb/database';
export { formatTimestamp, timestampOfMs } from '@themisdb/storage';
export type { OpenOptions } from '../node/storage/open.ts';
export { open, openInMemory } from './open.ts';
export type {
  EmbeddedCollection as Collection,
  EmbeddedDatabase as Database,
  EmbeddedDatabase,
  InMemoryOptions,
  ListenOptions,
  Mount,
  PgConfig,
  SqlListener,
} from './types.ts';
