export * from '@themisdb/client';
export * from '@themisdb/server/embedded/lazy';
// The client has types of the same names.
export type { Collection, QueryResult } from '@themisdb/server/embedded/lazy';
