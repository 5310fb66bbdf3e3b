export { copyNamespace } from './collections/copy-namespace.ts';
export {
  everyCollection,
  denial,
  isAllowed,
  mustBeAllowed,
  permissions,
  type Authorizer,
  type AccessRequest,
  type Permission,
} from './access/permission.ts';
export {
  unrestricted,
  loginOf,
  actingAs,
  isOwner,
  nameOf,
  callerNameOf,
  hasExpired,
  mustNotHaveExpired,
  personOf,
  signedScopeOf,
  holderOf,
  takeSlot,
  anonymous,
  backgroundWorker,
  type Owner,
  type Person,
  type Principal,
  type QueryGrant,
} from './access/principal.ts';
export { allowedForBrowsers, refusedForBrowsers, type TokenLimits } from './access/browsers.ts';
export { StatementSlots } from './access/statement-slots.ts';
export {
  allNamespaces,
  Rights,
  roles,
  serverWide,
  systemNamespace,
  type Grant,
  type Role,
  type RoleName,
} from './access/roles.ts';
export { embeddedCaller, type Caller, type IdempotencyKey } from './access/caller.ts';
export { readChanges, type ChangesFilter } from './changes/changes.ts';
export {
  keepsStoredValues,
  needsSql,
  type CollectionChange,
  type Conversion,
} from './collections/collection-change.ts';
export { Collections, refuseTransaction } from './collections/collections.ts';
export { Expiry } from './collections/expiry.ts';
export { encryptionAfter, withEncrypted } from './collections/encryption-change.ts';
export { DocumentCipher } from './encryption/document-cipher.ts';
export { describeCollection, describeIndex } from './collections/describe.ts';
export { makeDatabase, type SqlRunner } from './embedded/embedded-database.ts';
export { mustSupport } from './embedded/options.ts';
export { makeQueryResult, runningQuery } from './embedded/query-result.ts';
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
} from './lookup/reference.ts';
export type { WriteMode } from './entities/write-entity.ts';
export { Analyzers } from './search/analyzers.ts';
export { fulltextSearchQuery } from './search/fulltext-query.ts';
export { hybridSearchQuery } from './search/hybrid-query.ts';
export { metricSyntax, vectorSearchQuery } from './search/vector-query.ts';
export { shortestPathQuery, traverseQuery, type GraphQuery } from './graphs/graph-queries.ts';
export { Graphs } from './graphs/graphs.ts';
export { beginImport, Importer, type ImportOptions, type OnDuplicate } from './import/importer.ts';
export type { ImportCounts } from './import/import-ledger.ts';
export {
  OpenDatabase,
  type DatabaseLimits,
  type DatabaseOptions,
  type DatabaseDeps,
} from './session/open-database.ts';
export type { ReadAudit, ReadTrail } from './access/audited-reader.ts';
export { managesLimits, mustManageLimits } from './access/manage-limits.ts';
export type { Cursors, Page } from './session/cursors.ts';
export {
  explainQuery,
  joinedBatches,
  runQuery,
  type ResultFormat,
  type SessionQuery,
} from './queries/run-query.ts';
export { commitTokenOf, isForeignToken, tryCommitToken } from './access/commit-token.ts';
export { tryConsistencyLevel } from './access/consistency-level.ts';
export { TimeSeries } from './series/time-series.ts';
export {
  Session,
  onLeaders,
  replayed,
  type ResultForRev,
  type Written,
  refuseIdempotencyKey,
} from './session/session.ts';
export type { OpenTransaction } from './session/open-transactions.ts';
export {
  beginTransaction,
  commitTransaction,
  findTransaction,
  rollbackTransaction,
} from './transactions/transactions.ts';
export { KeyManager, type PlaintextPurge } from './encryption/key-rotation.ts';

export { idempotencyRecordKey, redactResponse } from './idempotency/idempotency.ts';

export { verifyConstraints } from './collections/verify-constraints.ts';
export { withoutAuthorization } from './access/authorized-transaction.ts';
export { mustNotBeAheadOfLog } from './changes/changes.ts';
export { indexSpecOf, specOf } from './collections/declarations.ts';
export { inSmallBatches } from './lookup/small-batches.ts';
export {
  JobRegistry,
  type JobAttempt,
  type JobSubject,
  type JobOutcome,
  type JobType,
} from './jobs/job-registry.ts';
export { indexBuilds, migrations } from './jobs/schema-jobs.ts';
export { StoredState, type StateStore } from './jobs/stored-state.ts';
export {
  bootstrapRole,
  databaseOwner,
  everyRole,
  grantsOf,
  initialGrants,
  needsFence,
  ownerOf,
  privilege,
  privilegeKindOf,
  grantablePrivileges,
  privilegesOfKind,
  privilegesOfOwner,
  objectNamingRole,
  publicSchemaName,
  responsibleRoleOf,
  rolesNamedBy,
  schemaEntryOf,
  type Privileges,
  type Securable,
} from './access/privileges.ts';
export {
  membershipsOf,
  predefinedRoles,
  nextRoleOid,
  rolesInMemory,
  type RoleDirectory,
  type RevocationFence,
  type RoleChange,
  type RoleEdit,
  type TokenIssuer,
  type TokenRequest,
  type SqlRole,
  type SqlRoles,
} from './access/role-directory.ts';
export type { PolicyQuery, PolicyRunner } from './access/row-filter.ts';
export { LiveQueries } from './live/live-queries.ts';
export { rowsOfResult } from './live/live-query.ts';
export { LiveStream, type LiveEvent } from './live/live-stream.ts';
export { isLiveSql, querySource, rowTexts, type LiveSource } from './live/sources.ts';
export { ensureSystemCollection, systemCollectionIn } from './collections/system-collection.ts';
export { encryptedIndex } from './encryption/encrypted-index.ts';
export { attributesOfField } from './lookup/check-expressions.ts';
export {
  abortedTransaction,
  type ClientTransaction,
  type TransactionSql,
} from './session/client-transaction.ts';
export { storedText, type ResultText } from './queries/result-text.ts';
export { withRevision } from './session/revisions.ts';
export {
  responseLengthMax,
  storedResponseIn,
  type ClaimedKey,
  type IdempotentResponse,
} from './idempotency/idempotency.ts';

export { withResolved } from './access/principal.ts';
export { KeyedLock } from './session/keyed-lock.ts';
export {
  hasRestrictedToken,
  restrictedError,
  restrictedStats,
  restrictedWarning,
  restrictedWarnings,
} from './access/restricted-responses.ts';
export {
  hasRoundedNumber,
  jsonColumnsOf,
  mayHaveLongNumber,
  mustKeepNumbersIn,
} from './import/rounded-numbers.ts';
export { excludeErasures } from './erasure/derived-views.ts';
export { describeErasure, erasePerson, listErasures, previewErasure } from './erasure/erase.ts';
export { objectsWithPast } from './erasure/find-person.ts';
export {
  changeErasureRecord,
  erasuresInState,
  readErasureRecords,
  readErasures,
  stampOfErasures,
  summaryOf as summaryOfErasure,
  timeOfErasure,
  type Erasure,
} from './erasure/records.ts';
export { eraserOf, forTarget, Traces, type Cause, type ListedErasure } from './erasure/traces.ts';
export type { Row as TracedRow, Table as TracedTable } from '@themisdb/models';
