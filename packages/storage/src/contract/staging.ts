import type { KvEntry } from '@themisdb/kv';
import type { OwnedRanges } from './shard.ts';

/** Identifies a staging area among those of its shard. */
interface InArea {
  readonly id: bigint;
}

/** The entries of a staging area that are meant for one region. */
export interface StagedPart {
  /** The key space, or `tombstonesSpace`. */
  readonly space: number;
  /** The id of the collection or the index. */
  readonly owner: number;
}

/** The part for tombstones in the history. They get the version of the commit, which old versions must not. */
export const tombstonesSpace = 0x83;

/** One shard's share of a layer that a transaction has staged. The commit links it. */
export interface StagedShare extends InArea {
  readonly collectionId: number;
  /** `sketch` has the statistics of index entries. */
  readonly parts: readonly (StagedPart & { readonly sketch: Uint8Array | undefined })[];
  /** The change in the number of entities. */
  readonly count: number;
  /** The number of changes in the feed. */
  readonly changes: number;
  readonly historyBytes: number;
}

/** The progress of one piece of an index build. */
export interface IndexedPiece {
  readonly rows: number;
  readonly isLinked: boolean;
  /** The first ring token that the piece does not cover, unless it reaches the end of its range. */
  readonly next: bigint | undefined;
}

/**
 * The argument and the result of each call to the staging areas of a shard's leader; see `StagingAreas`. Every call can
 * be repeated. One that names an area which is gone fails with WRITE_CONFLICT.
 */
export interface StagingCalls {
  /** Opens an area. The shard keeps its ring ranges until it is closed. */
  openArea: [void, InArea & { readonly owned: OwnedRanges }];
  /** Extends the area's lease. */
  touchArea: [InArea, void];
  /** Deletes the area, unless a prepared transaction is going to link it. */
  closeArea: [InArea, void];
  /** Logs a run file. Returns false, and does nothing, if the caller has to wait for merges. */
  addRun: [InArea & StagedPart & { readonly file: Uint8Array }, boolean];
  /** Waits for the commits to a collection that are in flight or prepared, and returns its number of entities. */
  settleWrites: [InArea & { readonly collectionId: number }, number];
  /** Reads the newest values of keys of the shard, staged ones included. */
  getNewest: [
    InArea & { readonly keys: readonly Uint8Array[] },
    readonly (Uint8Array | undefined)[],
  ];
  /** Like `getNewest`, for some of the first entries of a range. */
  scanNewest: [
    InArea & { readonly gte: Uint8Array; readonly lt: Uint8Array; readonly reverse: boolean },
    readonly KvEntry[],
  ];
  /** Starts to remember the writes to a region of an index that is being built. */
  watchIndex: [InArea & StagedPart, void];
  /** Links the area's entries into the watched region, except where that was written since `watchIndex`. */
  linkIndex: [InArea, void];
  /** Returns up to `watchedPageKeys` of the keys that were written since `watchIndex`, from the position `skip` on. */
  watchedKeys: [InArea & { readonly skip: number }, readonly Uint8Array[]];
  /** Indexes the first records of a ring range in the background. It waits for half a second at most. */
  indexPiece: [
    InArea & {
      readonly collectionId: number;
      readonly definition: Uint8Array;
      readonly index: number;
      readonly ranges: OwnedRanges;
    },
    IndexedPiece,
  ];
}

export interface Stager {
  stage<Name extends keyof StagingCalls>(
    call: Name,
    argument: StagingCalls[Name][0],
  ): Promise<StagingCalls[Name][1]>;
}

export const watchedPageKeys = 10_000;
