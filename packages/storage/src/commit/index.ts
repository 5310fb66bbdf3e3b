// The write buffer, the read set and lock modes, for `@themisdb/coordinator`. Of the other packages, only tests may import this entry point.
export { mustExist, notUnique } from './index-build.ts';
export {
  conflictsOf,
  lockModes,
  type LockModes,
  modeOfWrite,
  optimisticTableConflicts,
  withWeaker,
} from './lock-modes.ts';
export { mergeScan } from './merge-scan.ts';
export { type PackedRows, packRows } from './packed-rows.ts';
export { mergeOverlapping, ReadSet } from './read-set.ts';
export type { PriorityHolder } from './retry-priority.ts';
export { modeOfRecord } from './row-lock-modes.ts';
export {
  bufferedEvents,
  PendingEntry,
  PendingRecord,
  type WriteBufferMark,
} from './write-buffer.ts';
