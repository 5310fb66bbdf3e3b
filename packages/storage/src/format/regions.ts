import { type LayersOptions, type PackedRun, unpackRun } from '@themisdb/kv';
import { regionBytesOf, space, spaceOf, stagedPrefixBytes } from './keys.ts';
import type { StoreLimits } from './limits.ts';
import type { LoggedWrite } from './command.ts';

/** The regions of the key layout, for `withLayers` and `packRuns`. */
export const regions: Pick<LayersOptions, 'regionBytes' | 'hasFilter' | 'isFolded' | 'isIndex'> = {
  regionBytes: regionBytesOf,
  hasFilter(region) {
    const of = spaceOf(region) === space.staged ? region[stagedPrefixBytes - 5] : spaceOf(region);
    return of === space.record || of === space.placed || of === space.dedup;
  },
  // Search indexes, whose shard numbers have the highest bit set, merge their own segments.
  isFolded: (region) => region[0]! < 0x80 && isEntitySpace(spaceOf(region)),
  isIndex: (key) =>
    key[0]! < 0x80 && (spaceOf(key) === space.index || spaceOf(key) === space.placed),
};

/** Whether a key space holds records, index entries or claims. */
export function isEntitySpace(of: number): boolean {
  return of === space.record || of === space.index || of === space.placed;
}

/** The size of the run files that pass through the log or the network. */
export function sentFileBytes({ bulkBytesMin }: StoreLimits): number {
  return 4 * bulkBytesMin;
}

/** Whether a run is stored as a file. Small regions are not worth one. */
export function keepsFile({ region, file }: PackedRun, { bulkBytesMin }: StoreLimits): boolean {
  const of = spaceOf(region);
  return (
    of === space.staged ||
    (file.length >= bulkBytesMin / 4 && of !== space.meta && of !== space.txn)
  );
}

/** Returns the writes that add the entries of a run file. */
export function writesOfRun(run: PackedRun, limits: StoreLimits): LoggedWrite[] {
  const { region, file, header, path } = run;
  return keepsFile(run, limits) ? [{ type: 'ingest', region, file, header, path }] : unpackRun(run);
}
