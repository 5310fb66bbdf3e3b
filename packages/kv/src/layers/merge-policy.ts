import { Delta, runsOf, type Layer, type Region, type SortedRun } from './manifest.ts';

/** Loads slow down while their region has more runs. */
export const runsMax = 12;
const mergedMin = 4;
const mergedMax = 16;
/** A file is small below this share of the size that a merge writes. */
const smallFileShare = 1 / 64;

function sum(runs: readonly SortedRun[], of: 'bytes' | 'entries' | 'tombstones'): number {
  return runs.reduce((total, run) => total + run[of], 0);
}

/** Whether the delta that takes a region's writes is large enough to be folded. */
export function isSealDue(region: Region, foldKeys: number): boolean {
  const { keys } = region.layers[0];
  const runs = runsOf(region);
  const entries = sum(runs, 'entries');
  // With few large values, the delta is what keeps the space of deleted ones from being freed.
  const hidesMuch = keys >= entries / 4 && (keys * sum(runs, 'bytes')) / entries >= 256 * foldKeys;
  return hidesMuch || keys >= Math.max(foldKeys, entries / 32);
}

/**
 * Whether a run has so many small files that it must not be extended. A lone run is never merged, and each file that is
 * appended to it costs time for all its others. Further files therefore begin a new run, and a merge combines them.
 */
export function isFragmented({ extents, bytes }: SortedRun, fileBytes: number): boolean {
  return extents.length >= mergedMin && bytes / extents.length < smallFileShare * fileBytes;
}

/** Returns the adjacent layers of a region that should become one run next, or none. */
export function chooseInputs(region: Region): readonly Layer[] {
  const sealed = region.layers.findLast((layer, depth) => depth > 0 && layer instanceof Delta);
  if (sealed !== undefined) return [sealed];
  const runs = runsOf(region);
  if (sum(runs, 'tombstones') > sum(runs, 'entries') / 5) return runs;
  const balanced = balancedIn(runs, Infinity);
  if (balanced.length > 0) return balanced;
  if (runs.length >= runsMax)
    return groupsOf(runs, mergedMin).sort((a, b) => sum(a, 'bytes') - sum(b, 'bytes'))[0]!;
  return runs.filter(isMostlyDeleted).slice(0, 1);
}

/** Returns newer runs that can be merged while a much larger merge of `bytes` is running beneath them. */
export function chooseAbove(layers: readonly Layer[], bytes: number): readonly Layer[] {
  const sealed = layers.findLast((layer) => layer instanceof Delta);
  return sealed === undefined
    ? balancedIn(layers as readonly SortedRun[], bytes / 4)
    : bytes > 0
      ? [sealed]
      : [];
}

/** A merge at least doubles the run of every entry, which bounds how often it is rewritten. */
function balancedIn(runs: readonly SortedRun[], bytesMax: number): readonly SortedRun[] {
  for (let length = Math.min(mergedMax, runs.length); length >= mergedMin; length--)
    for (const group of groupsOf(runs, length)) {
      const total = sum(group, 'bytes');
      if (total <= bytesMax && 2 * Math.max(...group.map(({ bytes }) => bytes)) <= total)
        return group;
    }
  return [];
}

function groupsOf(runs: readonly SortedRun[], length: number): SortedRun[][] {
  return runs.slice(length - 1).map((_, first) => runs.slice(first, first + length));
}

function isMostlyDeleted({ extents, bytes }: SortedRun): boolean {
  let stored = 0;
  for (const { summary } of new Set(extents.map(({ placed }) => placed.file)))
    stored += summary.summaryAt;
  return bytes < 0.4 * stored;
}
