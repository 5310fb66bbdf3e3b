import { isArray, isObject, type Value, type ValueObject } from '@themisdb/base';
import {
  runToCompletion,
  mapInSteps,
  unmetered,
  type Meter,
  type Steps,
} from '../contract/meter.ts';
import { crossesItself, enclosingLess, ringOf, type GeoRing } from './geo-ring.ts';
import { fromDegrees, samePoint, type Vector } from './vector.ts';

/**
 * A GeoJSON geometry (RFC 7946) on the sphere. As in ArangoDB, edges are arcs of great circles, so the
 * antimeridian and the poles need no special treatment.
 */
export interface GeoShape {
  readonly type: GeoType;
  readonly points: readonly Vector[];
  readonly lines: readonly (readonly Vector[])[];
  readonly polygons: readonly GeoPolygon[];
}

export type GeoType =
  'Point' | 'MultiPoint' | 'LineString' | 'MultiLineString' | 'Polygon' | 'MultiPolygon';

export interface GeoPolygon {
  readonly outer: GeoRing;
  /**
   * Each hole is oriented so that it encloses the part that is cut out, whatever its orientation in the
   * input.
   */
  readonly holes: readonly GeoRing[];
}

/** The value is not a valid shape; the message says why. */
export class NotAShape extends Error {}

const known = new WeakMap<object, GeoShape>();

/**
 * Converts GeoJSON or `[longitude, latitude]` to a shape, and caches it by the value. Throws
 * `NotAShape`.
 */
export function shapeOf(value: Value): GeoShape {
  if (isCompound(value)) return runToCompletion(shapeInSteps(value, unmetered));
  if (typeof value !== 'object' || value === null)
    throw new NotAShape('expected GeoJSON, or [longitude, latitude]');
  // Parsing a point is cheaper than caching it.
  return {
    ...nothing,
    type: 'Point',
    points: [position(isArray(value) ? value : (value['coordinates'] ?? null))],
  };
}

/** Whether a value may be a shape of many positions. */
export function isCompound(value: Value): value is ValueObject & { readonly type: Value } {
  return isObject(value) && value['type'] !== 'Point';
}

/** Like `shapeOf` for compound values, but yields between time slices. */
export function* shapeInSteps(value: ValueObject, meter: Meter): Steps<GeoShape> {
  let shape = known.get(value);
  if (shape !== undefined) return shape;
  admit(value['coordinates'] ?? null, meter);
  known.set(value, (shape = yield* readShape(value, meter)));
  return shape;
}

/** Limits the size of a shape, because an index parses it without yielding, at about 5 µs per position. */
const positionsMax = 100_000;

/** Charges the meter for parsing a shape, or rejects the shape as too large. */
function admit(coordinates: Value, meter: Meter): void {
  let count = 0;
  const visit = (value: Value): void => {
    if (isArray(value) && isArray(value[0])) value.forEach(visit);
    else if (++count > positionsMax)
      throw new NotAShape(`a shape may have ${positionsMax} positions; simplify or split it`);
  };
  visit(coordinates);
  meter.charge(count * 800);
  meter.work(count);
}

const nothing = { points: [], lines: [], polygons: [] };

export function pointShape(longitude: number, latitude: number): GeoShape {
  return { ...nothing, type: 'Point', points: [position([longitude, latitude])] };
}

function* readShape({ type, coordinates = null }: ValueObject, meter: Meter): Steps<GeoShape> {
  switch (type) {
    case 'MultiPoint':
      return { ...nothing, type, points: yield* positionsIn(coordinates, 1, meter) };
    case 'LineString':
    case 'MultiLineString': {
      const lines: Vector[][] = [];
      for (const each of type === 'LineString' ? [coordinates] : list(coordinates, 1))
        lines.push(yield* positionsIn(each, 2, meter));
      return { ...nothing, type, lines };
    }
    case 'Polygon':
    case 'MultiPolygon': {
      const polygons: GeoPolygon[] = [];
      for (const each of type === 'Polygon' ? [coordinates] : list(coordinates, 1))
        polygons.push(yield* polygon(each, meter));
      return { ...nothing, type, polygons };
    }
    default:
      throw new NotAShape(
        'type must be Point, MultiPoint, LineString, MultiLineString, Polygon or MultiPolygon',
      );
  }
}

function list(value: Value, lengthMin: number): readonly Value[] {
  if (isArray(value) && value.length >= lengthMin) return value;
  throw new NotAShape(`expected an array of at least ${lengthMin} elements in coordinates`);
}

/** Converts a position. A third number, the height, is ignored. */
function position(value: Value): Vector {
  const [longitude, latitude, ...more] = list(value, 2);
  if (typeof longitude !== 'number' || typeof latitude !== 'number' || more.length > 1) {
    throw new NotAShape('a position must be [longitude, latitude], two numbers');
  }
  if (Math.abs(longitude) > 180 || Math.abs(latitude) > 90) {
    throw new NotAShape('longitude must be within -180 and 180, latitude within -90 and 90');
  }
  return fromDegrees(longitude, latitude);
}

function positionsIn(value: Value, lengthMin: number, meter: Meter): Steps<Vector[]> {
  return mapInSteps(list(value, lengthMin), position, 30, meter);
}

function* polygon(value: Value, meter: Meter): Steps<GeoPolygon> {
  const [first, ...others] = list(value, 1);
  const outer = yield* ring(first!, meter);
  const holes: GeoRing[] = [];
  for (const each of others) holes.push(yield* enclosingLess(yield* ring(each, meter), meter));
  return { outer, holes };
}

function* ring(value: Value, meter: Meter): Steps<GeoRing> {
  const positions = yield* positionsIn(value, 4, meter);
  if (!samePoint(positions[0]!, positions.at(-1)!))
    throw new NotAShape('a ring must end where it begins');
  const found = yield* ringOf(verticesOf(positions.slice(0, -1)), meter);
  if (yield* crossesItself(found, meter)) throw new NotAShape('a ring must not cross itself');
  return found;
}

/** The positions of a ring without repeated neighbours. */
function verticesOf(positions: readonly Vector[]): readonly Vector[] {
  const vertices = positions.filter((each, i) => !samePoint(each, positions.at(i - 1)!));
  if (vertices.length < 3) throw new NotAShape('a ring needs three different positions');
  return vertices;
}

/** The polygon of one ring, closed or not, that encloses less than half of the earth. */
export function* polygonOf(positions: Value, meter: Meter): Steps<GeoShape> {
  admit(positions, meter);
  const vertices = verticesOf(yield* positionsIn(positions, 3, meter));
  const outer = yield* enclosingLess(yield* ringOf(vertices, meter), meter);
  return { ...nothing, type: 'Polygon', polygons: [{ outer, holes: [] }] };
}

export function positionCount({ points, lines, polygons }: GeoShape): number {
  let count = points.length;
  for (const each of lines) count += each.length;
  for (const { outer, holes } of polygons)
    count += holes.reduce((sum, hole) => sum + hole.vertices.length, outer.vertices.length);
  return count;
}

export function tryShape(value: Value): GeoShape | undefined {
  try {
    return shapeOf(value);
  } catch (error) {
    if (error instanceof NotAShape) return undefined;
    throw error;
  }
}
