import type { PlainFilter, ReadFilters } from '@themisdb/storage';
import { ReadSet } from '@themisdb/storage/commit';

/** The leaders of the shards test each write against each filter. */
const filtersMax = 16;

/** The reads that a watched transaction has made through `TableReader.filteredBy`. */
export class FilteredReadSets implements ReadFilters {
  readonly sets: Map<PlainFilter, ReadSet> = new Map<PlainFilter, ReadSet>();
  isDiscarded = false;

  /** Returns the set for the reads under a filter. Undefined if they have to count as unfiltered. */
  of(filter: PlainFilter): ReadSet | undefined {
    if (this.sets.size < filtersMax && !this.sets.has(filter)) this.sets.set(filter, new ReadSet());
    return this.sets.get(filter);
  }

  discard(): void {
    this.isDiscarded = true;
  }
}
