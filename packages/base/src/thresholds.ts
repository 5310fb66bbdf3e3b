/**
 * The sizes at which the database switches from one implementation to another. They affect speed and memory, but never a
 * result. Tests lower them, so that a few rows reach the code for millions. Limits that a user can observe do not belong here.
 */
export interface Thresholds {
  // Staging and bulk loads

  /** The share of its limits at which a transaction begins to stage its writes. */
  readonly stagedShare: number;
  /** Once a transaction has staged, it does so again at this many buffered items. Half as many make a commit long. */
  readonly stagedItems: number;
  /** A statement, a cascade or a commit of this many rows may lock its table, so that it can write runs. */
  readonly stagedRowsMin: number;
  /** An update, a removal or a rewrite decodes all columns of a larger row. */
  readonly partialRowBytesMax: number;
  /** A rewrite loads a table with this many rows in several parts. */
  readonly copiedInPartsRowsMin: number;
  /** An INSERT continues as a bulk load after this many rows. */
  readonly loadedRowsMin: number;
  /** The set writer scans a table if it changes this share of its rows, and otherwise looks them up. */
  readonly scannedShareMin: number;
  /** With this many written rows, a statement takes their foreign keys together. */
  readonly checkedTogetherMin: number;
  /** The values of a foreign key that a bulk load or a validation remembers as checked. */
  readonly checkedValuesMax: number;
  /** Bulk work on less data writes single keys instead of sorted runs. */
  readonly bulkBytesMin: number;
  /** The memory in which a load or an index build sorts. */
  readonly sortBytes: number;

  // Sorted runs

  /** The keys at which the newest layer of a region becomes a sorted run. */
  readonly foldKeys: number;
  /** A scan that passes this many tombstones in a row has them removed. */
  readonly trimKeys: number;
  /** A lookup of this many keys uses all Bloom filters, and caches only the blocks that it needs twice. */
  readonly manyKeys: number;

  // Programs

  /** A program that reads more rows leaves its statement to the operators. With 0, there are no programs. */
  readonly programRowsMax: number;
  /** A program reads no table with more rows from end to end. */
  readonly programScanRowsMax: number;
  /** A program treats one of this many reads as a miss, although it has the result at hand. */
  readonly readsPerForcedMiss: number;
  /** A program reads an index of at most this many local shards without waiting. */
  readonly mergedCursorsMax: number;
  /** The rows that a node keeps in slots, as far as its memory allows. */
  readonly rowSlotsMax: number;

  // Validation of commits

  /** With more written keys, the retained commits are reduced to their keys. */
  readonly unstrippedKeysMax: number;
  /** More keys in a read set are replaced by one range for each collection and index. */
  readonly readKeysMax: number;
  /** More ranges in a read set are merged, or else replaced in the same way. */
  readonly readRangesMax: number;

  // The column cache

  /** The rows in a segment of the column cache. */
  readonly segmentRows: number;
  /** A reader with more changes of its own scans records instead. */
  readonly overlaidRowsMax: number;
  /** A scan of more columns reads records instead. */
  readonly cachedColumnsMax: number;
  /** With more columns, the rows that pass the filters are read from their records, which keeps wide rows out of the cache. */
  readonly lateColumnsMax: number;
  /** If a larger share of the rows has passed the filters of such a scan, its later executions cache all columns. */
  readonly fetchedShareMax: number;

  // Batches

  /** The rows in a batch of rows. */
  readonly batchRows: number;
  /** The rows in a batch of columns that an operator creates. */
  readonly columnRowsMax: number;
  /** For fewer rows, closures are cheaper than column vectors. */
  readonly columnRowsMin: number;
  /** The entries that a transaction scans at once. */
  readonly scanBatchEntries: number;
  /** The rows that COPY FROM parses at once. */
  readonly copiedRowsMax: number;
  /** A fragment sends its rows when they reach this size. */
  readonly sentBytes: number;
  /** A node keeps working until this many bytes of its rows wait on the coordinating node. */
  readonly gatheredBytesMax: number;
  /** A shard sends the inputs that its aggregates keep at this size, so that they fit into one message. */
  readonly partialBytesMax: number;
  /** The size of the records that are fetched at once. */
  readonly fetchedBytes: number;
  /** A shard stops a read of many keys at this size, and is asked again for the rest. */
  readonly keyResponseBytesMax: number;

