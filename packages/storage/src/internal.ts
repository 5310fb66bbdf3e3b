// The parts of a shard that `@themisdb/coordinator` reuses to run a transaction over many shards.
// Apart from tests, no other package may import this entry point.
export {
  followsCatalog,
  moved,
  mustMatchSchema,
  schemaChanged,
} from './participant/preconditions.ts';
export { decodeAnalyzers } from './catalog/analyzers.ts';
export { decodeEntry, encodeEntry } from './catalog/catalog-codec.ts';
export { type CatalogEntry, CatalogView } from './catalog/catalog.ts';
export { decodeGraphs } from './catalog/graphs.ts';
export { IndexKinds } from './catalog/index-kinds.ts';
export { SchemaChanges } from './catalog/schema-changes.ts';
export {
  type Clearing,
  type SchemaStep,
  encodeStep,
  entriesOfStep,
  definitionsOf,
} from './catalog/schema-step.ts';
export { type FoundChange, findChange, changesPage } from './changes/describe-changes.ts';
export { expiryEntryOf } from './changes/idempotency-records.ts';

export { decodeChanges, type ChangeRecord } from './format/change-codec.ts';
export { decodeValue } from './format/codec/decode.ts';
export { getU64 } from './format/codec/integers.ts';
export { CommandWriter, timestampOfCommand, operationsOf } from './format/command.ts';
export { encodeCount, decodeCount } from './format/counters.ts';
export { envelopeBytes, timestampOf } from './format/envelope.ts';
export {
  space,
  metaName,
  tokenBytes,
  KeySpace,
  rangeOf,
  spaceOf,
  spaceOfText,
  ownerOf,
  changeOfKey,
  transactionOf,
  isMeta,
  idAtEnd,
  type KeyText,
  keyText,
  keyBytes,
  type TextRange,
  claimPrefixBytes,
  ownedPrefixBytes,
  ownerBytes,
  textRangeOf,
} from './format/keys.ts';
export {
  type Ownership,
  decodeOwnership,
  withRange,
  isWholeRing,
  hasToken,
  coversRanges,
} from './format/owned-ranges.ts';
export { CommittedRecord } from './format/record.ts';
export { decodeRetained } from './format/retained.ts';
export {
  virtualShard,
  tokenOfKey,
  onShard,
  textOnShard,
  partsOfRange,
  ringRangeOf,
} from './format/ring-keys.ts';
export { isFarAhead } from './format/timestamp.ts';
export { ownerOfEntry } from './index/entries.ts';
export { mergeEdges } from './index/memory/adjacency.ts';
export { hitOrder } from './index/segments/hit-order.ts';
export { noSlots } from './index/segments/slot-sets.ts';
export { type IndexReader, type EntityChange } from './index/segments/index-reader.ts';
export { type KeyRange } from './index/range.ts';
export { IndexStatisticsCache } from './index/statistics.ts';
export { PartCollector } from './log/entries.ts';
export { type TransactionView } from './mvcc/read-views.ts';
export { Prepared, type Decision } from './participant/prepared-transactions.ts';
export { wasRefused } from './participant/rules.ts';
export { type FragmentHost } from './participant/state-reader.ts';
export {
  type MovedWrite,
  encodeTransfer,
  claimOf,
  writeSetOfTransfer,
  keyRangesOf,
  readsOfTransfer,
} from './participant/transfer.ts';
export {
  type RecordWrite,
  type EntryWrite,
  sinceWithoutReads,
  emptyWriteSet,
  writesAnything,
  indexOfEntry,
} from './participant/write-set.ts';
export { type PointWrites } from './series/pending-points.ts';
export { ShardStore } from './store.ts';
export { packRows, type PackedRows } from './commit/packed-rows.ts';
export { splitRows } from './transaction/bulk/split-rows.ts';
export type { TransactionContext, TableLocks } from './transaction/context.ts';
export { mustExist, notUnique } from './commit/index-build.ts';
export { mergeOverlapping, ReadSet } from './commit/read-set.ts';
export { heldRowsMax, type FetchedRow } from './transaction/fetched-rows.ts';
export type { GuardedReads } from './transaction/read-state.ts';
export { RecordPlaces, type RecordPlace } from './format/record-place.ts';
export { TransactionState } from './transaction/state.ts';
export type { WritesMark } from './transaction/write-state.ts';
export { StoreTransaction } from './transaction/transaction.ts';

export { checkInsert } from './transaction/write/check-insert.ts';
export { BuildPositions } from './log/build-positions.ts';
export { beingChanged } from './catalog/migrations.ts';
export { advisoryLeaseMs, lockLeaseMs, tableKey } from './participant/lock-table.ts';
export {
  lockModes,
  conflictsOf,
  modeOfWrite,
  optimisticTableConflicts,
  withWeaker,
  type LockModes,
} from './commit/lock-modes.ts';
export { indexOwnRows } from './transaction/bulk/index-own-rows.ts';
export type { PendingEntry, PendingRecord, WriteBufferMark } from './commit/write-buffer.ts';
export { makeRowEncoder } from './transaction/bulk/row-encoder.ts';
export { defaultSegmentLimits } from './index/segments/limits.ts';
export { sampleRecords } from './participant/sample.ts';

export { decodeBody } from './format/codec/row-codec.ts';
export { definitionAt } from './catalog/layout-history.ts';
export { builtUnder, indexedAs } from './catalog/index-info.ts';
export { readsDifferently } from './catalog/row-layout.ts';

export { regions, writesOfRun } from './format/regions.ts';

export { watchedPageKeys, type StagedShare } from './contract/staging.ts';
export { loadedChanges, sizeOfLoad } from './format/loaded-changes.ts';
export { AreaClient, StagedLayer, type StagingDeps } from './transaction/bulk/staged-layer.ts';
export { bufferChanges } from './transaction/write/index-changes.ts';
export type { ColumnRows } from './mvcc/columns/column-rows.ts';
export type { ColumnSource } from './mvcc/columns/decode-columns.ts';
export { holdState } from './log/held-state.ts';
export { collectionsAhead, maskOf, type CollectionMask } from './participant/shared-commits.ts';
export { rangesOfTable } from './transaction/bulk/stage-writes.ts';
export {
  asPublished,
  EventReader,
  eventsCollectionId,
  type PublishedTable,
  type RowEvent,
} from './changes/row-events.ts';
export { bufferedEvents } from './commit/write-buffer.ts';
export { recordTableEvent } from './transaction/write/record-event.ts';
export { modeOfRecord } from './commit/row-lock-modes.ts';
export { mergeScan } from './commit/merge-scan.ts';
export { indexEntriesOf } from './index/record-entries.ts';
export { SortedTexts } from './mvcc/sorted-texts.ts';
export type { Patch } from './participant/recent-states.ts';
export { recordVersions, type RecordVersions } from './transaction/as-of.ts';
export { inheritedWritesMs } from './participant/handover.ts';
export { LeasedSequences } from './transaction/sequences.ts';
export { mergeSorted } from './transaction/merge-sorted.ts';
export type { PriorityHolder } from './commit/retry-priority.ts';
