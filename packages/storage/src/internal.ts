// The parts of a shard that `@themisdb/coordinator` reuses to run a transaction over many shards.
// No other package imports this entry point.
export { IndexKinds } from './catalog/index-kinds.ts';
export { type FoundChange, findChange, withDocuments } from './changes/describe-changes.ts';
export { idempotencySuffix, decodeIdempotencyRecord } from './changes/idempotency-records.ts';
export { notAToken } from './changes/log-position.ts';
export { decodeChanges } from './format/change-codec.ts';
export { decodeValue } from './format/codec/decode.ts';
export { getU64 } from './format/codec/integers.ts';
export { timestampOfCommand, operationsOf } from './format/command.ts';
export { encodeCount, decodeCount } from './format/counters.ts';
export { envelopeBytes, checkEnvelope } from './format/envelope.ts';
export {
  space,
  metaName,
  tokenBytes,
  KeySpace,
  rangeOf,
  spaceOf,
  ownerOf,
  changeOfKey,
  transactionOf,
  type KeyText,
  keyText,
  keyBytes,
  type TextRange,
} from './format/keys.ts';
export { type Ownership, decodeOwnership, withRange } from './format/owned-ranges.ts';
export { CommittedRecord } from './format/record.ts';
export { decodeRetained } from './format/retained.ts';
export { noShard, tokenOfKey, onShard, textOnShard, partsOfRange } from './format/ring-keys.ts';
export { isFarAhead, HybridClock } from './format/timestamp.ts';
export { mergeEdges } from './index/memory/adjacency.ts';
export { hitOrder } from './index/memory/hit-order.ts';
export { type IndexReader, type EntityChange } from './index/memory/index-reader.ts';
export { type StoreContext } from './log/context.ts';
export { KeyFilters } from './mvcc/key-filter.ts';
export { ReadView, ReadViews } from './mvcc/read-views.ts';
export { Prepared, type Decision } from './participant/prepared-transactions.ts';
export {
  encodeTransfer,
  claimOf,
  writeSetOfTransfer,
  keyRangesOf,
  readsOfTransfer,
} from './participant/transfer.ts';
export {
  type ShardWriteSet,
  type RecordWrite,
  type EntryWrite,
  sinceNothing,
  emptyWriteSet,
  writesAnything,
  encodeWriteSet,
} from './participant/write-set.ts';
export { type TransactionContext } from './transaction/context.ts';
export { buildIndex } from './transaction/index-build.ts';
export { type PriorityHolder, RetryPriority } from './transaction/retry-priority.ts';
export { catalogNumber } from './catalog/catalog-number.ts';
export { CatalogView } from './catalog/catalog.ts';
export { cachedRules } from './catalog/rules.ts';
export { SchemaChanges } from './catalog/schema-changes.ts';
export { type SchemaStep, encodeStep } from './catalog/schema-step.ts';
export { passedOverMax } from './changes/change-log.ts';
export { EntryEncoder, ownerOfEntry } from './index/entries.ts';
export { PartCollector } from './log/entries.ts';
export { wasRefused } from './participant/rules.ts';
export { type PinnedState } from './participant/state-reader.ts';
export { type PointWrites } from './series/pending-points.ts';
export { ShardStore } from './store.ts';
export { BodyArena } from './transaction/document.ts';
export { KeyMaker } from './transaction/key-maker.ts';
export { TransactionState } from './transaction/state.ts';
export { StoreTransaction } from './transaction/transaction.ts';
