const MiB = 2 ** 20;

/** The sizes of the segments of a search index. Tests make them small. */
export interface SegmentLimits {
  /**
   * The segments in memory are sealed when they reach one of these three sizes. The sizes bound the work of a restart,
   * which indexes their entities again.
   */
  readonly memoryEntities: number;
  readonly memoryBytes: number;
  readonly recordBytes: number;
  /** Replaces `memoryEntities` in a build, which does not depend on the journal. Larger segments save merges. */
  readonly builtEntities: number;
  /** Merges do not produce larger segments, which bounds the memory for searching or writing one segment. */
  readonly diskEntities: number;
  readonly diskBytes: number;
}

export const defaultSegmentLimits: SegmentLimits = {
  memoryEntities: 4096,
  memoryBytes: 8 * MiB,
  recordBytes: 24 * MiB,
  builtEntities: 262_144,
  diskEntities: 1_250_000,
  diskBytes: 256 * MiB,
};
