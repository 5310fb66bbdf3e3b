import { Delta, runsOf, type Layer, type Region, type Run } from './manifest.ts';

/** Loads wait while their region has more runs. */
export const runsMax = 12;
const mergedMin = 4;
const mergedMax = 16;

function sum(runs: readonly Run[], of: 'bytes' | 'entries' | 'tombstones'): number {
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

/** Returns the adjacent layers of a region that should become one run next, or none. */
export function chooseInputs(region: Region): readonly Layer[] {
  const sealed = region.layers.findLast((layer, depth) => depth > 0 && layer instanceof Delta);
  if (sealed !== undefined) return [sealed];
  const runs = runsOf(region);
  if (sum(runs, 'tombstones') > sum(runs, 'entries') / 5) return runs;
  // A merge at least doubles the run of every entry, which bounds how often it is rewritten.
  const isBalanced = (group: readonly Run[]): boolean =>
    2 * Math.max(...group.map(({ bytes }) => bytes)) <= sum(group, 'bytes');
  const groupsOf = (length: number): Run[][] =>
    runs.slice(length - 1).map((_, first) => runs.slice(first, first + length));
  for (let length = Math.min(mergedMax, runs.length); length >= mergedMin; length--) {
    const group = groupsOf(length).find(isBalanced);
    if (group !== undefined) return group;
  }
  if (runs.length >= runsMax)
    return groupsOf(mergedMin).sort((a, b) => sum(a, 'bytes') - sum(b, 'bytes'))[0]!;
  return runs.filter(isMostlyDeleted).slice(0, 1);
}

function isMostlyDeleted({ extents, bytes }: Run): boolean {
  let stored = 0;
  for (const { summary } of new Set(extents.map(({ placed }) => placed.file)))
    stored += summary.summaryAt;
  return bytes < 0.4 * stored;
}
