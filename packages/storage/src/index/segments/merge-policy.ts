import type { DiskSegment } from './disk-segment.ts';
import type { SegmentLimits } from './limits.ts';
import type { Layer } from './segment.ts';

/** This many segments of similar size are merged, so an entity is rewritten once for every fourfold growth. */
const factor = 4;
const mergedMax = 16;

/**
 * Chooses the segments to merge next: several of similar size, or else one of which a third is deleted. Returns an
 * empty list if no merge is due.
 *
 * @param isIdle Whether the index receives no writes. Each segment slows down searches, so more merges are then due.
 */
export function chooseMerge(
  layers: readonly Layer<DiskSegment>[],
  limits: SegmentLimits,
  isIdle: boolean,
): Layer<DiskSegment>[] {
  const tiers = new Map<number, Layer<DiskSegment>[]>();
  const small = layers
    .filter((layer) => shareOf(layer, limits) <= 1 / 2)
    .sort((a, b) => livingIn(a) - livingIn(b));
  for (const layer of small) {
    const growth = Math.log(livingIn(layer) / limits.memoryEntities) / Math.log(factor);
    const tier = Math.max(0, Math.round(growth));
    tiers.set(tier, [...(tiers.get(tier) ?? []), layer]);
  }
  const due =
    (isIdle ? smallestGroup(small) : undefined) ??
    [...tiers.values()].find(({ length }) => length >= factor);
  let share = 0;
  return (
    due?.slice(0, mergedMax).filter((layer) => (share += shareOf(layer, limits)) <= 1) ??
    layers.filter(({ segment, deletions }) => 3 * deletions.count >= segment.count).slice(0, 1)
  );
}

/** Returns the most segments from the start of a sorted list of which the largest is at most twice the others. */
function smallestGroup<Of extends Layer>(sorted: readonly Of[]): readonly Of[] | undefined {
  let [sum, end] = [0, 0];
  for (const [i, layer] of sorted.entries()) {
    if (livingIn(layer) <= 2 * sum) end = i + 1;
    sum += livingIn(layer);
  }
  return end > 0 ? sorted.slice(0, end) : undefined;
}

export function livingIn({ segment, deletions }: Layer): number {
  return segment.count - deletions.count;
}

/** Returns the size of a segment without its deleted slots, relative to the largest size. */
function shareOf(layer: Layer<DiskSegment>, { diskEntities, diskBytes }: SegmentLimits): number {
  const { count, bytes } = layer.segment.info;
  return livingIn(layer) * Math.max(1 / diskEntities, bytes / count / diskBytes);
}
