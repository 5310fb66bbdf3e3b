import type { GeoRing } from './geo-ring.ts';
import { s2 } from './s2.ts';

type Loop = InstanceType<typeof s2.Loop>;

// Not a member of the ring: the types of s2js do not compile in a project without those of GeoJSON.
const loops = new WeakMap<GeoRing, Loop>();

/** The ring as S2 has it. Made on first use, without a pause. */
export function loopOf(ring: GeoRing): Loop {
  let loop = loops.get(ring);
  if (loop === undefined) {
    loop = new s2.Loop(ring.vertices.map((vertex) => s2.Point.fromCoords(...vertex)));
    loops.set(ring, loop);
  }
  return loop;
}
