import { expect, test, vi } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { TestDatabase } from '../../testing/test-database.ts';

const positions = 3000;

function disc(longitude: number): unknown {
  const ring = Array.from({ length: positions + 1 }, (_, i) => {
    const turn = (2 * Math.PI * (i % positions)) / positions;
    return [longitude + 5 * Math.cos(turn), 50 + 5 * Math.sin(turn)];
  });
  return { type: 'Polygon', coordinates: [ring] };
}

test.each(byEffort([3], [1, 3]))(
  'a version of a stored shape is prepared once (%i shards)',
  (shards) =>
    TestDatabase.with(
      async (database) => {
        await database.load(
          'land',
          [{ _key: 'a', shape: disc(10) }],
          [{ type: 'geo', fields: ['shape'] }],
        );
        const queries = [
          'FOR l IN land FILTER GEO_CONTAINS(l.shape, [10, 50]) RETURN l._key',
          'FOR l IN land FILTER ST_DWITHIN(l.shape, [10, 56], 200000) RETURN KEEP(l, "_key")._key',
          'FOR l IN land FILTER IS_IN_POLYGON(l.shape.coordinates[0], [10, 50], true) RETURN l._key',
          'FILTER ST_WITHIN([10, 50], DOCUMENT("land/a").shape) RETURN "a"',
        ];
        for (const text of queries) {
          expect(await database.query(text), text).toEqual(['a']);
          // Parsing a position calls Math.cos twice, so the number of calls shows whether the shape was
          // parsed again.
          const cosine = vi.spyOn(Math, 'cos');
          const again = await database.query(text);
          const { length } = cosine.mock.calls;
          cosine.mockRestore();
          expect(again).toEqual(['a']);
          expect(length, text).toBeLessThan(positions / 10);
        }
        await database.query('UPDATE "a" WITH { shape: @shape } IN land', { shape: disc(40) });
        for (const text of queries) expect(await database.query(text), text).toEqual([]);
      },
      {},
      shards,
    ),
);
