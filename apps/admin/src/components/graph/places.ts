import { isRecord } from '../../lib/columns.ts';
import type { Point } from './graph-canvas.tsx';

/** Common attribute names for a location: a latitude and longitude pair, or GeoJSON. */
const pairs: readonly (readonly [latitude: string, longitude: string])[] = [
  ['latitude', 'longitude'],
  ['lat', 'lon'],
  ['lat', 'lng'],
  ['lat', 'long'],
];
const shapes = ['location', 'geometry', 'position', 'coordinates', 'geo', 'place'];

export const placeAttributes: readonly string[] = [...new Set([...pairs.flat(), ...shapes])];

/** Returns a document's location as a point on the map, or undefined if it has none. */
export function placeOf(document: unknown): Point | undefined {
  if (!isRecord(document)) return undefined;
  for (const [latitude, longitude] of pairs) {
    const found = pointAt(document[longitude], document[latitude]);
    if (found !== undefined) return found;
  }
  for (const name of shapes) {
    const value = document[name];
    const at = isRecord(value) && value['type'] === 'Point' ? value['coordinates'] : value;
    const found = Array.isArray(at) && at.length >= 2 ? pointAt(at[0], at[1]) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

/** Applies the Mercator projection, clamping latitudes near the poles. */
function pointAt(longitude: unknown, latitude: unknown): Point | undefined {
  if (typeof longitude !== 'number' || typeof latitude !== 'number') return undefined;
  if (Math.abs(longitude) > 180 || Math.abs(latitude) > 90) return undefined;
  const bounded = Math.max(-85, Math.min(85, latitude));
  const y = Math.log(Math.tan(Math.PI / 4 + (bounded * Math.PI) / 360));
  return { x: longitude, y: (y * 180) / Math.PI };
}

export interface Extent {
  readonly x: [number, number];
  readonly y: [number, number];
}

/** The fraction of points that may lie beyond each edge of the map. */
const outlierFraction = 0.07;

/**
 * Returns the bounding box of most points. Outliers are ignored, because they would shrink everything
 * else.
 */
export function mainExtent(places: readonly Point[]): Extent | undefined {
  const inner = (values: readonly number[]): [number, number] => {
    const sorted = values.toSorted((a, b) => a - b);
    const stray = Math.floor(outlierFraction * sorted.length);
    const [from, to] = [sorted[stray] ?? 0, sorted[sorted.length - 1 - stray] ?? 0];
    return [from - 0.05 * (to - from), to + 0.05 * (to - from)];
  };
  const found = { x: inner(places.map(({ x }) => x)), y: inner(places.map(({ y }) => y)) };
  return found.x[0] < found.x[1] && found.y[0] < found.y[1] ? found : undefined;
}
