import { isArray, objectFrom, type Value, type Steps } from '@themisdb/base';
import {
  area,
  centroidDistance,
  contains,
  covers,
  distance,
  envelopeOf,
  equals,
  fromPlane,
  intersects,
  isCompound,
  isInside,
  isWithinDistance,
  NotAShape,
  pointShape,
  polygonOf,
  shapeInSteps,
  shapeOf,
  type Ellipsoid,
  type GeoShape,
} from '@themisdb/models';
import type { EvaluationContext } from '../runtime/contract.ts';
import { settle } from '../runtime/steps.ts';
import type { AqlFunction } from './contract.ts';
import { alias, define, finite, wrongType } from './define.ts';

type Context = EvaluationContext;

/** Runs `work`. An invalid shape raises a warning with the reason and returns null. */
function withShapes(name: string, context: Context, work: () => Value): Value {
  try {
    return work();
  } catch (error) {
    if (error instanceof NotAShape) return wrongType(context, name, `${error.message}.`);
    throw error;
  }
}

function shapeIn(value: Value, context: Context): GeoShape {
  return isCompound(value) ? settleShape(shapeInSteps(value, context), context) : shapeOf(value);
}

/**
 * Parses a shape in time slices. A long parse is finished by the query's scheduler, where `withShapes`
 * cannot catch its errors. An error about an invalid shape is therefore returned as a value, and thrown
 * again here.
 */
function settleShape(steps: Steps<GeoShape>, context: Context): GeoShape {
  const outcome = settle(outcomeOf(steps), context);
  if (outcome instanceof NotAShape) throw outcome;
  return outcome;
}

function* outcomeOf(steps: Steps<GeoShape>): Steps<GeoShape | NotAShape> {
  try {
    return yield* steps;
  } catch (error) {
    if (error instanceof NotAShape) return error;
    throw error;
  }
}

/** Defines a function that takes two shapes. */
function relation(
  signature: string,
  summary: string,
  relate: (a: GeoShape, b: GeoShape, more: readonly Value[], context: Context) => Value,
): AqlFunction {
  const name = signature.slice(0, signature.indexOf('('));
  return define(signature, summary, ([a, b, ...more], context) =>
    withShapes(name, context, () =>
      relate(shapeIn(a!, context), shapeIn(b!, context), more, context),
    ),
  );
}

function ellipsoidOf(value: Value | undefined): Ellipsoid {
  if (value === undefined || value === null || value === 'sphere') return 'sphere';
  if (value === 'wgs84') return value;
  throw new NotAShape('the ellipsoid must be "sphere" or "wgs84"');
}

/** Defines a GeoJSON constructor, which validates its result by parsing it. */
function maker(type: GeoShape['type'], parameter: string, summary: string): AqlFunction {
  const name = `GEO_${type.toUpperCase()}`;
  return define(`${name}(${parameter}) → object`, summary, ([coordinates], context) =>
    withShapes(name, context, () => {
      const value = objectFrom({ type, coordinates: coordinates! });
      shapeIn(value, context);
      return value;
    }),
  );
}

const geoDistance = relation(
  'GEO_DISTANCE(a, b, ellipsoid?) → number',
  'The distance in metres between the centroids of two shapes, on a sphere or on "wgs84".',
  (a, b, [ellipsoid]) => finite(centroidDistance(a, b, ellipsoidOf(ellipsoid))),
);
const geoContains = relation(
  'GEO_CONTAINS(area, shape) → bool',
  'Whether a polygon completely contains another shape. Its border counts as inside.',
  (a, b, _, context) => {
    if (a.polygons.length > 0) return settle(covers(a, b, context), context);
    throw new NotAShape('only a Polygon or MultiPolygon can contain something');
  },
);
const geoIntersects = relation(
  'GEO_INTERSECTS(a, b) → bool',
  'Whether two shapes intersect.',
  (a, b, _, context) => settle(intersects(a, b, context), context),
);
const geoEquals = relation(
  'GEO_EQUALS(a, b) → bool',
  'Whether two shapes have the same type and positions.',
  (a, b, _, context) => equals(a, b, context),
);
const geoArea = define(
  'GEO_AREA(shape, ellipsoid?) → number',
  'The area of a polygon in square metres, on a sphere or on "wgs84".',
  ([shape, ellipsoid], context) =>
    withShapes('GEO_AREA', context, () =>
      finite(settle(area(shapeIn(shape!, context), ellipsoidOf(ellipsoid), context), context)),
    ),
);
const geoPoint = define(
  'GEO_POINT(longitude, latitude) → object',
  'A GeoJSON Point.',
  ([longitude, latitude], context) =>
    withShapes('GEO_POINT', context, () => {
      const value = objectFrom({ type: 'Point', coordinates: [longitude!, latitude!] });
      shapeIn(value, context);
      return value;
    }),
);

function isInRange(metres: number, [low, high, includeLow, includeHigh]: readonly Value[]): Value {
  if (typeof low !== 'number' || typeof high !== 'number') {
    throw new NotAShape('the bounds must be numbers, in metres');
  }
  return (
    (includeLow === false ? metres > low : metres >= low) &&
    (includeHigh === false ? metres < high : metres <= high)
  );
}

