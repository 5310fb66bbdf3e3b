import geographiclib from 'geographiclib-geodesic';
import type { Meter, Steps } from '@themisdb/base';
import { narrowestGap } from './arc-tree.ts';
import type { GeoRing } from './geo-ring.ts';
import type { GeoShape } from './geo-shape.ts';
import { intersects } from './relate.ts';
import { angle, earthRadius, toDegrees, type Vector } from './vector.ts';

const wgs84 = geographiclib.Geodesic.WGS84;

export type Ellipsoid = 'sphere' | 'wgs84';

function metresBetween(from: Vector, to: Vector, ellipsoid: Ellipsoid): number {
  if (ellipsoid === 'sphere') return angle(from, to) * earthRadius;
  const [start, end] = [toDegrees(from), toDegrees(to)];
  return wgs84.Inverse(start.latitude, start.longitude, end.latitude, end.longitude).s12!;
}

/** Metres between the centroids of two shapes. */
export function centroidDistance(
  a: GeoShape,
  b: GeoShape,
  ellipsoid: Ellipsoid = 'sphere',
): number {
  return metresBetween(a.centroid, b.centroid, ellipsoid);
}

/** Metres between the nearest points of two shapes. As in PostGIS, those points are found on the sphere. */
export function* distance(
  a: GeoShape,
  b: GeoShape,
  ellipsoid: Ellipsoid,
  meter: Meter,
): Steps<number> {
  if (a.type === 'Point' && b.type === 'Point') return centroidDistance(a, b, ellipsoid);
  if (yield* intersects(a, b, meter)) return 0;
  const { from, to } = (yield* narrowestGap(a.outline, b.outline, meter))!;
  return metresBetween(from, to, ellipsoid);
}

/**
 * Whether the spherical distance between two shapes is at most `metres`. This is cheaper than computing
 * `distance`.
 */
export function* isWithinDistance(
  a: GeoShape,
  b: GeoShape,
  metres: number,
  meter: Meter,
): Steps<boolean> {
  if (metres < 0) return false;
  const limit = (metres / earthRadius) * (1 + 2 * Number.EPSILON);
  const gap = yield* narrowestGap(a.outline, b.outline, meter, limit);
  return gap !== undefined || (yield* intersects(a, b, meter));
}

/** The area in square metres; 0 for points and lines. */
export function* area({ polygons }: GeoShape, ellipsoid: Ellipsoid, meter: Meter): Steps<number> {
  let sum = 0;
  for (const { outer, holes } of polygons) {
    for (const ring of [outer, ...holes]) {
      const own =
        ellipsoid === 'sphere' ? ring.area * earthRadius ** 2 : yield* areaOnEllipsoid(ring, meter);
      sum += ring === outer ? own : -own;
      if (meter.work(1)) yield;
    }
  }
  return sum;
}

function* areaOnEllipsoid(ring: GeoRing, meter: Meter): Steps<number> {
  const polygon = wgs84.Polygon(false);
  for (const vertex of ring.vertices.slice(1)) {
    const { latitude, longitude } = toDegrees(vertex);
    polygon.AddPoint(latitude, longitude);
    if (meter.work(200)) yield;
  }
  // A very thin ring can reverse its orientation on the ellipsoid, so take the absolute value of the signed area.
  return Math.abs(polygon.Compute(false, ring.area < 1).area!);
}
