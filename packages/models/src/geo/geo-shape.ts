import { isArray, isObject, type Value } from '@themisdb/base';
import { s2 } from './s2.ts';
import { unmetered, type Meter } from '../meter.ts';
import { ArcTree } from './arc-tree.ts';
import { arcOf, crosses } from './arc.ts';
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

/** A ring without its closing position. The inside is to the left of its edges. */
export interface GeoRing {
  readonly vertices: readonly Vector[];
  readonly edges: ArcTree;
  readonly isMostOfEarth: boolean;
  readonly loop: InstanceType<typeof s2.Loop>;
}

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
export function shapeOf(value: Value, meter: Meter = unmetered): GeoShape {
  if (typeof value !== 'object' || value === null) {
    throw new NotAShape('expected GeoJSON, or [longitude, latitude]');
  }
  // A point is read faster than it is cached.
  if (isArray(value) || value['type'] === 'Point') return readShape(value);
  let shape = known.get(value);
  if (shape !== undefined) return shape;
  admit(value['coordinates'] ?? null, meter);
  known.set(value, (shape = readShape(value)));
  return shape;
}

/** A shape is read without a pause, in about 5 µs a position. */
const positionsMax = 100_000;

/** Accounts for reading a shape, or refuses it as too large. */
function admit(coordinates: Value, meter: Meter): void {
  let count = 0;
  const visit = (value: Value): void => {
    if (isArray(value) && isArray(value[0])) value.forEach(visit);
    else if (++count > positionsMax)
      throw new NotAShape(`a shape may have ${positionsMax} positions; simplify or split it`);
  };
  visit(coordinates);
  meter.charge(count * 800);
  meter.work(count * 250);
}

const nothing = { points: [], lines: [], polygons: [] };

export function pointShape(longitude: number, latitude: number): GeoShape {
  return { ...nothing, type: 'Point', points: [position([longitude, latitude])] };
}

function readShape(value: Value): GeoShape {
  if (isArray(value)) return { ...nothing, type: 'Point', points: [position(value)] };
  const { type, coordinates = null } = isObject(value) ? value : {};
  switch (type) {
    case 'Point':
      return { ...nothing, type, points: [position(coordinates)] };
    case 'MultiPoint':
      return { ...nothing, type, points: list(coordinates, 1).map(position) };
    case 'LineString':
      return { ...nothing, type, lines: [line(coordinates)] };
    case 'MultiLineString':
      return { ...nothing, type, lines: list(coordinates, 1).map(line) };
    case 'Polygon':
      return { ...nothing, type, polygons: [polygon(coordinates)] };
    case 'MultiPolygon':
      return { ...nothing, type, polygons: list(coordinates, 1).map(polygon) };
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

function line(value: Value): readonly Vector[] {
  return list(value, 2).map(position);
}

function polygon(value: Value): GeoPolygon {
  const [outer, ...holes] = list(value, 1).map(ring);
  return { outer: outer!, holes: holes.map(enclosingLess) };
}

function ring(value: Value): GeoRing {
  const positions = list(value, 4).map(position);
  const [first, last] = [positions[0]!, positions.at(-1)!];
  if (!samePoint(first, last)) throw new NotAShape('a ring must end where it begins');
  const found = ringOf(positions.slice(0, -1));
  if (crossesItself(found.edges)) throw new NotAShape('a ring must not cross itself');
  return found;
}

/** Real borders need a third of it. Where most edges are near each other, the check ends early. */
const checkUnitsPerEdge = 200;

function crossesItself(edges: ArcTree): boolean {
  let left = edges.arcs.length * checkUnitsPerEdge;
  const budget = { work: (units: number) => (left -= units) < 0 };
  return edges.arcs.some(
    (edge) => left > 0 && edges.near(edge, budget).some((other) => crosses(edge, other)),
  );
}

/** Makes a ring of these vertices, without repeated neighbours. */
export function ringOf(positions: readonly Vector[]): GeoRing {
  const vertices = positions.filter((each, i) => !samePoint(each, positions.at(i - 1)!));
  if (vertices.length < 3) throw new NotAShape('a ring needs three different positions');
  const points = vertices.map(([x, y, z]) => s2.Point.fromCoords(x, y, z));
  const arcs = vertices.map((start, i) => arcOf(start, vertices[(i + 1) % vertices.length]));
  const loop = new s2.Loop(points);
  return { vertices, edges: new ArcTree(arcs), isMostOfEarth: !loop.isNormalized(), loop };
}

/** The ring turned so that it encloses less than half of the earth. */
export function enclosingLess(given: GeoRing): GeoRing {
  return given.isMostOfEarth ? ringOf(given.vertices.toReversed()) : given;
}

/** The polygon of one ring, closed or not, that encloses less than half of the earth. */
export function polygonOf(positions: Value, meter: Meter): GeoShape {
  admit(positions, meter);
  const vertices = list(positions, 3).map(position);
  const isClosed = samePoint(vertices[0]!, vertices.at(-1)!);
  const outer = enclosingLess(ringOf(isClosed ? vertices.slice(0, -1) : vertices));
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
