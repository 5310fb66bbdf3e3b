export * from './engine.ts';
export {
  makeMemoryEngine,
  type MemoryEngine,
  type MemoryEngineOptions,
} from './memory/memory-engine.ts';
export { decodeTuple, encodeTuple, TupleReader, TupleWriter } from './tuple.ts';
export { withReadCache, type ReadCacheOptions } from './cache/read-cache.ts';
export { plainOperations, firstKeyOf, isBulkWrite, prepareFiles } from './batch.ts';
export { withApplyBuffer, type ApplyBufferOptions } from './buffer/apply-buffer.ts';

export { type KvChange, MergedCursor, PagedCursor, stalledCursor } from './cursors.ts';
export { KeyFilter } from './key-filter.ts';
export { withLayers, type LayersOptions } from './layers/layered-engine.ts';
export type { OwnerCalls, Page, PageRequest } from './mirror/base.ts';
export { openMirror, type EngineMirror, type MirrorOptions } from './mirror/follow.ts';
export {
  Mirrors,
  type MirrorLease,
  type MirrorsOptions,
  type MirrorStart,
} from './mirror/mirrors.ts';
export { innerRegionBytes, keyOfInner } from './layers/inner-keys.ts';
export {
  blockOf,
  compareAt,
  copyBytes,
  entriesOfBlock,
  filterBlock,
  keyAfter,
  isRemovalMarker,
  removalMarker,
  scanBlocks,
} from './runs/block.ts';
export { liveBlocks } from './runs/merge.ts';
export { mendingEnding, mendRun } from './runs/mend.ts';
export { RadixSort } from './runs/radix-sort.ts';
export { checksumOf, describeRun, readRun, verifyRun, RunWriter } from './runs/run-format.ts';
export {
  packEntries,
  packRuns,
  piecesOf,
  scanFiles,
  unpackRun,
  type Regions,
} from './runs/pack.ts';
export {
  mustHaveRoom,
  createTemporaryFile,
  removeSortFiles,
  removeTemporaryFile,
  Sorter,
} from './runs/sorter.ts';
