import type { Reads } from '@themisdb/base';
import type { SegmentIndex, SlotSet } from '../../contract/search-index.ts';
import type { OwnerRange } from '../memory/record-writes.ts';
import type { ColumnBuilder } from './column.ts';
import type { Deletions } from './slot-sets.ts';

/**
 * A segment of a search index, in memory or on disk. It identifies an entity by its owner: the ring token and the uuid
 * with which its record key ends.
 */
export interface Segment {
  readonly index: SegmentIndex;
  /** The number of slots. */
  readonly count: number;
  /** Bounds of the rounded versions of the entities. */
  readonly versionMin: number;
  readonly versionMax: number;
  /** The columns in memory, which may be dropped at any time. A segment on disk has only those that are being loaded. */
  readonly columns: Map<string, ColumnBuilder>;
  /** Returns the slots that the snapshot at log index `at` can see, unless they are in `deletions`. */
  visibleAt(at: number, deletions: Deletions): SlotSet;
  ownersOf(slots: readonly number[]): Reads<Uint8Array[]>;
  /** Returns the slots of those entities that the segment holds at log index `at`, and -1 for the others. */
  slotsOf(owners: readonly Uint8Array[], at: number): Reads<number[]>;
  /** Returns the slots in a range of entities, as runs of consecutive slots: a start, an end, a start, and so on. */
  runsIn(range: OwnerRange): Reads<number[]>;
  /** Returns a function that reads all owners in scan order, one page at a time. */
  ownerPages(): () => Reads<OwnerPage | undefined>;
}

export interface OwnerPage {
  readonly owners: Uint8Array;
  readonly slots: ArrayLike<number>;
}

/** A segment, and the slots that the segments sealed after it have superseded. */
export interface Layer<Of extends Segment = Segment> {
  readonly segment: Of;
  readonly deletions: Deletions;
}
