import { between, chord, cross, dot, minus, normalized, scaled, type Vector } from './vector.ts';

/** Points closer than this (in radians, less than a millimetre) count as the same. */
export const tolerance = 1e-10;

export interface Ball {
  readonly centre: Vector;
  readonly radius: number;
}

/** The shorter great-circle arc between two points, with its bounding ball. */
export interface Arc extends Ball {
  readonly start: Vector;
  readonly end: Vector;
  /** The unit normal, pointing to the left. It is zero if the arc is a single point. */
  readonly normal: Vector;
}

const zero: Vector = [0, 0, 0];

export function arcOf(start: Vector, end: Vector = start): Arc {
  // The cross product of the endpoints themselves would lose most of its precision for a short arc.
  const normal = normalized(cross(start, minus(end, start))) ?? zero;
  return { start, end, normal, centre: between(start, end, 0.5), radius: chord(start, end) / 2 };
}

/** Whether two arcs cross at a point that is not an end of either. */
export function crosses(a: Arc, b: Arc): boolean {
  const side = dot(b.normal, a.start);
  const sign = Math.sign(side);
  return (
    sign * side > tolerance &&
    -sign * dot(b.normal, a.end) > tolerance &&
    -sign * dot(a.normal, b.start) > tolerance &&
    sign * dot(a.normal, b.end) > tolerance
  );
}

/** Whether two arcs have a point in common. */
export function meets(a: Arc, b: Arc): boolean {
  return crosses(a, b) || isOn(a, b.start) || isOn(a, b.end) || isOn(b, a.start) || isOn(b, a.end);
}

export function isOn(arc: Arc, point: Vector): boolean {
  return mayEnter(arc, { centre: point, radius: 0 });
}

/** Whether an arc may intersect a ball. False positives are possible, but false negatives are not. */
export function mayEnter(arc: Arc, { centre, radius }: Ball): boolean {
  const reach = radius + tolerance;
  return (
    Math.abs(dot(arc.normal, centre)) <= reach && chord(arc.centre, centre) <= arc.radius + reach
  );
}

/**
 * Whether the test ray `way` crosses the edge of a polygon, for a point-in-polygon test. A vertex that
 * lies exactly on the ray is treated as lying to its right. The two edges at that vertex then count as
 * one crossing if the boundary passes through the ray, and as none or two if it only touches the ray.
 */
export function passes(way: Arc, start: Vector, end: Vector): boolean {
  const from = dot(way.normal, start);
  const to = dot(way.normal, end);
  if (from > 0 === to > 0) return false;
  const along = cross(between(start, end, from / (from - to)), way.normal);
  return dot(along, way.start) >= 0 && dot(along, way.end) < 0;
}

export function middle(a: Vector, b: Vector): Vector {
  return normalized(between(a, b, 0.5)) ?? a;
}

/** The point at which `a` crosses `b`. */
export function crossingOf(a: Arc, b: Arc): Vector {
  const [from, to] = [dot(b.normal, a.start), dot(b.normal, a.end)];
  return normalized(between(a.start, a.end, from / (from - to)))!;
}

/** The point of an arc that is nearest to `point`. */
export function nearestOn({ start, end, normal }: Arc, point: Vector): Vector {
  const along = cross(point, normal);
  if (dot(along, start) > 0 && dot(along, end) < 0)
    return normalized(minus(point, scaled(normal, dot(normal, point)))) ?? start;
  return chord(start, point) <= chord(end, point) ? start : end;
}

/** The points a few millimetres to the left and to the right of a point on an arc. */
export function sidesOf({ normal }: Arc, point: Vector): readonly [left: Vector, right: Vector] {
  const step = scaled(normal, 10 * tolerance);
  return [minus(point, scaled(step, -1)), minus(point, step)];
}
