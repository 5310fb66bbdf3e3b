export type * from './contract/catalog.ts';
export type * from './contract/command-log.ts';
export type * from './contract/id-source.ts';
export type * from './contract/index-kind.ts';
export type * from './contract/adjacency.ts';
export { edgeUuid } from './resident/adjacency.ts';
export type * from './contract/resident-index.ts';
export type * from './contract/shard.ts';
export type * from './contract/series.ts';
export type * from './contract/store.ts';
export type * from './contract/transaction.ts';
export { openValue, sealValue } from './catalog/catalog-codec.ts';
export {
  declaredFields,
  encryptionOf,
  hasServerKeys,
  tokensAt,
  type IndexedTokens,
} from './encryption.ts';
export { vectorSpecOf } from './catalog/definition.ts';
export { parseAttributePath } from './index/attribute-path.ts';
export { isPersistent, persistentIndex } from './index/persistent.ts';
export { PathReader, valueAt, valueOfPath } from './codec/path-reader.ts';
export { openMachine, openStore, type OpenMachineOptions, type OpenStoreOptions } from './open.ts';
export * as shardRules from './participant/rules.ts';
export { recordKind, RecordReader } from './log/wal-records.ts';
export type { Retention } from './context.ts';
export type { StoreLimits } from './limits.ts';
export { formatTimestamp, msOfTimestamp, timestampOfMs, tryTimestamp } from './timestamp.ts';
export {
  attemptsMaxDefault,
  retryOnConflict,
  runTransaction,
  type Beginner,
  type CommittedRun,
  type RetryOptions,
  type RunOptions,
} from './transaction/run.ts';
export { waitUntil } from './transaction/right-of-way.ts';
export { mergeSorted } from './spanning/merge-sorted.ts';
export { openLocalShards, type LocalShards } from './spanning/local-shards.ts';
export {
  participantOf,
  preparedOn,
  SpanningStore,
  type SpanningStoreOptions,
} from './spanning/spanning-store.ts';
export { looksLikeSeconds, timeOf as pointTime } from './series/check-points.ts';
export { isRetention } from './series/retention.ts';
export { positionOf } from './series/points.ts';
export { addPoints, addTotals, emptyTotals, riseOver } from './series/totals.ts';
export { PointRecord, type SeriesOfPoints } from './series/point-record.ts';
export {
  decodeOwned,
  encodeOwned,
  withoutRange,
  type OwnedRanges,
  type OwnershipChange,
} from './transfer/owned.ts';
export { stepBytesMax, type MovedPart, type RangeMove } from './transfer/range-mover.ts';
export {
  verify,
  verifyReplica,
  type ReplicaReport,
  type VerifyFault,
  type VerifyReport,
} from './verify.ts';
export { entryForm } from './log/entries.ts';
export { ownedPrefixBytes } from './keys.ts';
