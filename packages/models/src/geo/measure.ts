import geographiclib from 'geographiclib-geodesic';
import type { Meter, Steps } from '../contract/meter.ts';
import type { GeoRing } from './geo-ring.ts';
import type { GeoShape } from './geo-shape.ts';
import { loopOf } from './ring-loop.ts';
import { angle, earthRadius, normalized, scaled, sumOf, toDegrees, type Vector } from './vector.ts';

const wgs84 = geographiclib.Geodesic.WGS84;

export type Ellipsoid = 'sphere' | 'wgs84';

/** Metres between the centroids of two shapes. */
export function distance(a: GeoShape, b: GeoShape, ellipsoid: Ellipsoid = 'sphere'): number {
  const [from, to] = [centroid(a), centroid(b)];
  if (ellipsoid === 'sphere') return angle(from, to) * earthRadius;
  const [start, end] = [toDegrees(from), toDegrees(to)];
  return wgs84.Inverse(start.latitude, start.longitude, end.latitude, end.longitude).s12!;
}

const centroids = new WeakMap<GeoShape, Vector>();

/**
 * The centroid of a shape: weighted by area for polygons and by length for lines, or the mean of the
 * points.
 */
export function centroid(shape: GeoShape): Vector {
  if (shape.type === 'Point') return shape.points[0]!;
  let found = centroids.get(shape);
  if (found === undefined) centroids.set(shape, (found = findCentroid(shape)));
  return found;
}

function findCentroid({ points, lines, polygons }: GeoShape): Vector {
  const parts: Vector[] = [...points];
  for (const line of lines) {
    for (const [i, end] of line.slice(1).entries()) {
      parts.push(scaled(sumOf([line[i]!, end]), angle(line[i]!, end)));
    }
  }
  for (const { outer, holes } of polygons) {
    parts.push(centroidOfRing(outer), ...holes.map((hole) => scaled(centroidOfRing(hole), -1)));
  }
  const first = points[0] ?? lines[0]?.[0] ?? polygons[0]!.outer.vertices[0]!;
  return normalized(sumOf(parts)) ?? first;
}

/** The centroid of a ring as a vector whose length is the area of the ring. */
function centroidOfRing(ring: GeoRing): Vector {
  const { x, y, z } = loopOf(ring).centroid().vector;
  return [x, y, z];
}

/** The area in square metres; 0 for points and lines. */
export function* area({ polygons }: GeoShape, ellipsoid: Ellipsoid, meter: Meter): Steps<number> {
  let sum = 0;
  for (const { outer, holes } of polygons) {
    for (const ring of [outer, ...holes]) {
      const own =
        ellipsoid === 'sphere' ? ring.area * earthRadius ** 2 : yield* areaOnEllipsoid(ring, meter);
      sum += ring === outer ? own : -own;
    }
  }
  return sum;
}

/** Whether a ring encloses more than a hemisphere, as one does that was written clockwise by mistake. */
export function isMostOfEarth({ polygons }: GeoShape): boolean {
  return polygons.some(({ outer }) => outer.isMostOfEarth);
}

function* areaOnEllipsoid({ vertices }: GeoRing, meter: Meter): Steps<number> {
  const polygon = wgs84.Polygon(false);
  for (const vertex of vertices) {
    const { latitude, longitude } = toDegrees(vertex);
    polygon.AddPoint(latitude, longitude);
    if (meter.work(200)) yield;
  }
  return polygon.Compute(false, false).area!;
}
