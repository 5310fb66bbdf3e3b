import type { Meter, Steps } from '@themisdb/base';
import { edgesIn, edgesNear, type ArcTree } from './arc-tree.ts';
import {
  arcOf,
  crosses,
  crossingOf,
  isOn,
  meets,
  middle,
  sidesOf,
  tolerance,
  type Arc,
} from './arc.ts';
import { encloses, testRayFrom, type GeoRing } from './geo-ring.ts';
import type { GeoShape } from './geo-shape.ts';
import { between, chord, normalized, samePoint, type Vector } from './vector.ts';

/** Whether no point of `b` is outside of `a`. */
export function* covers(a: GeoShape, b: GeoShape, meter: Meter): Steps<boolean> {
  const isOutside = (point: Vector): boolean =>
    !isInside(a, point, meter) && arcsAt(a, point, meter).length === 0;
  if (b.type === 'Point') return !isOutside(b.centroid);
  if (yield* someSegmentMidpoint(edgesIn(b.outline), [a.outline], isOutside, meter)) return false;
  if (b.polygons.length === 0) return true;
  // The outline of `b` is in `a`, but `b` may still fill or surround a hole of `a`.
  const isUncovered = (point: Vector): boolean => isInside(b, point, meter) && isOutside(point);
  if (yield* some(b.polygons, ({ outer }) => isUncovered(outer.inner), meter)) return false;
  const bordersGap = (point: Vector, edge: Arc): boolean => sidesOf(edge, point).some(isUncovered);
  let outsideB: Vector | undefined;
  for (const edge of edgesIn(a.outline, b.outline)) {
    if (meter.work(10)) yield;
    const isApart = edgesNear(b.outline, edge, meter).length === 0;
    if (isApart && (edge.start === outsideB || !isInside(b, edge.start, meter)))
      outsideB = edge.end;
    else if (yield* someSegmentMidpoint([edge], [a.outline, b.outline], bordersGap, meter))
      return false;
  }
  return true;
}

/** Whether `a` covers `b` and their interiors meet, as the OGC defines containment. */
export function* contains(a: GeoShape, b: GeoShape, meter: Meter): Steps<boolean> {
  if (!(yield* covers(a, b, meter))) return false;
  if (b.polygons.length > 0) return true;
  return yield* someSegmentMidpoint(
    edgesIn(b.outline),
    [a.outline],
    (at) => isInterior(a, at, meter),
    meter,
  );
}

/**
 * Whether a point lies in the interior of a shape, as opposed to on its boundary. The point must be
 * known to belong to the shape. An edge shared by two parts of the shape counts as interior.
 */
function isInterior(shape: GeoShape, point: Vector, meter: Meter): boolean {
  const isBorder = (arc: Arc): boolean => {
    // Move slightly along the edge before testing its sides. At a vertex, a test point could fall on
    // the adjacent edge.
    const share = Math.min(1, (1000 * tolerance) / chord(point, arc.centre));
    const [left, right] = sidesOf(arc, normalized(between(point, arc.centre, share))!);
    return isInside(shape, left, meter) !== isInside(shape, right, meter);
  };
  const arcs = arcsAt(shape, point, meter);
  if (arcs.length === 0) return true;
  // The number of tests is limited because they cannot yield. In real shapes, few parts meet at one point.
  if (arcs.slice(0, 16).some(isBorder)) return false;
  meter.work(shape.lines.length);
  const ends = shape.lines.flatMap((line) => [line[0]!, line.at(-1)!]);
  return (
    ends.filter((end) => samePoint(end, point)).length % 2 === 0 || isInside(shape, point, meter)
  );
}

/**
 * Splits edges at the points where they meet the given outlines, and returns whether the midpoint of any
 * resulting piece passes the test.
 */
