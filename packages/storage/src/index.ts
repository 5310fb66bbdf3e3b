export type * from './contract/command-log.ts';
export type { StoreCipher } from './contract/cipher.ts';
export * from './contract/constraints.ts';
export type * from './contract/id-source.ts';
export type * from './contract/index-kind.ts';
export type * from './contract/locks.ts';
export type * from './contract/adjacency.ts';
export { edgeWeight, holdsNumbers, isEdgeIndex, vertexId } from './index/memory/edge-values.ts';
export { Visits } from './index/memory/visits.ts';
export { edgeUuid } from './index/memory/adjacency.ts';
export * from './contract/search-index.ts';
export type * from './contract/shard.ts';
export type * from './contract/series.ts';
export type * from './contract/eraser.ts';
export type * from './contract/store.ts';
export type * from './contract/transaction.ts';
export { openValue, sealValue } from './format/sealed-value.ts';
export {
  indexOfSql,
  sqlIndexNameOf,
  vectorSpecOf,
  belongsToCollection,
  columnIndexes,
  neededIndexes,
} from './catalog/definition.ts';
export {
  columnPairsOf,
  deferrableOn,
  fieldOfColumn,
  findColumn,
  isUniqueOn,
} from './catalog/keys.ts';
export { SeenReferences } from './catalog/seen-references.ts';
export {
  hasDistinctNulls,
  isPersistent,
  isUniqueFor,
  isUniqueLookup,
  persistentIndex,
  type IndexedExpression,
  persistentIndexWith,
} from './catalog/persistent-index.ts';
export { PathReader, valueAt, valueOfPath } from './format/codec/path-reader.ts';
export { openMachine, type OpenMachineOptions } from './open.ts';
export * as shardRules from './participant/rules.ts';
export { ingestedFileOf, markFileAsDamaged } from './format/command.ts';
export { entryDataOf, entryRecordKind } from './log/wal-records.ts';
export { defaultRetention, type Retention } from './mvcc/shard-state.ts';
export { decodeValueAt } from './format/codec/decode.ts';
export { writeRecordJson } from './format/record.ts';
export { encodeValue } from './format/codec/encode.ts';
export type { StoreLimits } from './format/limits.ts';
export {
  formatTimestamp,
  msOfTimestamp,
  timestampOfMs,
  tryTimestamp,
  isFarAhead,
} from './format/timestamp.ts';
export {
  afterConflict,
  attemptsMaxDefault,
  lockInTheWay,
  retryOnConflict,
  runTransaction,
  validatedError,
  type TransactionSource,
  type CommittedRun,
  type RetryOptions,
  type RunOptions,
} from './contract/run.ts';
export { boundedKeysMin, unread } from './participant/bounded-read.ts';
export { asksCollectionVersion } from './participant/state-reader.ts';
export { sizeOfCollection, sizeOfReplica } from './sizes.ts';
export type { ShardStore } from './store.ts';
export { looksLikeSeconds, timeOf as pointTime } from './series/check-points.ts';
export { isRetention, oldestKept } from './series/retention.ts';
export { positionOf } from './series/points.ts';
export { addPoints, addTotals, emptyTotals, counterIncrease } from './series/totals.ts';
export { ProjectedRecord } from './index/segments/projected-record.ts';
export { DecryptedRecord, type Decrypter } from './format/decrypted-record.ts';
export { ciphertextOf, decryptPoints } from './series/block.ts';
export { PointRecord, type SeriesOfPoints } from './series/point-record.ts';
export { decodeOwned, encodeOwned, withoutRange, wholeRing } from './format/owned-ranges.ts';

export {
  verify,
  verifyReplica,
  type ReplicaReport,
  type VerifyFault,
  type VerifyReport,
} from './verify.ts';
export { entryForm } from './log/entries.ts';
export { keyBytes, keyText, ownedPrefixBytes, isRecordKey, regionBytesOf } from './format/keys.ts';

export type * from './participant/shard.ts';
export {
  decodeWriteSet,
  emptyWriteSet,
  encodeWriteSet,
  type ShardWriteSet,
} from './participant/write-set.ts';
export { idempotencyToken } from './changes/idempotency-records.ts';
export { revealsState, OffendingRow } from './contract/errors.ts';
export { formerUrnIndex, indexOfFormerUrn } from './catalog/former-urns.ts';
export { isKnownToHold, withRenamedTarget } from './catalog/migrations.ts';
export {
  hasTarget,
  mustBeTruncatable,
  referencesTo,
  triggeredTables,
} from './catalog/references.ts';
export { metadataOf, type MetadataRecords } from './metadata.ts';
export { readsGlobalEntries } from './index/range.ts';
export { entriesIn, entriesOfRecords, hasPlainEntries } from './index/record-entries.ts';

export type { CopyReport, CopyRequest } from './participant/splits.ts';
export { advisoryGraceMs } from './participant/lock-table.ts';
export type { CommitKind, DiskAdmission } from './contract/disk-admission.ts';

export { keyOfPrimaryKey, shardKeyPosition } from './format/primary-key.ts';
export { slotsMax } from './catalog/row-layout.ts';

export type * from './contract/loader.ts';
export {
  tombstonesSpace,
  watchedPageKeys,
  type StagedPart,
  type StagedShare,
  type Stager,
  type StagingCalls,
} from './contract/staging.ts';
export { migrations } from './format/migrations.ts';
export {
  formatVersion,
  oldestFormatVersion,
  readableShards,
  storedMembership,
} from './format/versions.ts';
export type * from './contract/columns.ts';
export { documentVector } from './mvcc/columns/encoded-documents.ts';
export { decodeVectors, encodeVectors } from './mvcc/columns/vector-codec.ts';
export {
  inSchemaTransaction,
  repeatInterrupted,
  runSchemaChange,
} from './contract/run-schema-change.ts';
export type * from './contract/sequences.ts';
export {
  drawValues,
  incrementOf,
  overwriteSequence,
  readSequence,
  writeSequence,
  type SequenceState,
  isExhausted,
  stateOfSequence,
  uuidOfSequenceState,
} from './contract/sequence-state.ts';
export { mayHoldEdges } from './catalog/graphs.ts';
export { mustMatch, uuidIn } from './commit/write-target.ts';
export type { Watch, Watches } from './contract/watch.ts';
export {
  watchKeepAliveMs,
  type Registration,
  type WatchRequest,
  type WatchResult,
} from './watch/shard-watches.ts';
export * from './contract/stored-code.ts';
export type { Placement, TableMoveOptions } from './contract/placement.ts';
export { areDefinitionsCurrent, syncAtHome } from './contract/sync-at-home.ts';
export type { Redaction } from './changes/redact-responses.ts';

export * from './contract/rules.ts';

export type { IdCounter } from './contract/id-source.ts';
export { rowLockModes } from './commit/lock-modes.ts';

// For the services that read a shard's data as it is stored: backups, schema jobs and logical replication.
export { CatalogView } from './catalog/catalog.ts';
export { definitionAt } from './catalog/layout-history.ts';
export {
  asPublished,
  EventReader,
  type PublishedTable,
  type RowEvent as LoggedRowEvent,
} from './changes/row-events.ts';
export { regions } from './format/regions.ts';

export { isPinLost, pinLost } from './participant/lost-pin.ts';
export { readMirroredEntries } from './log/mirrored-entries.ts';
export type { IndexOwner } from './contract/index-owner.ts';
export { readLockChange } from './participant/table-lock-notices.ts';
export { documentsInRun } from './format/run-documents.ts';
export { seriesKeyOf } from './series/check-points.ts';
