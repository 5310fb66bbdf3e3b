import { isArray, type Value, mapInSteps, type Meter, type Steps } from '@themisdb/base';
import { NotAShape } from './not-a-shape.ts';
import { chord, fromDegrees, samePoint, scaled, toDegrees, type Vector } from './vector.ts';

/**
 * Checks that a part of GeoJSON `coordinates` is an array of at least `lengthMin` elements, and returns
 * it. Like all functions in this file, it throws `NotAShape`.
 */
export function listOf(value: Value, lengthMin: number): readonly Value[] {
  if (isArray(value) && value.length >= lengthMin) return value;
  throw new NotAShape(`expected an array of at least ${lengthMin} elements in coordinates`);
}

/**
 * The tolerance for out-of-range coordinates. Published datasets contain longitudes such as
 * 180.00000000000006.
 */
const roundingDegrees = 1e-6;

/** Converts a position. A third number, the height, is ignored. */
export function vectorOf(value: Value): Vector {
  const given = listOf(value, 2);
  const { 0: longitude, 1: latitude } = given;
  if (typeof longitude !== 'number' || typeof latitude !== 'number' || given.length > 3) {
    throw new NotAShape('a position must be [longitude, latitude], two numbers');
  }
  if (Math.abs(longitude) > 180 + roundingDegrees || Math.abs(latitude) > 90 + roundingDegrees) {
    throw new NotAShape('longitude must be within -180 and 180, latitude within -90 and 90');
  }
  return fromDegrees(longitude, latitude);
}

/** Converts the positions of a line or a ring, leaving out those that repeat their predecessor. */
export function* pathOf(positions: readonly Value[], meter: Meter): Steps<Vector[]> {
  const path: Vector[] = [];
  for (const vertex of yield* mapInSteps(positions, vectorOf, 30, meter)) {
    const last = path.at(-1);
    if (last !== undefined && chord(last, scaled(vertex, -1)) < 1e-7)
      throw new NotAShape(
        `the edge from ${shown(last)} to ${shown(vertex)} joins opposite points of the earth; add a position between them`,
      );
    if (last === undefined || !samePoint(last, vertex)) path.push(vertex);
  }
  return path;
}

/** A position for an error message. */
export function shown(point: Vector): string {
  const { longitude, latitude } = toDegrees(point);
  return `[${Number(longitude.toFixed(6))}, ${Number(latitude.toFixed(6))}]`;
}
