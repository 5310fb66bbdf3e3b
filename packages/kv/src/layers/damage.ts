// The repair of a damaged part of a sorted run.
//
// Replicas differ in layout, so no other engine has the same block. It can only supply the entries that the block's
// range of keys has in all layers together, and only as of some later time. That is enough: those entries take the
// place of the range in the damaged layer and in all layers beneath it. A key that was written since the damage was
// found is decided by a higher layer, and any other key has the same value at all these times.
//
// Invariants:
// 1. Once a file is known to be damaged, every deletion within its extents leaves a tombstone (`Edit.write`).
// 2. Only keys that the damaged file still covers are replaced, so a range deletion is never undone.
import { compareBytes, concatBytes } from '@themisdb/base';
import type { Edit } from './edit.ts';
import type { Span } from './inner-keys.ts';
import { clipped, Delta, overlapping, SortedRun, type Extent, type Layer } from './manifest.ts';
import type { RunFile } from './run-files.ts';

export function damagedSpansOf(extent: Extent): Span[] {
  const { file, prefix } = extent.placed;
  return (file.damage ?? [])
    .map(({ gte, lt }) =>
      clipped(extent, { gte: concatBytes(prefix, gte), lt: lt && concatBytes(prefix, lt) }),
    )
    .filter(({ gte, lt }) => compareBytes(gte, lt) < 0);
}

export function isDamaged(layer: Layer): boolean {
  return (
    layer instanceof SortedRun && layer.extents.some((extent) => damagedSpansOf(extent).length > 0)
  );
}

/** Replaces a span of a damaged extent by the entries of a file. */
export function replaceDamaged(
  edit: Edit,
  { placed }: Extent,
  span: Span,
  replacement: RunFile | undefined,
): void {
  const { prefix } = placed;
  for (;;) {
    const region = edit.manifest.regionOf(prefix, prefix.length);
    const remainderIn = (layer: Layer): Extent | undefined =>
      layer instanceof SortedRun
        ? overlapping(layer.extents, span).find((extent) => extent.placed === placed)
        : undefined;
    const depth = region?.layers.findIndex(remainderIn) ?? -1;
    if (region === undefined || depth < 0) return;
    const part = clipped(remainderIn(region.layers[depth]!)!, span);
    const layers = region.layers.map((layer, at) => {
      if (at < depth) return layer;
      if (!(layer instanceof Delta)) return edit.without(layer, part);
      edit.clearDelta(layer, part);
      return layer;
    });
    if (replacement !== undefined) {
      const outside = [
        { gte: region.gte, lt: part.gte },
        { gte: part.lt, lt: region.lt },
      ];
      const added = outside.reduce(
        (run, other) => edit.without(run, other),
        edit.runOf(prefix, replacement),
      );
      const { id, extents } = layers[depth] as SortedRun;
      layers[depth] = new SortedRun(
        id,
        [...extents, ...added.extents].sort((a, b) => compareBytes(a.gte, b.gte)),
      );
    }
    edit.setLayers(prefix, layers);
  }
}
