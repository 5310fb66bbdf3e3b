import { Prng, thresholds, type Thresholds } from '@themisdb/base';

/** Values that a few rows reach, in ascending order. A new threshold does not compile until it is listed. */
const smallValues: Record<keyof Thresholds, readonly [number, ...number[]]> = {
  stagedShare: [1e-6, 4e-6, 2e-5, 1e-4],
  stagedItems: [1, 7, 100],
  stagedRowsMin: [1, 7, 100],
  partialRowBytesMax: [0, 20],
  copiedInPartsRowsMin: [1, 10],
  loadedRowsMin: [1, 4, 20],
  scannedShareMin: [0, 2],
  checkedTogetherMin: [1, 3],
  checkedValuesMax: [1, 8],
  bulkBytesMin: [1, 512, 4096],
  sortBytes: [16_384, 65_536],

  foldKeys: [16, 64, 200],
  manyKeys: [1, 3],
  trimKeys: [2, 4],
  programRowsMax: [0, 3],
  programScanRowsMax: [0, 2],
  readsPerForcedMiss: [1, 3],
  mergedCursorsMax: [0, 2],
  rowSlotsMax: [2, 4],

  unstrippedKeysMax: [1, 10],
  readKeysMax: [2, 20],
  readRangesMax: [2, 20],

  segmentRows: [3, 12, 31],
  overlaidRowsMax: [0, 3, 30],
  cachedColumnsMax: [1, 3],
  lateColumnsMax: [0, 2],
  fetchedShareMax: [0, 1],

  batchRows: [1, 3, 16],
  columnRowsMax: [4, 16, 64],
  columnRowsMin: [1, 4, 16],
  scanBatchEntries: [1, 5],
  copiedRowsMax: [1, 3, 16],
  sentBytes: [64, 2048],
  gatheredBytesMax: [1, 2048],
  partialBytesMax: [1, 2048],
  fetchedBytes: [64, 2048],

  spillThresholdBytes: [1, 2048, 16_384],
  sortRunBytesMax: [256, 4096],
  fanInMax: [2, 3],
  topRowsMax: [0, 2, 8],
  encodedSortRowsMin: [0],
  normalizedRowsMin: [2, 8],
  sortedEntriesMax: [1, 2],

  dictionaryMax: [2, 64],
  filteredRowsMin: [1, 4],
  slidingRowsMin: [1, 3],
  kernelOperationsMax: [2, 6],
  indexedLengthMin: [1, 3],
  entriesTogetherMax: [2, 16],
  unpausedLengthMax: [0, 2],

  lookedUpRowsMin: [1, 5],
  adaptiveRowsMin: [1, 10],
  smallScanRowsMax: [0, 10],
  routedRowsMax: [0, 10],
  routedValuesMax: [1, 3],
  intersectedRowsMax: [16, 32],
  directRowsMax: [0, 5],
  joinedRowsPerShardMin: [0, 1],
  broadcastRowsMax: [2, 20],

  sampledRowsMin: [1, 10],
  reorderedCostMin: [0, 20],
  rewrittenCostMin: [0, 20],
  movedNodesMax: [0, 1],
  skippedRowsMin: [0, 1],
  entriesPerSavedFetch: [0, 1e9],
  rememberedResultsMax: [0, 2],
  hiddenRowsMin: [1, 3],
  entryTestAttributesMax: [0, 2],
  compiledPolicyCostMax: [0, 0.01, 1e9],
  inlinedDefinerLengthMax: [0, 100],
  similarRows: [0, 2],
  planVariantsMax: [1, 2],
  cachedTextLengthMax: [0, 60],
  // Every literal that can become a parameter does so at once, or none ever does.
  literalChangesMin: [0, 1e9],
  separateParametersMax: [1, 2],
  inlinedElementsMax: [0, 2],
  sharedSizeMin: [2, 6],
  keyResponseBytesMax: [256, 4096],
};

/** Every write is staged, and every load writes sorted runs. */
export const alwaysStaged: Partial<Thresholds> = {
  stagedShare: 1e-6,
  stagedItems: 1,
  loadedRowsMin: 1,
  bulkBytesMin: 1,
};

/** Lowers a random subset of the thresholds. The others stay, because one low threshold can hide the code behind another. */
export function drawThresholds(seed: number): Partial<Thresholds> {
  const prng = new Prng(seed);
  const share = prng.pick([0.4, 0.6, 0.8]);
  return Object.fromEntries(
    Object.entries(smallValues)
      .filter(() => prng.chance(share))
      .map(([name, values]) => [name, prng.pick(values)]),
  );
}

/**
 * Runs `body` with other thresholds, which a failure prints. They hold for the whole process, so no other test may run
 * meanwhile. Open the database inside `body`, because a store reads some of them only once.
 */
export async function withThresholds<Result>(
  changed: Partial<Thresholds>,
  body: () => Promise<Result>,
): Promise<Result> {
  const before = { ...thresholds };
  Object.assign(thresholds, changed);
  try {
    return await body();
  } catch (error) {
    if (error instanceof Error && Object.keys(changed).length > 0)
      error.message += `\nThresholds: ${JSON.stringify(changed)}`;
    throw error;
  } finally {
    Object.assign(thresholds, before);
  }
}
