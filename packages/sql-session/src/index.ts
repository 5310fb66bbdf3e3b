export type { Portal, SqlColumns, SqlRow } from './statement/portal.ts';
export { SqlSession, type ResultSink, type RowSink } from './session/session.ts';
export type { SchemaChangeRequest, SqlSessionOptions } from './session/session-options.ts';
export { isSchemaChange, runEmbeddedSql, runSql, withPosition } from './session/run-sql.ts';
export {
  dropTemporarySchema,
  temporarySchemasOf,
  type TemporarySchema,
} from './session/temporary-objects.ts';
