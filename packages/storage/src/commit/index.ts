// The write buffer, the read set and lock modes, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export type { ShardContext } from './context.ts';
export { type KeyChoice, keyExists, keyOfNew, mergePatch, toStored } from './document.ts';
export { changeOf, type RecordWrite } from './effects-writer.ts';
export { RowBatch, type RowPlace } from './encoded-rows.ts';
export { EntrySorter, lineBytes, lineOf } from './entry-sorter.ts';
export { Footprint, footprintOf, footprintOfWrites, writesInto } from './footprint.ts';
export { addRecords, mustExist, notUnique } from './index-build.ts';
export {
  conflictsOf,
  lockModes,
  type LockModes,
  modeOfWrite,
  optimisticTableConflicts,
  withWeaker,
} from './lock-modes.ts';
export { mergeScan } from './merge-scan.ts';
export { mergeOverlapping, ReadSet } from './read-set.ts';
export { modeOfAssignment, modeOfRecord } from './row-lock-modes.ts';
export type { Effects, Locking } from './validation.ts';
export {
  bufferedEvents,
  type Commands,
  Pending,
  PendingEntry,
  PendingMap,
  PendingRecord,
  WriteBuffer,
  type WriteBufferMark,
} from './write-buffer.ts';
export { BodyArena } from './document.ts';