export const geoFunctions: readonly AqlFunction[] = [
  geoDistance,
  geoContains,
  geoIntersects,
  geoEquals,
  geoArea,
  relation(
    'GEO_IN_RANGE(a, b, low, high, includeLow?, includeHigh?) → bool',
    'Whether the distance between two shapes is within a range, in metres.',
    (a, b, bounds) => isInRange(centroidDistance(a, b), bounds),
  ),
  define(
    'DISTANCE(latitude1, longitude1, latitude2, longitude2) → number',
    'The distance between two points, in metres.',
    (values, context) =>
      withShapes('DISTANCE', context, () => {
        const [lat1, lon1, lat2, lon2] = values.map((value) => {
          if (typeof value === 'number') return value;
          throw new NotAShape('latitudes and longitudes must be numbers');
        }) as [number, number, number, number];
        return centroidDistance(pointShape(lon1, lat1), pointShape(lon2, lat2));
      }),
  ),
  define(
    'IS_IN_POLYGON(polygon, latitude, longitude?) → bool',
    'Whether a point is inside a polygon. Positions are [latitude, longitude] by default. To use [longitude, latitude], pass the point as a pair and true as the third argument.',
    ([polygon, second, third = false], context) =>
      withShapes('IS_IN_POLYGON', context, () => {
        const isPair = isArray(second);
        const isLongitudeFirst = isPair && third === true;
        const ordered = (pair: Value): Value =>
          isArray(pair) && pair.length <= 3 && !isLongitudeFirst ? pair.toReversed() : pair;
        const point = shapeOf(ordered(isPair ? second : [second!, third]) as readonly Value[]);
        return isInside(
          settleShape(polygonOf(polygon!, isLongitudeFirst, context), context),
          point.points[0]!,
          context,
        );
      }),
  ),
  geoPoint,
  maker('MultiPoint', 'positions', 'A GeoJSON MultiPoint, from an array of positions.'),
  maker('LineString', 'positions', 'A GeoJSON LineString, from two positions or more.'),
  maker('MultiLineString', 'lines', 'A GeoJSON MultiLineString, from arrays of positions.'),
  define(
    'GEO_POLYGON(rings) → object',
    'A GeoJSON Polygon, from one ring or from the outer ring followed by its holes.',
    ([rings], context) =>
      withShapes('GEO_POLYGON', context, () => {
        const first = isArray(rings) && isArray(rings[0]) ? rings[0][0] : undefined;
        const coordinates = typeof first === 'number' ? [rings!] : rings!;
        const value = objectFrom({ type: 'Polygon', coordinates });
        shapeIn(value, context);
        return value;
      }),
  ),
  maker('MultiPolygon', 'polygons', 'A GeoJSON MultiPolygon, from arrays of rings.'),
  alias('PROXIMITY', geoDistance),
  relation(
    'ST_DISTANCE(a, b, ellipsoid?) → number',
    'The distance in metres between the nearest points of two shapes, on a sphere or on "wgs84". It is 0 if they intersect.',
    (a, b, [name], context) => {
      const ellipsoid = ellipsoidOf(name);
      if (a.type === 'Point' && b.type === 'Point') return centroidDistance(a, b, ellipsoid);
      return settle(distance(a, b, ellipsoid, context), context);
    },
  ),
  relation(
    'ST_DWITHIN(a, b, metres) → bool',
    'Whether the nearest points of two shapes are at most the given number of metres apart, measured on a sphere.',
    (a, b, [metres], context) => {
      if (typeof metres !== 'number')
        throw new NotAShape('the distance must be a number of metres');
      if (a.type === 'Point' && b.type === 'Point') return centroidDistance(a, b) <= metres;
      return settle(isWithinDistance(a, b, metres, context), context);
    },
  ),
  relation(
    'ST_COVERS(a, b) → bool',
    'Whether no point of `b` is outside of `a`.',
    (a, b, _, context) => settle(covers(a, b, context), context),
  ),
  relation(
    'ST_COVEREDBY(a, b) → bool',
    'ST_COVERS() with its arguments swapped.',
    (a, b, _, context) => settle(covers(b, a, context), context),
  ),
  relation(
    'ST_CONTAINS(a, b) → bool',
    'Whether `a` covers `b`, and `b` does not lie only on the boundary of `a`.',
    (a, b, _, context) => settle(contains(a, b, context), context),
  ),
  relation(
    'ST_WITHIN(a, b) → bool',
    'ST_CONTAINS() with its arguments swapped.',
    (a, b, _, context) => settle(contains(b, a, context), context),
  ),
  relation(
    'ST_EQUALS(a, b) → bool',
    'Whether two shapes cover each other, however they are written.',
    (a, b, _, context) =>
      settle(covers(a, b, context), context) && settle(covers(b, a, context), context),
  ),
  define(
    'ST_MAKEENVELOPE(west, south, east, north) → object',
    'The area between two meridians and two parallels, such as the view of a map. It crosses the antimeridian if `west` is greater than `east`.',
    (bounds, context) => withShapes('ST_MAKEENVELOPE', context, () => envelopeOf(bounds, context)),
  ),
  alias('ST_INTERSECTS', geoIntersects),
  alias('ST_AREA', geoArea),
  alias('ST_POINT', geoPoint),
];

const byName = new Map(geoFunctions.map((each) => [each.name, each]));

/** Applies a predicate, such as ST_COVERS, to two values of SQL's `geometry`. */
export const planarFunction: AqlFunction = define(
  'planar(a, b, predicate) → bool',
  '',
  ([a, b, name], context) =>
    byName.get(name as string)!.call([fromPlane(a!, context), fromPlane(b!, context)], context),
);
