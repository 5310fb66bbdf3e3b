import {
  isArray,
  isObject,
  type Value,
  type ValueObject,
  runToCompletion,
  mapInSteps,
  unmetered,
  type Meter,
  type Steps,
} from '@themisdb/base';
import { joinTrees, treeOfPath, treeOfPoint, type ArcTree } from './arc-tree.ts';
import { polygonsOf, type GeoPolygon } from './geo-polygon.ts';
import { ringOf } from './geo-ring.ts';
import { NotAShape } from './not-a-shape.ts';
import { listOf, pathOf, vectorOf } from './positions.ts';
import { angle, normalized, scaled, sumOf, type Vector } from './vector.ts';

/**
 * A GeoJSON geometry (RFC 7946) on the sphere: the union of its parts. As in ArangoDB and for PostGIS's
 * `geography`, edges are arcs of great circles, so the antimeridian and the poles need no special treatment.
 */
export interface GeoShape {
  /** The GeoJSON type. For a Feature, this is the type of its geometry. */
  readonly type: string;
  readonly points: readonly Vector[];
  readonly lines: readonly (readonly Vector[])[];
  readonly polygons: readonly GeoPolygon[];
  /** The points, the lines and the borders of the polygons. */
  readonly outline: ArcTree;
  /**
   * The centroid of the polygons if there are any, otherwise that of the lines, and otherwise that of
   * the points.
   */
  readonly centroid: Vector;
}

interface Parts {
  readonly points: Vector[];
  readonly lines: (readonly Vector[])[];
  readonly polygons: GeoPolygon[];
}

const none = [] as const;

/** Converts GeoJSON or `[longitude, latitude]` to a shape. Throws `NotAShape`. */
export function shapeOf(value: Value): GeoShape {
  if (isCompound(value)) return runToCompletion(shapeInSteps(value, unmetered));
  if (typeof value !== 'object' || value === null)
    throw new NotAShape('expected GeoJSON, or [longitude, latitude]');
  // Parsing a point is cheaper than caching it.
  return shapeAt(vectorOf(isArray(value) ? value : (value['coordinates'] ?? null)));
}

export function shapeAt(point: Vector): GeoShape {
  const outline = treeOfPoint(point);
  return { type: 'Point', points: [point], lines: none, polygons: none, outline, centroid: point };
}

export function pointShape(longitude: number, latitude: number): GeoShape {
  return shapeOf([longitude, latitude]);
}

/** Whether a value may be a shape of many positions. */
export function isCompound(value: Value): value is ValueObject & { readonly type: Value } {
  return isObject(value) && value['type'] !== 'Point';
}

/** Like `shapeOf` for compound values, but yields between time slices. */
export function shapeInSteps(value: ValueObject, meter: Meter): Steps<GeoShape> {
  const { type = null, coordinates } = value;
  return cached(isArray(coordinates) ? coordinates : value, type, function* () {
    const parts: Parts = { points: [], lines: [], polygons: [] };
    const geometries = geometriesOf(value, meter);
    const limited = admit(
      geometries.map((each) => each['coordinates'] ?? null),
      meter,
    );
    for (const geometry of geometries) yield* addParts(geometry, parts, limited);
    const only = geometries.length === 1 ? geometries[0]!['type'] : undefined;
    return yield* assembled(typeof only === 'string' ? only : 'GeometryCollection', parts, meter);
  });
}

/**
 * Builds a polygon from one ring, which need not be closed. The inside is the smaller of the ring's two
 * sides.
 */
export function polygonOf(given: Value, isLongitudeFirst: boolean, meter: Meter): Steps<GeoShape> {
  const ring = listOf(given, 3);
  return cached(ring, isLongitudeFirst, function* () {
    const limited = admit(ring, meter);
    const positions = [...ring, ring[0]!].map((pair) =>
      isArray(pair) && pair.length <= 3 && !isLongitudeFirst ? pair.toReversed() : pair,
    );
    const path = yield* pathOf(positions, meter);
    const outer = path.length < 4 ? undefined : yield* ringOf(path, 'smaller', limited);
    if (outer === undefined) throw new NotAShape('the ring has no area');
    const polygons = [{ outer, holes: none }];
    return yield* assembled('Polygon', { points: [], lines: [], polygons }, meter);
  });
}

/**
 * Caches parsed shapes by the identity of their coordinate arrays. Storage returns the same arrays for
 * as long as it caches a version of an entity, so a stored shape is parsed only once.
 */
const known = new WeakMap<
  object,
  { readonly reading: Value; readonly shape: GeoShape | NotAShape }
>();

/**
 * @param reading Distinguishes different interpretations of the same coordinates, such as their
 * geometry type or axis order.
 */
function* cached(key: object, reading: Value, prepare: () => Steps<GeoShape>): Steps<GeoShape> {
  const found = known.get(key);
  if (found?.reading === reading) {
    if (found.shape instanceof NotAShape) throw found.shape;
    return found.shape;
  }
  try {
    const shape = yield* prepare();
    known.set(key, { reading, shape });
    return shape;
  } catch (error) {
    if (error instanceof NotAShape) known.set(key, { reading, shape: error });
    throw error;
  }
}

