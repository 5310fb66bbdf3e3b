// Transactions, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { type RecordVersions, recordVersions } from './as-of.ts';
export { indexOwnRows } from './bulk/index-own-rows.ts';
export { makeRowEncoder } from './bulk/row-encoder.ts';
export { splitRows } from './bulk/split-rows.ts';
export { rangesOfTable } from './bulk/stage-writes.ts';
export { AreaClient, StagedLayer, type StagingDeps } from './bulk/staged-layer.ts';
export type { TableLocks, TransactionContext } from './context.ts';
export { type FetchedRow, heldRowsMax } from './fetched-rows.ts';
export { mergeSorted } from './merge-sorted.ts';
export type { GuardedReads } from './read-state.ts';
export { LeasedSequences } from './sequences.ts';
export { TransactionState } from './state.ts';
export { StoreTransaction } from './transaction.ts';
export type { WritesMark } from './write-state.ts';
export { checkInsert } from './write/check-insert.ts';
export { bufferChanges } from './write/index-changes.ts';
export { recordTableEvent } from './write/record-event.ts';
