import type { GeoRing } from './geo-ring.ts';
import { s2 } from './s2.ts';

type Loop = InstanceType<typeof s2.Loop>;

// Kept outside `GeoRing`, because the s2js types do not compile in a project without the GeoJSON types.
const loops = new WeakMap<GeoRing, Loop>();

/** Returns the ring as an S2 loop, which is built on first use, without yielding. */
export function loopOf(ring: GeoRing): Loop {
  let loop = loops.get(ring);
  if (loop === undefined) {
    loop = new s2.Loop(ring.vertices.map((vertex) => s2.Point.fromCoords(...vertex)));
    loops.set(ring, loop);
  }
  return loop;
}