/** Limits the memory of a prepared shape, and the steps that cannot yield. */
const positionsMax = 100_000;
const tooLarge = `a shape may have ${positionsMax} positions; simplify or split it`;
const bytesPerPosition = 200;

/**
 * The work allowed for parsing each position. Only rings that overlap themselves or each other exceed
 * it.
 */
const unitsPerPosition = 600;
const unitsPerShape = 2_000_000;

/**
 * Prepares to parse a shape: rejects it if it has too many positions, and otherwise charges `meter` for
 * them. Returns the meter to use while parsing, which throws if the work exceeds a fixed amount per
 * position.
 */
function admit(coordinates: Value, meter: Meter): Meter {
  let count = 0;
  const visit = (value: Value, depth: number): void => {
    if (depth < 5 && isArray(value) && isArray(value[0]))
      for (const each of value) visit(each, depth + 1);
    else if (++count > positionsMax) throw new NotAShape(tooLarge);
  };
  visit(coordinates, 0);
  meter.charge(count * bytesPerPosition);
  meter.work(count);
  let left = unitsPerShape + count * unitsPerPosition;
  return {
    charge: (bytes) => meter.charge(bytes),
    work(units) {
      left -= units;
      if (left < 0) throw new NotAShape('too many of its edges lie on each other; simplify it');
      return meter.work(units);
    },
  };
}

/** Unwraps features and collections. */
export function geometriesOf(value: ValueObject, meter: Meter): readonly ValueObject[] {
  const found: ValueObject[] = [];
  let count = 0;
  const visit = (each: Value): void => {
    if (++count > positionsMax) throw new NotAShape(tooLarge);
    if (!isObject(each)) throw new NotAShape('features and geometries must be GeoJSON objects');
    const { type, geometry = null, features, geometries } = each;
    if (type === 'Feature') {
      if (geometry !== null) visit(geometry);
    } else if (type === 'FeatureCollection' && isArray(features)) features.forEach(visit);
    else if (type === 'GeometryCollection' && isArray(geometries)) geometries.forEach(visit);
    else found.push(each);
  };
  visit(value);
  meter.work(10 * count);
  if (found.length === 0) throw new NotAShape('the shape has no geometry');
  return found;
}

function* addParts(
  { type, coordinates = null }: ValueObject,
  parts: Parts,
  meter: Meter,
): Steps<void> {
  const members = (): readonly Value[] =>
    typeof type === 'string' && type.startsWith('Multi') ? listOf(coordinates, 1) : [coordinates];
  const addPath = (path: readonly Vector[]): void => {
    if (path.length > 1) parts.lines.push(path);
    else parts.points.push(path[0]!);
  };
  switch (type) {
    case 'Point':
    case 'MultiPoint':
      for (const point of yield* mapInSteps(members(), vectorOf, 30, meter))
        parts.points.push(point);
      return;
    case 'LineString':
    case 'MultiLineString':
      for (const each of members()) addPath(yield* pathOf(listOf(each, 2), meter));
      return;
    case 'Polygon':
    case 'MultiPolygon': {
      const { polygons, collapsed } = yield* polygonsOf(members(), meter);
      for (const polygon of polygons) parts.polygons.push(polygon);
      collapsed.forEach(addPath);
      return;
    }
    default:
      throw new NotAShape(
        'type must be Point, MultiPoint, LineString, MultiLineString, Polygon, MultiPolygon, GeometryCollection, Feature or FeatureCollection',
      );
  }
}

function* assembled(type: string, parts: Parts, meter: Meter): Steps<GeoShape> {
  const { points, lines, polygons } = parts;
  const trees = yield* mapInSteps(points, treeOfPoint, 5, meter);
  const moments = polygons.length + lines.length === 0 ? points : [];
  for (const line of lines) {
    trees.push(yield* treeOfPath(line, meter));
    if (polygons.length > 0) continue;
    const momentOf = (end: Vector, i: number): Vector =>
      scaled(sumOf([line[i]!, end]), Math.tan(angle(line[i]!, end) / 2));
    moments.push(sumOf(yield* mapInSteps(line.slice(1), momentOf, 20, meter)));
  }
  for (const { outer, holes } of polygons) {
    for (const ring of [outer, ...holes]) {
      trees.push(ring.edges);
      moments.push(scaled(ring.moment, ring === outer ? 1 : -1));
    }
  }
  const first = polygons[0]?.outer.inner ?? lines[0]?.[0] ?? points[0]!;
  const centroid = normalized(sumOf(moments)) ?? first;
  return { type, points, lines, polygons, outline: yield* joinTrees(trees, meter), centroid };
}

/** Like `shapeOf`, but yields between time slices, and returns undefined for an invalid shape. */
export function* tryShapeInSteps(value: Value, meter: Meter): Steps<GeoShape | undefined> {
  try {
    return isCompound(value) ? yield* shapeInSteps(value, meter) : shapeOf(value);
  } catch (error) {
    if (error instanceof NotAShape) return undefined;
    throw error;
  }
}
