import { between, chord, cross, dot, minus, normalized, type Vector } from './vector.ts';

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

/** False if the arc certainly stays outside of the ball. */
export function mayEnter(arc: Arc, { centre, radius }: Ball): boolean {
  const reach = radius + tolerance;
  return (
    Math.abs(dot(arc.normal, centre)) <= reach && chord(arc.centre, centre) <= arc.radius + reach
  );
}

/**
 * Whether `way` crosses the boundary at `edge`. A vertex exactly on `way` counts as lying to its right,
 * so that the vertex's two edges give the correct parity.
 */
export function passes(way: Arc, edge: Arc): boolean {
  const from = dot(way.normal, edge.start);
  const to = dot(way.normal, edge.end);
  if (from > 0 === to > 0) return false;
  const along = cross(between(edge.start, edge.end, from / (from - to)), way.normal);
  return dot(along, way.start) >= 0 && dot(along, way.end) < 0;
}

export function middle(a: Vector, b: Vector): Vector {
  return normalized(between(a, b, 0.5)) ?? a;
}
