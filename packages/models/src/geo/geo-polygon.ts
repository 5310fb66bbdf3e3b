import type { Value, Meter, Steps } from '@themisdb/base';
import { edgesIn, edgesNear } from './arc-tree.ts';
import { crosses, isOn, middle } from './arc.ts';
import { encloses, ringOf, selfCrossingOf, testRayFrom, type GeoRing } from './geo-ring.ts';
import { NotAShape } from './not-a-shape.ts';
import { listOf, pathOf, shown, vectorOf } from './positions.ts';
import { degree, samePoint, type Vector } from './vector.ts';

export interface GeoPolygon {
  readonly outer: GeoRing;
  /** The holes. The inside of each of these rings is the area that is cut out of the polygon. */
  readonly holes: readonly GeoRing[];
}

export type Positions = readonly (readonly [longitude: number, latitude: number])[];

/** An invalid part that covers less than this fraction of a shape's area is treated as a rounding error. */
const negligibleShare = 0.01;

/**
 * Reads the polygons of a Polygon or MultiPolygon, whatever the direction of their rings. A part that
 * rounding has collapsed to a line or a point is returned as a path. Throws `NotAShape`.
 */
export function* polygonsOf(
  given: readonly Value[],
  meter: Meter,
): Steps<{ readonly polygons: GeoPolygon[]; readonly collapsed: Vector[][] }> {
  const polygons: GeoPolygon[] = [];
  const collapsed: Vector[][] = [];
  for (const each of given) {
    const rings: GeoRing[] = [];
    for (const [i, value] of listOf(each, 1).entries()) {
      mustNotBeWideBox(listOf(value, 4));
      const path = yield* pathOf(listOf(value, 4), meter);
      if (!samePoint(path[0]!, path.at(-1)!))
        throw new NotAShape('a ring must end where it begins');
      const side = sideOf(value as Positions);
      const ring = path.length < 4 ? undefined : yield* ringOf(path, side, meter);
      if (ring !== undefined) rings.push(ring);
      else if (i === 0) collapsed.push(path);
    }
    // Take the largest ring as the outer one. On a sphere, the first ring need not be the outer one:
    // for example, TopoJSON lists the coast of Antarctica second.
    const outer = rings.reduce((a, b) => (b.area > a.area ? b : a), rings[0]!);
    if (rings.length > 0) polygons.push({ outer, holes: rings.filter((ring) => ring !== outer) });
  }
  if (polygons.length === 0)
    throw new NotAShape(`the ring at ${shown(collapsed[0]![0]!)} has no area`);
  const areaMin = negligibleShare * polygons.reduce((sum, { outer }) => sum + outer.area, 0);
  for (const polygon of polygons) yield* check(polygon, areaMin, meter);
  return { polygons, collapsed };
}

/**
 * A ring divides the sphere into two areas. This function decides which of them is the inside, which is
 * normally the smaller one. The exception is a ring that, drawn on a flat world map, encloses more than
 * half of the map without crossing the map's edge.
 */
export function sideOf(ring: Positions): 'smaller' | 'larger' {
  let area = 0;
  for (let i = 1; i < ring.length; i++) {
    const { 0: x0, 1: y0 } = ring[i - 1]!;
    const { 0: x1, 1: y1 } = ring[i]!;
    if (Math.abs(x1 - x0) > 180 && Math.min(Math.abs(y0), Math.abs(y1)) < 90) return 'smaller';
    area += ((x1 - x0) * degree * (Math.sin(y0 * degree) + Math.sin(y1 * degree))) / 2;
  }
  return Math.abs(area) > 2 * Math.PI ? 'larger' : 'smaller';
}

/**
 * Refuses a wide bounding box, such as the viewport of a zoomed-out map, because its edges would take the short way
 * across the antimeridian. A small box that crosses the antimeridian is accepted.
 */
function mustNotBeWideBox(positions: readonly Value[]): void {
  if (positions.length !== 5) return;
  positions.forEach(vectorOf);
  const ring = positions as Positions;
  const [xs, ys] = [0, 1].map((axis) => [...new Set(ring.map((position) => position[axis]!))]);
  if (xs!.length !== 2 || ys!.length !== 2) return;
  const [west, east] = xs!.sort((a, b) => a - b) as [number, number];
  const [south, north] = ys!.sort((a, b) => a - b) as [number, number];
  const width = east - west;
  if (width < 180 || (width >= 270 && width < 360 && north - south <= 45)) return;
  throw new NotAShape(
    `a box from longitude ${west} to ${east} is ambiguous, because edges take the shorter way around the earth; write ST_MAKEENVELOPE(${west}, ${south}, ${east}, ${north}), with the longitudes swapped if it crosses the antimeridian, or add positions along its edges`,
  );
}

function* check({ outer, holes }: GeoPolygon, areaMin: number, meter: Meter): Steps<void> {
  for (const ring of [outer, ...holes]) {
    const at = yield* selfCrossingOf(ring, areaMin, meter);
    if (at !== undefined)
      throw new NotAShape(`a ring must not cross itself, as it does at ${shown(at)}`);
  }
  const large = holes.filter(({ area }) => area > areaMin);
  for (const [i, hole] of large.entries()) {
    const outside = yield* pointOnWrongSideOf(hole, outer, true, meter);
    if (outside !== undefined)
      throw new NotAShape(
        `a hole must be inside the outer ring, and is not at ${shown(outside)}; separate areas need a MultiPolygon`,
      );
    for (const other of large.toSpliced(i, 1)) {
      const shared = yield* pointOnWrongSideOf(hole, other, false, meter);
      if (shared !== undefined)
        throw new NotAShape(`holes must not overlap, as they do at ${shown(shared)}`);
    }
  }
}

/** Finds a point at which `ring` is on the wrong side of `other`. The rings may touch. */
function* pointOnWrongSideOf(
  ring: GeoRing,
  other: GeoRing,
  belongsInside: boolean,
  meter: Meter,
): Steps<Vector | undefined> {
  if (encloses(other, testRayFrom(ring.inner), meter) !== belongsInside) return ring.inner;
  for (const edge of edgesIn(ring.edges, other.edges)) {
    if (meter.work(20)) yield;
    const border = edgesNear(other.edges, edge, meter);
    if (border.length === 0) continue;
    if (border.some((each) => crosses(edge, each))) return edge.start;
    const point = middle(edge.start, edge.end);
    if (border.some((each) => isOn(each, point))) continue;
    if (encloses(other, testRayFrom(point), meter) !== belongsInside) return point;
  }
  return undefined;
}
