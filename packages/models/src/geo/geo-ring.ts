import type { Meter, Steps } from '@themisdb/base';
import {
  crossingsOf,
  edgesIn,
  edgesNear,
  treeOfPath,
  type ArcTree,
  type Edge,
} from './arc-tree.ts';
import { arcOf, crosses, crossingOf, meets, middle, sidesOf, type Arc } from './arc.ts';
import { chord, cross, dot, minus, normalized, scaled, type Vector } from './vector.ts';

/** A closed ring. The inside is to the left of its edges. */
export interface GeoRing {
  /** The last vertex repeats the first. */
  readonly vertices: readonly Vector[];
  readonly edges: ArcTree;
  /** The area on the unit sphere. */
  readonly area: number;
  /** The integral of the position vector over the inside of the ring. It points towards the centroid. */
  readonly moment: Vector;
  readonly enclosesOrigin: boolean;
  /** A point inside. */
  readonly inner: Vector;
}

type Border = Pick<GeoRing, 'edges' | 'enclosesOrigin'>;

/** S2's reference point for point-in-polygon tests, chosen so that it is unlikely to lie on any edge. */
const origin: Vector = [-0.00999946643502502, 0.002592454260932412, 0.999946643502502];
/** A second reference point, far from both the origin and its antipode. */
const detour = normalized([0.7390851332, 0.5671432904, 0.0123456789])!;

/**
 * Builds a ring around the smaller or the larger of the two sides of a closed path, whichever way the
 * path runs. Returns undefined if that side has no area. Neighbouring vertices must differ.
 */
export function* ringOf(
  path: readonly Vector[],
  side: 'smaller' | 'larger',
  meter: Meter,
): Steps<GeoRing | undefined> {
  // Add up the signed areas of one triangle per edge. The total is the area of the side of the ring
  // that does not contain the reference point `origin`. It is positive if that side is to the left of
  // the edges.
  let sum = 0;
  let moment: Vector = [0, 0, 0];
  for (let i = 1; i < path.length; i++) {
    const [start, end] = [path[i - 1]!, path[i]!];
    sum += triangleArea(start, end);
    const normal = cross(start, minus(end, start));
    const sine = Math.sqrt(dot(normal, normal));
    moment = minus(moment, scaled(normal, -Math.atan2(sine, dot(start, end)) / sine / 2));
    if (meter.work(20)) yield;
  }
  const enclosesOrigin = Math.abs(sum) > 2 * Math.PI === (side === 'smaller');
  const isReversed = sum < 0 !== enclosesOrigin;
  const vertices = isReversed ? path.toReversed() : path;
  const edges = yield* treeOfPath(vertices, meter);
  for (const edge of edgesIn(edges)) {
    const sides = sidesOf(edge, middle(edge.start, edge.end));
    const [inner, both] = sides.filter((each) =>
      encloses({ edges, enclosesOrigin }, testRayFrom(each), meter),
    );
    if (inner !== undefined && both === undefined) {
      const area = enclosesOrigin ? 4 * Math.PI - Math.abs(sum) : Math.abs(sum);
      return {
        vertices,
        edges,
        area,
        moment: scaled(moment, isReversed ? -1 : 1),
        enclosesOrigin,
        inner,
      };
    }
    if (meter.work(40)) yield;
  }
  return undefined;
}

/** The signed area between an arc and the antipode of the origin (Van Oosterom and Strackee, 1983). */
function triangleArea(start: Vector, end: Vector): number {
  const from = minus(start, origin);
  return (
    -2 * Math.atan2(dot(origin, cross(from, minus(end, start))), dot(from, minus(end, origin)))
  );
}

/**
 * Returns the test ray for a point-in-polygon test: a path from the point to the reference point
 * `origin`. If the two points are equal or antipodal, no unique arc joins them, so the path takes a
 * detour.
 */
export function testRayFrom(point: Vector): readonly Arc[] {
  const way = arcOf(point, origin);
  const hasDirection = way.radius > 1e-6 && way.radius < 1 - 1e-6;
  return hasDirection ? [way] : [arcOf(point, detour), arcOf(detour, origin)];
}

/** Whether the start of a path from `testRayFrom` is inside a ring, by the even-odd rule. */
export function encloses(ring: Border, way: readonly Arc[], meter: Pick<Meter, 'work'>): boolean {
  let crossings = Number(ring.enclosesOrigin);
  for (const arc of way) crossings += crossingsOf(ring.edges, arc, meter);
  return crossings % 2 === 1;
}

/**
 * The work budget per edge of the self-intersection check. Real borders need a third of it; if most
 * edges are close together, the check stops early.
 */
const checkUnitsPerEdge = 400;

/**
 * Finds a point at which a ring crosses itself, at a vertex or between vertices. Crossings that cut off
 * a loop of at most `areaMin` are ignored: rounding leaves such loops in most published borders.
 */
export function* selfCrossingOf(
  ring: GeoRing,
  areaMin: number,
  meter: Meter,
): Steps<Vector | undefined> {
  const { vertices, edges } = ring;
  const count = vertices.length - 1;
  let left = (count + 100) * checkUnitsPerEdge;
  const budget = {
    work(units: number): boolean {
      left -= units;
      return meter.work(units);
    },
  };
  const isReversed = (edge: Edge): boolean => {
    const sides = sidesOf(edge, middle(edge.start, edge.end));
    const [onLeft, onRight] = sides.map((each) => encloses(ring, testRayFrom(each), budget));
    return onRight! && !onLeft!;
  };
  for (const edge of edgesIn(edges)) {
    for (const other of edgesNear(edges, edge, budget)) {
      if (budget.work(10)) yield;
      if (left <= 0) return undefined;
      const apart = other.index - edge.index;
      if (apart <= 1 || apart === count - 1 || !meets(edge, other)) continue;
      const isCrossing = crosses(edge, other);
      if (!isCrossing && !isReversed(edge) && !isReversed(other)) continue;
      const at = isCrossing ? crossingOf(edge, other) : nearestEnd(edge, other);
      const loops = [
        [edge.index, other.index],
        [other.index, edge.index + count],
      ] as const;
      const [from, to] = loops[apart < count / 2 ? 0 : 1];
      let sum = 0;
      for (let i = from; i <= to; i++)
        sum += triangleArea(
          i === from ? at : vertices[i % count]!,
          i === to ? at : vertices[(i + 1) % count]!,
        );
      // The crossing splits the ring into two loops. Their signed areas add up to the area of the ring,
      // which gives the area of the second loop.
      const rest = ring.area - (ring.enclosesOrigin ? 4 * Math.PI : 0) - sum;
      if (Math.min(Math.abs(sum), Math.abs(rest)) > areaMin) return at;
      budget.work(10 * (to - from));
    }
  }
  return undefined;
}

function nearestEnd({ start, end }: Arc, { centre }: Arc): Vector {
  return chord(start, centre) < chord(end, centre) ? start : end;
}
