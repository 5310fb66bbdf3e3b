// A shard's side of two-phase commit, locks and range moves, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { inheritedWritesMs } from './handover.ts';
export { advisoryLeaseMs, lockLeaseMs, tableKey } from './lock-table.ts';
export { followsCatalog, moved, mustMatchSchema, schemaChanged } from './preconditions.ts';
export { type Decision, Prepared } from './prepared-transactions.ts';
export type { Patch } from './recent-states.ts';
export { wasRefused } from './rules.ts';
export { sampleRecords } from './sample.ts';
export { type CollectionMask, collectionsAhead, maskOf } from './shared-commits.ts';
export type { FragmentHost } from './state-reader.ts';
export {
  claimOf,
  encodeTransfer,
  keyRangesOf,
  type MovedWrite,
  readsOfTransfer,
  writeSetOfTransfer,
} from './transfer.ts';
export {
  effectsOf,
  type EntryWrite,
  indexOfEntry,
  type RecordWrite,
  sinceWithoutReads,
  writesAnything,
} from './write-set.ts';
export { keptWritesMs } from './participant.ts';
export { noCollection } from './preconditions.ts';
