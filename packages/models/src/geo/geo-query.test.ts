import { objectFrom, runToCompletion, type Meter } from '@themisdb/base';
import { expect, test } from 'vitest';
import { GeoQuery } from './geo-query.ts';

function queryAroundPole() {
  const ring = Array.from({ length: 37 }, (_, i) => [-180 + 10 * i, 80]);
  return objectFrom({ shape: objectFrom({ type: 'Polygon', coordinates: [ring] }) });
}

/** Ends the time slice after each piece of work. */
class CountingMeter implements Meter {
  units = 0;

  work(units: number): boolean {
    this.units += units;
    return true;
  }

  charge(): void {
    // Memory is not limited here.
  }
}

test('the searches of many shards do as much work between two pauses as the search of one', () => {
  const unitsPerRound = (shards: number): number[] => {
    const given = queryAroundPole();
    const meter = new CountingMeter();
    let searches = Array.from({ length: shards }, () => GeoQuery.of(given, meter));
    const rounds: number[] = [];
    while (searches.length > 0) {
      meter.units = 0;
      searches = searches.filter((search) => search.next().done !== true);
      rounds.push(meter.units);
    }
    return rounds;
  };
  const alone = unitsPerRound(1);
  expect(alone.length).toBeGreaterThan(36);
  expect(unitsPerRound(16)).toEqual(alone);
});

test('a search finishes the preparation of a query that another search has abandoned', () => {
  const given = queryAroundPole();
  const abandoned = GeoQuery.of(given, new CountingMeter());
  abandoned.next();
  abandoned.return(undefined as never);
  const query = runToCompletion(GeoQuery.of(given, new CountingMeter()));
  expect(query.roughMatch({ centre: [0, 0, 1], radius: 0 })).toBeDefined();
  expect(query.roughMatch({ centre: [1, 0, 0], radius: 0 })).toBeUndefined();
});
