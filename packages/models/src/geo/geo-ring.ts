import { mapInSteps, type Meter, type Steps } from '../contract/meter.ts';
import { ArcTree } from './arc-tree.ts';
import { arcOf, crosses, type Arc } from './arc.ts';
import { s2 } from './s2.ts';
import { cross, dot, minus, type Vector } from './vector.ts';

/** A ring without its closing position. The inside is to the left of its edges. */
export interface GeoRing {
  readonly vertices: readonly Vector[];
  readonly edges: ArcTree;
  /** The area on the unit sphere. */
  readonly area: number;
  readonly isMostOfEarth: boolean;
  readonly enclosesOrigin: boolean;
}

const { vector: s2Origin } = s2.Point.originPoint();
/** A point that is unlikely to be on any edge. */
export const origin: Vector = [s2Origin.x, s2Origin.y, s2Origin.z];
const areaError = 1e-14;

/** Neighbouring vertices must differ. */
export function* ringOf(vertices: readonly Vector[], meter: Meter): Steps<GeoRing> {
  const arcs = yield* mapInSteps(
    vertices,
    (start, i) => arcOf(start, vertices[(i + 1) % vertices.length]),
    50,
    meter,
  );
  const triangles = yield* mapInSteps(arcs, triangleArea, 20, meter);
  // The triangles sum to the ring's area, minus the sphere's area if the origin is inside.
  const sum = triangles.reduce((a, b) => a + b);
  const enclosesOrigin = sum < -areaError;
  const area = enclosesOrigin ? sum + 4 * Math.PI : Math.abs(sum);
  return {
    vertices,
    edges: new ArcTree(arcs),
    area,
    isMostOfEarth: area > 2 * Math.PI + areaError,
    enclosesOrigin,
  };
}

/** The signed area between an arc and the antipode of the origin (Van Oosterom and Strackee, 1983). */
function triangleArea({ start, end }: Arc): number {
  const from = minus(start, origin);
  return (
    -2 * Math.atan2(dot(origin, cross(from, minus(end, start))), dot(from, minus(end, origin)))
  );
}

/** Orients the ring so that it encloses less than half of the earth. */
export function* enclosingLess(given: GeoRing, meter: Meter): Steps<GeoRing> {
  return given.isMostOfEarth ? yield* ringOf(given.vertices.toReversed(), meter) : given;
}

/**
 * The work budget per edge of the self-intersection check. Real borders need a third of it; if most
 * edges are close together, the check stops early.
 */
const checkUnitsPerEdge = 200;

export function* crossesItself({ edges }: GeoRing, meter: Meter): Steps<boolean> {
  let left = edges.arcs.length * checkUnitsPerEdge;
  const budget = { work: (units: number) => (left -= units) < 0 };
  for (const edge of edges.arcs) {
    const before = left;
    if (edges.near(edge, budget).some((other) => crosses(edge, other))) return true;
    if (left <= 0) break;
    if (meter.work(2 * (before - left))) yield;
  }
  return false;
}
