// SQL's `geometry` has edges that are straight on a map of longitudes and latitudes, whereas those of a `GeoShape` are arcs.

import { isArray, isObject, objectFrom, type Value, type Meter } from '@themisdb/base';
import { degree } from './vector.ts';

type Position = readonly [x: number, y: number];

/** The distance of the map from the centre of the sphere, in the map's degrees. */
const mapDistance = 120;

/** Keeps the identity of the projected coordinates, by which their parsed shape is cached. */
const projections = new WeakMap<object, Value>();

/**
 * Projects a valid geometry from the map onto the sphere, through the centre of the sphere. This inverse gnomonic projection
 * turns straight lines into great circles, so two projected shapes relate as the originals do in the plane.
 */
export function fromPlane(geometry: Value, meter: Meter): Value {
  if (!isObject(geometry) || !isArray(geometry['coordinates'])) return null;
  const { type = null, coordinates: given } = geometry;
  const projected = (items: readonly Value[]): Value => {
    if (items.every(isArray)) return items.map(projected);
    meter.work(10);
    const [x, y] = items as Position;
    return [
      Math.atan2(x, mapDistance) / degree,
      Math.atan2(y, Math.hypot(x, mapDistance)) / degree,
    ];
  };
  if (type === 'Point') return projected(given);
  const coordinates = projections.get(given) ?? projected(given);
  projections.set(given, coordinates);
  return objectFrom({ type, coordinates });
}

/** An upper bound of the angle between the straight edges of a valid geometry and the arcs with the same ends. */
export function planarMarginOf(geometry: Value): number {
  if (!isObject(geometry) || geometry['type'] === 'MultiPoint') return 0;
  let margin = 0;
  const visit = (items: Value | undefined): void => {
    if (!isArray(items) || !isArray(items[0])) return;
    if (isArray(items[0][0])) return items.forEach(visit);
    for (let i = 1; i < items.length; i++)
      margin = Math.max(margin, marginOfEdge(items[i - 1] as Position, items[i] as Position));
  };
  visit(geometry['coordinates']);
  return margin;
}

/** Up to a quarter of a circle, a curve leaves its arc by less than a fifth of its greatest geodesic acceleration. */
function marginOfEdge(start: Position, end: Position): number {
  const width = Math.abs(end[0] - start[0]) * degree;
  const height = Math.abs(end[1] - start[1]) * degree;
  const acceleration = width * (width / 2 + 2 * height);
  return width ** 2 + height ** 2 > (Math.PI / 2) ** 2 ? Math.PI : acceleration / 5;
}