  // Sorting and spilling

  /** An operator that holds more estimated bytes spills even if memory is free. */
  readonly spillThresholdBytes: number;
  /** Batches are joined without a pause, so a sort ends a run in memory at this size. */
  readonly sortRunBytesMax: number;
  /** The runs that a sort merges at once. */
  readonly fanInMax: number;
  /** Up to this many first rows are found by sorting the candidates again and again. */
  readonly topRowsMax: number;
  /** The documents of a smaller collection are decoded before they are sorted. */
  readonly encodedSortRowsMin: number;
  /** Fewer rows are sorted by comparing their values instead of normalized keys. */
  readonly normalizedRowsMin: number;
  /** A larger group of index entries with an equal field gets a scan of its own, instead of being sorted. */
  readonly sortedEntriesMax: number;

  // Operators and expressions

  /** Column vectors with more distinct texts are joined without a dictionary. */
  readonly dictionaryMax: number;
  /** A hash table builds no filter to look up fewer rows. */
  readonly filteredRowsMin: number;
  /** A window frame with fewer rows is aggregated from its start. */
  readonly slidingRowsMin: number;
  /** Larger expressions continue as closures, because each operation keeps a column vector. */
  readonly kernelOperationsMax: number;
  /** Shorter arrays are searched linearly. */
  readonly indexedLengthMin: number;
  /** A larger table of keys is partitioned over many maps. */
  readonly entriesTogetherMax: number;
  /** Quantifiers and expansions process a longer array in steps. */
  readonly unpausedLengthMax: number;

  // Lookups against scans

  /** Lookups that read fewer rows in all are never worth a scan. */
  readonly lookedUpRowsMin: number;
  /** A smaller hash table is always built, without trying lookups first. */
  readonly adaptiveRowsMin: number;
  /** For fewer rows, a scan on another node is not worth a round trip. */
  readonly smallScanRowsMax: number;
  /** For fewer outer rows, lookups that each read one shard are better than a hash table from all shards. */
  readonly routedRowsMax: number;
  /** A scan for more values of a shard key reads all shards. */
  readonly routedValuesMax: number;
  /** With more rows for each key, a GIN scan rechecks the rows of some keys without an intersection. */
  readonly intersectedRowsMax: number;
  /** A scan that stops after so few rows runs on the coordinating node, and so may an index scan or search of less cost. */
  readonly directRowsMax: number;
  /** A fragment with joins refers to every shard, which pays off only above this many rows for each. */
  readonly joinedRowsPerShardMin: number;
  /** Every node builds its own copy of a hash table, so the coordinating node builds a larger one. */
  readonly broadcastRowsMax: number;

  // Planning and the reuse of plans

  /** If all collections of a query are smaller, no plan is bad enough to be worth a sample. */
  readonly sampledRowsMin: number;
  /** A join that costs less keeps its written order. */
  readonly reorderedCostMin: number;
  /** A pipeline that costs less keeps its form. */
  readonly rewrittenCostMin: number;
  /** At most this many nodes move behind a LIMIT, out of a lateral subquery or a grouping, or into an anti-join. */
  readonly movedNodesMax: number;
  /** From this OFFSET on, rows are skipped in the index, without being fetched. */
  readonly skippedRowsMin: number;
  /** To spare the fetch of a row that a sort would drop, a scan reads up to this many entries in the index of the order. */
  readonly entriesPerSavedFetch: number;
  /** A query remembers this many results of each call of a stable function, and of each policy. */
  readonly rememberedResultsMax: number;
  /** Once policies have hidden this many rows from a query, an index scan considers asking them for the visible ones. */
  readonly hiddenRowsMin: number;
  /** A policy that reads fewer attributes is tested on the index entries that have them, without their records. */
  readonly entryTestAttributesMax: number;
  /** A policy is compiled at once if the estimated cost of its subqueries is less than this. With 0, it never is. */
  readonly compiledPolicyCostMax: number;
  /** A policy inlines a security-definer function whose body is shorter than this. */
  readonly inlinedDefinerLengthMax: number;
  /** A plan is reused for parameters whose estimates differ by a small factor and this many rows. */
  readonly similarRows: number;
  /** The plans that are cached for one query text, for different parameters. */
  readonly planVariantsMax: number;
  /** A longer SQL statement is parsed each time. One with a thousand parameters may be eight times as long. */
  readonly cachedTextLengthMax: number;
  /** A literal becomes a parameter once so many statements of its shape have differed in it from the first. */
  readonly literalChangesMin: number;
  /** Each parameter takes a register in every row, so more parameters are passed as one array. */
  readonly separateParametersMax: number;
  /** A longer constant array is kept outside the expression. */
  readonly inlinedElementsMax: number;
  /** An expression of this size is computed once if several places use it. */
  readonly sharedSizeMin: number;
}

