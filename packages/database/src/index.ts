export {
  denial,
  isAllowed,
  mustBeAllowed,
  permissions,
  type Decide,
  type Need,
  type Permission,
} from './access/permission.ts';
export { anyone, nameOf, stranger, type Owner, type Principal } from './access/principal.ts';
export {
  allNamespaces,
  Rights,
  roles,
  systemNamespace,
  type Grant,
  type Role,
  type RoleName,
} from './access/roles.ts';
export { backUp } from './backup/backup.ts';
export type { BackupEnd, BackupHead } from './backup/format.ts';
export { Restore, type RestoreOptions } from './backup/restore.ts';
export { programCaller, type Caller, type IdempotencyKey } from './caller.ts';
export { readChanges, type ChangesFilter } from './changes/changes.ts';
export { Collections, type CollectionChange } from './collections/collections.ts';
export { DocumentCipher } from './encryption/document-cipher.ts';
export { describeCollection, describeIndex } from './collections/describe.ts';
export { makeDatabase } from './embedded/embedded-database.ts';
export type * from './embedded/types.ts';
export { getEntities, removeEntities, writeEntities, type FailedItem } from './entities/batch.ts';
export {
  findEntity,
  getEntity,
  insertEntity,
  removeEntity,
  writeEntity,
} from './entities/entities.ts';
export {
  idOfReference,
  resolveReference,
  type EntityReference,
  type Target,
} from './entities/reference.ts';
export type { WriteMode } from './entities/write-entity.ts';
export { Analyzers } from './texts/analyzers.ts';
export { fulltextSearchQuery } from './texts/fulltext-query.ts';
export { hybridSearchQuery } from './searches/hybrid-query.ts';
export { vectorSearchQuery } from './vectors/vector-query.ts';
export { shortestPathQuery, traverseQuery, type GraphQuery } from './graphs/graph-queries.ts';
export { Graphs } from './graphs/graphs.ts';
export {
  beginImport,
  type Importer,
  type ImportOptions,
  type OnDuplicate,
} from './import/importer.ts';
export type { ImportCounts } from './import/import-ledger.ts';
export {
  OpenDatabase,
  type DatabaseLimits,
  type DatabaseOptions,
  type DatabaseParts,
} from './open-database.ts';
export type { Cursors, Page } from './queries/cursors.ts';
export { runQuery, type ResultForm, type SessionQuery } from './queries/run-query.ts';
export { TimeSeries } from './series/time-series.ts';
export { Session, type ResultForRev, type Written } from './session.ts';
export type { OpenTransaction } from './transactions/open-transactions.ts';
export {
  beginTransaction,
  commitTransaction,
  findTransaction,
  rollbackTransaction,
} from './transactions/transactions.ts';
export { KeyChanges } from './encryption/key-changes.ts';
