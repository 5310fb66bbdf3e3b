import { objectFrom, type Value, type Meter } from '@themisdb/base';
import { NotAShape } from './not-a-shape.ts';

/** The maximum width of one polygon. A wider box is split, so that no part is as large as a hemisphere. */
const partDegreesMax = 120;
/**
 * The minimum spacing of the vertices that approximate a parallel with great-circle arcs. The error is
 * at most 5 cm for a box 14° wide, and 30 m for a box around the whole earth.
 */
const stepDegreesMin = 0.02;
const stepsMax = 720;

/**
 * Converts a bounding box `[west, south, east, north]` to GeoJSON. Longitudes beyond ±180, which web
 * maps report after panning, wrap around. Throws `NotAShape`.
 */
export function envelopeOf(bounds: readonly Value[], meter: Meter): Value {
  if (!bounds.every((each) => typeof each === 'number'))
    throw new NotAShape('the bounds must be numbers, in degrees');
  const [west, south, east, north] = bounds as [number, number, number, number];
  const width = east >= west ? Math.min(360, east - west) : 360 - ((west - east) % 360);
  if (!(south >= -90 && south < north && north <= 90 && width > 0))
    throw new NotAShape(
      `[${bounds.join(', ')}] is no box: west must differ from east, and south be less than north, within -90 and 90`,
    );
  const parts = Math.ceil(width / partDegreesMax);
  const steps = Math.ceil(Math.min(stepsMax, width / stepDegreesMin) / parts);
  meter.work(10 * steps * parts);
  const polygons = Array.from({ length: parts }, (_, part) => {
    const longitudes = Array.from({ length: steps + 1 }, (__, step) =>
      wrapped(west + width * ((part + step / steps) / parts)),
    );
    const halfWay = (south + north) / 2;
    const ring = [
      ...longitudes.map((longitude) => [longitude, south]),
      [longitudes.at(-1)!, halfWay],
      ...longitudes.toReversed().map((longitude) => [longitude, north]),
      [longitudes[0]!, halfWay],
    ];
    return [[...ring, ring[0]!]];
  });
  return parts === 1
    ? objectFrom({ type: 'Polygon', coordinates: polygons[0]! })
    : objectFrom({ type: 'MultiPolygon', coordinates: polygons });
}

function wrapped(longitude: number): number {
  return Math.abs(longitude) <= 180 ? longitude : ((((longitude + 180) % 360) + 360) % 360) - 180;
}
