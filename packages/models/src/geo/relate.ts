import type { Meter, Steps } from '../contract/meter.ts';
import { ArcTree } from './arc-tree.ts';
import { arcOf, crosses, isOn, meets, middle, passes, tolerance, type Arc } from './arc.ts';
import { origin, type GeoRing } from './geo-ring.ts';
import type { GeoPolygon, GeoShape } from './geo-shape.ts';
import { loopOf } from './ring-loop.ts';
import { s2 } from './s2.ts';
import { between, chord, normalized, samePoint, type Vector } from './vector.ts';

/** Whether `a` contains every point of `b`. Lines and points contain nothing. */
export function* contains(a: GeoShape, b: GeoShape, meter: Meter): Steps<boolean> {
  if (a.polygons.length === 0) return false;
  const isOutside = (point: Vector): boolean =>
    !isInside(a, point, meter) && !isOnOutline(a, point, meter);
  if (b.points.length > 0) return !(yield* some(b.points, isOutside, meter));
  for (const edge of outlineOf(b).arcs) {
    const border = outlineOf(a).near(edge, meter);
    if (border.some((other) => crosses(edge, other))) return false;
    if (yield* some(samplesOf(edge, border), isOutside, meter)) return false;
  }
  if (b.polygons.length === 0) return true;
  // The outline of `b` is in `a`, but `b` may still fill or surround a hole of `a`.
  const isWithinB = (point: Vector): boolean =>
    isInside(b, point, meter) && !isOnOutline(b, point, meter);
  const inner = b.polygons.map(({ outer }) => justLeftOf(outer.edges.arcs[0]!));
  if (yield* some(inner, (point) => isWithinB(point) && isOutside(point), meter)) return false;
  const holes = a.polygons
    .flatMap(ringsOf)
    .map(({ vertices }) => middle(vertices[0]!, vertices[1]!));
  return !(yield* some(holes, isWithinB, meter));
}

/** Returns one sample point from each segment into which the border's vertices divide an edge. */
function samplesOf(edge: Arc, border: readonly Arc[]): readonly Vector[] {
  const cuts = border
    .map(({ start }) => start)
    .filter((vertex) => isOn(edge, vertex))
    .sort((x, y) => chord(edge.start, x) - chord(edge.start, y));
  return [...cuts, edge.end].map((end, i) => middle(cuts[i - 1] ?? edge.start, end));
}

function justLeftOf({ start, end, normal }: Arc): Vector {
  return normalized(between(middle(start, end), normal, 10 * tolerance))!;
}

/** Whether two shapes have a point in common. */
export function* intersects(a: GeoShape, b: GeoShape, meter: Meter): Steps<boolean> {
  const [few, many] = [outlineOf(a), outlineOf(b)].sort((x, y) => x.arcs.length - y.arcs.length);
  const isMet = (arc: Arc): boolean => many!.near(arc, meter).some((other) => meets(arc, other));
  return (
    (yield* hasPartIn(a, b, meter)) ||
    (yield* hasPartIn(b, a, meter)) ||
    (yield* some(few!.arcs, isMet, meter))
  );
}

/**
 * Whether any part of `shape` lies in `area`. The outlines must not intersect, so testing the first
 * point of each part is enough.
 */
function* hasPartIn(shape: GeoShape, area: GeoShape, meter: Meter): Steps<boolean> {
  if (area.polygons.length === 0) return false;
  const parts = [...shape.lines, ...shape.polygons.flatMap(ringsOf).map((ring) => ring.vertices)];
  const firsts = [...shape.points, ...parts.map((part) => part[0]!)];
  return yield* some(firsts, (point) => isInside(area, point, meter), meter);
}

function* some<T>(items: readonly T[], test: (item: T) => boolean, meter: Meter): Steps<boolean> {
  for (const item of items) {
    if (test(item)) return true;
    if (meter.work(10)) yield;
  }
  return false;
}

/** Whether two shapes have the same coordinates; rings may begin at different positions. */
export function equals(a: GeoShape, b: GeoShape): boolean {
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

function sameLists<T>(a: readonly T[], b: readonly T[], same: (x: T, y: T) => boolean): boolean {
  return a.length === b.length && a.every((each, i) => same(each, b[i]!));
}

function sameRing({ vertices: a }: GeoRing, { vertices: b }: GeoRing): boolean {
  const shift = b.findIndex((vertex) => samePoint(vertex, a[0]!));
  if (shift < 0 || a.length !== b.length) return false;
  return a.every((vertex, i) => samePoint(vertex, b[(i + shift) % b.length]!));
}

/** Whether the point is inside an odd number of polygons: a polygon within another counts as a hole. */
export function isInside({ polygons }: GeoShape, point: Vector, meter: Meter): boolean {
  const way = arcOf(point, origin);
  const hasDirection = way.radius > 1e-6 && way.radius < 1 - 1e-6;
  const encloses = (ring: GeoRing): boolean => {
    const { edges, enclosesOrigin } = ring;
    if (hasDirection)
      return edges.near(way, meter).reduce((is, edge) => is !== passes(way, edge), enclosesOrigin);
    meter.work(10 * edges.arcs.length);
    return loopOf(ring).bruteForceContainsPoint(s2.Point.fromCoords(...point));
  };
  return polygons.reduce(
    (is, { outer, holes }) => is !== (encloses(outer) && !holes.some(encloses)),
    false,
  );
}

const outlines = new WeakMap<GeoShape, ArcTree>();

/** The points, the lines and the borders of a shape. */
function outlineOf(shape: GeoShape): ArcTree {
  const known = outlines.get(shape);
  if (known !== undefined) return known;
  const outline = new ArcTree([
    ...shape.points.map((point) => arcOf(point)),
    ...shape.lines.flatMap((line) => line.slice(1).map((end, i) => arcOf(line[i]!, end))),
    ...shape.polygons.flatMap(ringsOf).flatMap(({ edges }) => edges.arcs),
  ]);
  if (shape.type !== 'Point') outlines.set(shape, outline);
  return outline;
}

function ringsOf({ outer, holes }: GeoPolygon): readonly GeoRing[] {
  return [outer, ...holes];
}

function isOnOutline(shape: GeoShape, point: Vector, meter: Meter): boolean {
  return outlineOf(shape)
    .near(arcOf(point), meter)
    .some((arc) => isOn(arc, point));
}