/**
 * The thresholds of this process. Only `withThresholds` in `testing` changes them. Read a value where it is used,
 * because a copy in a module's constant would miss that change.
 */
export const thresholds: Thresholds = {
  stagedShare: 0.4,
  stagedItems: 50_000,
  stagedRowsMin: 20_000,
  partialRowBytesMax: 256 * 1024,
  copiedInPartsRowsMin: 400_000,
  loadedRowsMin: 5000,
  scannedShareMin: 0.1,
  checkedTogetherMin: 32,
  checkedValuesMax: 200_000,
  bulkBytesMin: 2 ** 20,
  sortBytes: 64 * 2 ** 20,

  foldKeys: 16_384,
  trimKeys: 64,
  manyKeys: 256,

  programRowsMax: 4096,
  programScanRowsMax: 128,
  readsPerForcedMiss: Infinity,
  mergedCursorsMax: 8,
  rowSlotsMax: Infinity,

  unstrippedKeysMax: 500,
  readKeysMax: 200_000,
  readRangesMax: 50_000,

  segmentRows: 8192,
  overlaidRowsMax: 10_000,
  cachedColumnsMax: 100,
  lateColumnsMax: 12,
  fetchedShareMax: 0.05,

  batchRows: 1000,
  columnRowsMax: 8192,
  columnRowsMin: 256,
  scanBatchEntries: 512,
  copiedRowsMax: 2000,
  sentBytes: 256 * 1024,
  gatheredBytesMax: 512 * 1024,
  partialBytesMax: 16 * 2 ** 20,
  fetchedBytes: 2 * 2 ** 20,
  keyResponseBytesMax: 16 * 2 ** 20,

  spillThresholdBytes: Infinity,
  sortRunBytesMax: 32 * 2 ** 20,
  fanInMax: 64,
  topRowsMax: 20_000,
  encodedSortRowsMin: 20_000,
  normalizedRowsMin: 32,
  sortedEntriesMax: 24,

  dictionaryMax: 8192,
  filteredRowsMin: 256,
  slidingRowsMin: 8,
  kernelOperationsMax: 200,
  indexedLengthMin: 32,
  entriesTogetherMax: 16_384,
  unpausedLengthMax: 64,

  lookedUpRowsMin: 500,
  adaptiveRowsMin: 1000,
  smallScanRowsMax: 1000,
  routedRowsMax: 1000,
  routedValuesMax: 1000,
  intersectedRowsMax: 20_000,
  directRowsMax: 1000,
  joinedRowsPerShardMin: 10,
  broadcastRowsMax: 100_000,

  sampledRowsMin: 200,
  reorderedCostMin: 250,
  rewrittenCostMin: 100,
  movedNodesMax: 100,
  skippedRowsMin: 20,
  entriesPerSavedFetch: 3,
  rememberedResultsMax: 10_000,
  hiddenRowsMin: 48,
  entryTestAttributesMax: 64,
  compiledPolicyCostMax: 300,
  inlinedDefinerLengthMax: 4000,
  similarRows: 10,
  planVariantsMax: 8,
  cachedTextLengthMax: 16 * 1024,
  literalChangesMin: 1,
  separateParametersMax: 200,
  inlinedElementsMax: 100,
  sharedSizeMin: 30,
};
