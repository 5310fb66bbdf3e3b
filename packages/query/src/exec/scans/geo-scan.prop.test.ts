import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { byEffort, sampleByEffort } from '@themisdb/testing/effort';
import { TestDatabase } from '../../testing/test-database.ts';

/** Geo queries return the same rows with and without a geo index. */
const places = 120;
const queriesPerSeed = byEffort(4, 40);

test.each(sampleByEffort([1, 2, 3], 1))(
  'a geo index does not change results (seed %i)',
  async (seed) => {
    const prng = new Prng(seed);
    const documents = Array.from({ length: places }, (_, i) => {
      const [longitude, latitude] = randomPosition(prng);
      return { _key: `p${i}`, location: randomPlace(prng), longitude, latitude, n: prng.below(3) };
    });
    await TestDatabase.with(async (database) => {
      await database.load('indexed', documents, [
        { type: 'geo', fields: ['location'] },
        { type: 'geo', fields: ['latitude', 'longitude'] },
      ]);
      await database.load('plain', documents);
      for (let i = 0; i < queriesPerSeed; i++) {
        const text = randomQuery(prng);
        const options = { maxWarningCount: 0 };
        const found = await database.query(text, { '@places': 'indexed' }, options);
        const expected = await database.query(text, { '@places': 'plain' }, options);
        expect(sorted(found), text).toEqual(sorted(expected));
        expect(database.plan(text, { '@places': 'indexed' }), text).toMatch(/index idx_\d+ /);
      }
    });
  },
);

/** Sorts the rows, by distance if the query orders them. */
function sorted(rows: readonly unknown[]): readonly string[] {
  const texts = rows.map((row) => JSON.stringify(row));
  return texts.some((text) => text.startsWith('{')) ? texts : texts.toSorted();
}

function randomPosition(prng: Prng): [number, number] {
  const near = prng.below(3) > 0;
  const round = (value: number): number => Math.round(value * 1e5) / 1e5;
  return near
    ? [round(7 + prng.float()), round(50 + prng.float())]
    : [round(prng.float() * 360 - 180), round(prng.float() * 180 - 90)];
}

function randomPlace(prng: Prng): unknown {
  const [x, y] = randomPosition(prng);
  const size = prng.float();
  const right = Math.min(180, x + size);
  const top = Math.min(90, y + size);
  return prng.pick([
    [x, y],
    [x, y],
    { type: 'Point', coordinates: [x, y] },
    {
      type: 'LineString',
      coordinates: [
        [x, y],
        [right, top],
      ],
    },
    {
      type: 'Polygon',
      coordinates: [
        [
          [x, y],
          [right, y],
          [right, top],
          [x, top],
          [x, y],
        ],
      ],
    },
    null,
    null,
  ]);
}

function randomQuery(prng: Prng): string {
  const centre = JSON.stringify(randomPosition(prng));
  const [longitude, latitude] = randomPosition(prng);
  const [x, y] = [5 + prng.below(4), 48 + prng.below(4)];
  const area = `GEO_POLYGON([[${x}, ${y}], [${x + 2}, ${y}], [${x + 2}, ${y + 2}], [${x}, ${y + 2}], [${x}, ${y}]])`;
  const metres = Math.round(10 ** (2 + prng.float() * 5));
  const limit = 1 + prng.below(20);
  return `FOR p IN @@places ${prng.pick([
    `FILTER GEO_DISTANCE(${centre}, p.location) <= ${metres} RETURN p._key`,
    `FILTER ${metres} > ST_DISTANCE(p.location, ${centre}) AND p.n == 1 RETURN p._key`,
    `FILTER ST_DWITHIN(p.location, ${centre}, ${metres}) RETURN p._key`,
    `FILTER ST_DWITHIN(${area}, p.location, ${metres}) RETURN p._key`,
    `FILTER ST_WITHIN(p.location, ST_MAKEENVELOPE(${x}, ${y}, ${longitude}, 85)) RETURN p._key`,
    `LET d = ST_DISTANCE(${prng.pick([centre, area])}, p.location) SORT d LIMIT ${8 * limit} RETURN { d }`,
    `LET d = ST_DISTANCE(${centre}, p.location) FILTER d < ${metres} SORT d LIMIT ${8 * limit} RETURN { d }`,
    `FILTER ST_DWITHIN(${centre}, p.location, ${metres}) LET d = GEO_DISTANCE(${centre}, p.location) SORT d LIMIT ${limit} RETURN { d }`,
    `FILTER GEO_CONTAINS(${area}, p.location) RETURN p._key`,
    `FILTER GEO_INTERSECTS(p.location, ${area}) RETURN p._key`,
    `FILTER DISTANCE(p.latitude, p.longitude, ${latitude}, ${longitude}) < ${metres} RETURN p._key`,
    `LET d = GEO_DISTANCE(${centre}, p.location) SORT d LIMIT ${limit} RETURN { d }`,
    `FILTER p.n == 0 AND p.location != null SORT GEO_DISTANCE(p.location, ${centre}) LIMIT 3, ${limit} RETURN { d: GEO_DISTANCE(p.location, ${centre}) }`,
    `LET d = DISTANCE(${latitude}, ${longitude}, p.latitude, p.longitude) FILTER d < ${metres} SORT d LIMIT ${limit} RETURN { d }`,
  ])}`;
}
