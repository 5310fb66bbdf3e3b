import { expect, test } from 'vitest';
import { mainExtent, placeOf } from './places.ts';

test('a place is found in two attributes, in GeoJSON and in a pair, with north above south', () => {
  const oslo = placeOf({ latitude: 59.9, longitude: 10.7 })!;
  const rome = placeOf({ location: { type: 'Point', coordinates: [12.5, 41.9] } })!;
  expect(oslo.x).toBeLessThan(rome.x);
  expect(oslo.y).toBeGreaterThan(rome.y);
  expect(placeOf({ position: [12.5, 41.9] })).toEqual(rome);
});

test('invalid coordinates give no location', () => {
  for (const document of [{ lat: 1 }, { lat: 91, lon: 0 }, { location: 'Rome' }, null, [1, 2]])
    expect(placeOf(document)).toBeUndefined();
});

test("the map's extent ignores outliers", () => {
  const near = Array.from({ length: 20 }, (_, i) => ({ x: i, y: i % 5 }));
  expect(mainExtent([...near, { x: 900, y: 2 }])!.x[1]).toBeLessThan(30);
  expect(mainExtent([{ x: 1, y: 1 }])).toBeUndefined();
});
