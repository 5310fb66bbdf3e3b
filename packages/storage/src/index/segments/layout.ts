import type { Reads } from '@themisdb/base';
import type { SlotSet } from '../../contract/search-index.ts';
import type { DiskSegment } from './disk-segment.ts';
import type { MemorySegment } from './memory-segment.ts';
import type { Layer, Segment } from './segment.ts';
import { Deletions } from './slot-sets.ts';

/** The segments of an index at one time. Sealing and merging replace the layout, so a running search is unaffected. */
export interface Layout {
  /** The oldest log index that the layout can serve, because the segments on disk hold no older versions. */
  readonly from: number;
  readonly disk: readonly Layer<DiskSegment>[];
  /** Oldest first. Only the last one receives writes. */
  readonly memory: readonly MemorySegment[];
}

export interface VisibleSegment extends Layer {
  readonly visible: SlotSet;
}

interface Computed {
  readonly base: Deletions;
  /** The number of runs that each later segment contributed. */
  readonly key: string;
  readonly deletions: Deletions;
}

/** The latest result of `deletionsAt` for each segment. Consecutive searches usually need the same one. */
const computed = new WeakMap<Segment, Computed>();

/** Returns all segments of a layout, those on disk first, as the snapshot at log index `at` sees them. */
export function* segmentsAt({ disk, memory }: Layout, at: number): Reads<VisibleSegment[]> {
  const all: VisibleSegment[] = [];
  const layers = [...disk, ...memory.map((segment) => ({ segment, deletions: Deletions.none }))];
  for (const [i, layer] of layers.entries()) {
    const later = memory.filter((each, n) => n > i - disk.length && each.supersedes);
    const deletions = later.length === 0 ? layer.deletions : yield* deletionsAt(layer, later, at);
    all.push({
      segment: layer.segment,
      deletions,
      visible: layer.segment.visibleAt(at, deletions),
    });
  }
  return all;
}

function* deletionsAt(
  { segment, deletions: base }: Layer,
  later: readonly MemorySegment[],
  at: number,
): Reads<Deletions> {
  const lists: (readonly number[])[] = [];
  for (const each of later) lists.push((yield* each.supersededIn(segment)).runs);
  let key = '';
  for (const [i, runs] of lists.entries()) {
    let count = 0;
    for (let n = 2; n < runs.length; n += 3) if (runs[n]! <= at) count++;
    if (count > 0) key += `${later[i]!.id}:${count} `;
  }
  if (key === '') return base;
  const known = computed.get(segment);
  if (known?.base === base && known.key === key) return known.deletions;
  const deletions = base.copy(segment.count);
  for (const runs of lists)
    for (let n = 0; n < runs.length; n += 3)
      if (runs[n + 2]! <= at)
        for (let slot = runs[n]!; slot < runs[n + 1]!; slot++) deletions.add(slot);
  computed.set(segment, { base, key, deletions });
  return deletions;
}