function* someSegmentMidpoint(
  edges: Iterable<Arc>,
  outlines: readonly ArcTree[],
  test: (point: Vector, edge: Arc) => boolean,
  meter: Meter,
): Steps<boolean> {
  for (const edge of edges) {
    const border = outlines.flatMap((outline) => edgesNear(outline, edge, meter));
    meter.work(20 * border.length);
    const cuts = border
      .flatMap((other) =>
        crosses(edge, other)
          ? [crossingOf(edge, other)]
          : [other.start, other.end].filter((vertex) => isOn(edge, vertex)),
      )
      .concat([edge.start, edge.end])
      .sort((x, y) => chord(edge.start, x) - chord(edge.start, y))
      .filter((cut, i, all) => i === 0 || chord(cut, all[i - 1]!) > tolerance);
    const samples = cuts.length === 1 ? cuts : cuts.slice(1).map((end, i) => middle(cuts[i]!, end));
    if (yield* some(samples, (point) => test(point, edge), meter)) return true;
  }
  return false;
}

/** Whether two shapes have a point in common. */
export function* intersects(a: GeoShape, b: GeoShape, meter: Meter): Steps<boolean> {
  const [small, large] = a.outline.radius < b.outline.radius ? [a, b] : [b, a];
  const isMet = (arc: Arc): boolean =>
    edgesNear(large.outline, arc, meter).some((other) => meets(arc, other));
  return (
    (yield* hasPartIn(small, large, meter)) ||
    (yield* hasPartIn(large, small, meter)) ||
    (yield* some(edgesIn(small.outline, large.outline), isMet, meter))
  );
}

/**
 * Whether any part of `shape` lies in `area`. The outlines must not intersect, so testing the first
 * point of each part is enough.
 */
function* hasPartIn(shape: GeoShape, area: GeoShape, meter: Meter): Steps<boolean> {
  if (area.polygons.length === 0) return false;
  const firsts = [...shape.points, ...pathsOf(shape).map((path) => path[0]!)];
  meter.work(firsts.length);
  return yield* some(firsts, (point) => isInside(area, point, meter), meter);
}

function pathsOf({ lines, polygons }: GeoShape): (readonly Vector[])[] {
  const rings = polygons.flatMap(({ outer, holes }) => [outer, ...holes]);
  return [...lines, ...rings.map(({ vertices }) => vertices)];
}

function* some<T>(items: Iterable<T>, test: (item: T) => boolean, meter: Meter): Steps<boolean> {
  for (const item of items) {
    if (test(item)) return true;
    if (meter.work(10)) yield;
  }
  return false;
}

/** Whether two shapes have the same coordinates; rings may begin at different positions. */
export function equals(a: GeoShape, b: GeoShape, meter: Meter): boolean {
  const sameLists = <T>(
    x: readonly T[],
    y: readonly T[],
    same: (x: T, y: T) => boolean,
  ): boolean => {
    meter.work(x.length);
    return x.length === y.length && x.every((each, i) => same(each, y[i]!));
  };
  const sameRing = ({ vertices: x }: GeoRing, { vertices: y }: GeoRing): boolean => {
    const shift = y.findIndex((vertex) => samePoint(vertex, x[0]!));
    return sameLists(x, [...y.slice(shift, -1), ...y.slice(0, shift + 1)], samePoint);
  };
  return (
    a.type === b.type &&
    sameLists(a.points, b.points, samePoint) &&
    sameLists(a.lines, b.lines, (x, y) => sameLists(x, y, samePoint)) &&
    sameLists(
      a.polygons,
      b.polygons,
      (x, y) => sameRing(x.outer, y.outer) && sameLists(x.holes, y.holes, sameRing),
    )
  );
}

/** Whether a point is inside any polygon of a shape. For a point on a border, either result is possible. */
export function isInside(
  { polygons }: GeoShape,
  point: Vector,
  meter: Pick<Meter, 'work'>,
): boolean {
  if (polygons.length === 0) return false;
  const way = testRayFrom(point);
  const isAround = (ring: GeoRing): boolean => encloses(ring, way, meter);
  return polygons.some(({ outer, holes }) => isAround(outer) && !holes.some(isAround));
}

/** The arcs of a shape's outline on which a point lies. */
function arcsAt({ outline }: GeoShape, point: Vector, meter: Meter): readonly Arc[] {
  return edgesNear(outline, arcOf(point), meter).filter((arc) => isOn(arc, point));
}
