import { Prng } from '@themisdb/base';
import { byEffort, longTest, sampleByEffort } from '@themisdb/testing/effort';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  startTestServer,
  type TestResponse,
  type TestServer,
} from '../../../testing/test-server.ts';

let server: TestServer;
const start = Date.UTC(2026, 11, 1);
const minute = 60_000;

beforeAll(async () => {
  server = await startTestServer();
  await post('/collections', { name: 'cpu', model: 'timeseries' });
  const times = Array.from({ length: 60 }, (_, i) => start + i * minute);
  const series = ['a1', 'b1'].map((host, n) => ({
    tags: { host, region: 'eu' },
    times,
    values: times.map((_, i) => (n + 1) * i),
  }));
  const { body } = await post('/ts/put', { collection: 'cpu', series });
  expect(body).toEqual({ written: 120, refused: [] });
});

afterAll(() => server.stop());

async function post(
  path: string,
  json: object,
): Promise<{ status: number; body: TestResponse['json'] }> {
  const { status, json: body } = await server.send('POST', path, { json });
  return { status, body };
}

test('points come back by series, the first or the last of a range', async () => {
  const place = { collection: 'cpu', tags: { host: 'b1' }, from: '2026-12-01T00:10:00Z' };
  const first = await post('/ts/query', { ...place, limit: 2 });
  expect(first.body.series).toEqual([
    {
      tags: { host: 'b1', region: 'eu' },
      times: [start + 10 * minute, start + 11 * minute],
      values: [20, 22],
      has_more: true,
    },
  ]);
  const last = await post('/ts/query', {
    ...place,
    to: start + 12 * minute,
    limit: 1,
    keep: 'last',
  });
  expect(last.body.series[0]).toMatchObject({ values: [22], has_more: true });
  const both = await post('/ts/query', { collection: 'cpu', tags: { host: ['a1', 'b1', 'c1'] } });
  expect(both.body.series).toHaveLength(2);
  expect(
    (await post('/ts/query', { collection: 'cpu', tags: { host: 'c1' } })).body.series,
  ).toEqual([]);
});

test('aggregates by buckets, groups and gaps', async () => {
  const functions = ['avg', 'max', 'count', 'p90', 'rate'];
  const request = { collection: 'cpu', every: 'PT30M', functions, by: ['region'] };
  const { body } = await post('/ts/aggregate', request);
  const [first, second] = [14.5, 44.5];
  expect(body.series).toEqual([
    {
      tags: { region: 'eu' },
      times: [start, start + 30 * minute],
      columns: {
        avg: [(first * 3) / 2, (second * 3) / 2],
        max: [58, 118],
        count: [60, 60],
        p90: [expect.closeTo(46.2), expect.closeTo(106.2)],
        // The two counters rise by 1 and by 2 a minute.
        rate: [expect.closeTo(3 / 60, 9), expect.closeTo(3 / 60, 9)],
      },
    },
  ]);
  const gaps = {
    collection: 'cpu',
    tags: { host: 'a1' },
    every: 'PT1H',
    functions: ['last', 'count'],
  };
  const range = { from: start, to: start + 4 * 60 * minute };
  for (const [fill, last] of [
    ['null', [59, null, null, null]],
    ['previous', [59, 59, 59, 59]],
    [0, [59, 0, 0, 0]],
  ]) {
    const response = await post('/ts/aggregate', { ...gaps, ...range, fill });
    expect(response.body.series[0].columns).toEqual({ last, count: [60, 0, 0, 0] });
  }
});

test('a late point is included immediately, and the last write for a time wins', async () => {
  const put = (value: number): Promise<unknown> =>
    post('/ts/put', {
      collection: 'cpu',
      points: [{ tags: { host: 'late' }, time: start, value }],
    });
  const sum = async (): Promise<number> => {
    const request = { collection: 'cpu', tags: { host: 'late' }, every: 'P1D', functions: ['sum'] };
    return (await post('/ts/aggregate', request)).body.series[0].columns.sum[0];
  };
  await put(1);
  expect(await sum()).toBe(1);
  await put(5);
  expect(await sum()).toBe(5);
});

test.each([
  [{ points: [{ time: 1_796_083_200, value: 1 }] }, /^point 0: time 1796083200 looks like seconds/],
  [{ points: [{ time: start * 1000, value: 1 }] }, /^point 0: .* not in micro/],
  [{ points: [{ time: start, value: null }] }, /^point 0: value must be a finite number, not null/],
  [{ series: [{ times: [start, start], values: [1] }] }, /^series 0: there are as many values/],
  [{ series: [{ tags: { time: 5 }, times: [start], values: [1] }] }, /cannot be the name of a tag/],
  [{ series: [{ times: [start, 'soon'], values: [1, 2] }] }, /^series 0, point 1: time "soon"/],
  [{ points: [{ time: 1_796_083_200.5, value: 1 }] }, /looks like seconds.* 1796083200500 would/],
  [
    { points: [{ time: start, value: 1, host: 'a1' }] },
    /^point 0: "host" is not a field of a point/,
  ],
  [{ points: [{ timestamp: start, value: 1 }] }, /^point 0: "timestamp" is not a field of a point/],
  [{ points: [{ value: 1 }] }, /^point 0: "time" is missing/],
  [{ points: [{ tags: null, time: start, value: 1 }] }, /^point 0: "tags" must be an object/],
  [{ points: [{ tags: { a: [] }, time: start, value: 1 }] }, /^point 0: tag "a" must be/],
  [{ points: [7] }, /^point 0: it is not an object/],
  [{}, /either "series" .* or "points"/],
])('%j is refused with its place, and nothing is written', async (given, message) => {
  const { status, body } = await post('/ts/put', { collection: 'cpu', ...given });
  expect([status, body.detail]).toEqual([400, expect.stringMatching(message)]);
});

test('other models and other requests are refused', async () => {
  await post('/collections', { name: 'films' });
  const point = { time: start, value: 1 };
  const wrong = await post('/ts/put', { collection: 'films', points: [point] });
  expect(wrong.body.error.code).toBe('MODEL_MISMATCH');
  const tiny = { collection: 'cpu', every: 1, functions: ['avg'], fill: 'null' };
  expect((await post('/ts/aggregate', tiny)).body.error.code).toBe('LIMIT_EXCEEDED');
  const backwards = { collection: 'cpu', from: '2026-12-02', to: '2026-12-01' };
  expect((await post('/ts/query', backwards)).body.detail).toMatch(/ends .* before it begins/);
  const moment = { query: 'FOR p IN cpu RETURN p', options: { asOf: '2026-12-01T00:00:00Z' } };
  expect((await post('/query/aql', moment)).body.error.code).toBe('NOT_IMPLEMENTED');
});

test('points older than the retention are refused one by one, and it can be changed', async () => {
  const spec = { name: 'short', model: 'timeseries', retention: 'P1D' };
  expect((await post('/collections', spec)).body).toMatchObject({ retention: 'P1D' });
  const now = Date.now();
  const times = [now - 2 * 86_400_000, now - 1000];
  const put = (): Promise<{ body: TestResponse['json'] }> =>
    post('/ts/put', { collection: 'short', series: [{ times, values: [1, 2] }] });
  expect((await put()).body).toMatchObject({
    written: 1,
    refused: [{ series: 0, point: 0, error: { code: 'POINT_TOO_OLD' } }],
  });
  const change = async (retention: unknown): Promise<TestResponse['json']> =>
    (await server.send('PATCH', '/collections/short', { json: { retention } })).json;
  expect((await change('90d')).detail).toMatch(/"90d" is not a positive duration.* "P90D"/);
  expect(await change(null)).not.toHaveProperty('retention');
  expect((await put()).body).toEqual({ written: 2, refused: [] });
  const wrong = await post('/collections', { name: 'x', retention: 'P1D' });
  expect(wrong.body.detail).toMatch(/only points expire/);
});

test('points that fall into one millisecond are reported, by every way of writing', async () => {
  await post('/collections', { name: 'trades', model: 'timeseries' });
  const at = (micros: number): string => `2026-12-01T00:00:00.${String(micros).padStart(6, '0')}Z`;
  const put = async (...columns: (string | number)[][]): Promise<unknown> => {
    const series = columns.map((times) => ({ times, values: times.map((_, i) => i) }));
    return (await post('/ts/put', { collection: 'trades', series })).body;
  };
  const merged = (series: number, ...points: number[]): unknown =>
    points.map((point) => ({ series, point }));
  expect(await put([at(100), at(200), at(900)])).toEqual({
    written: 1,
    refused: [],
    merged: merged(0, 1, 2),
  });
  expect(await put([at(1100)])).toEqual({ written: 1, refused: [] });
  expect(await put([at(2000), at(1200)])).toMatchObject({ written: 1, merged: merged(0, 1) });
  expect(await put([start, start + 1], [start + 1])).toMatchObject({
    written: 2,
    merged: merged(1, 0),
  });
  const insert = async (times: string[]): Promise<{ message: string }[]> => {
    const query = `FOR time IN ${JSON.stringify(times)} INSERT { time, value: 1 } INTO trades`;
    return (await post('/query/aql', { query })).body.warnings;
  };
  expect(await insert([at(5100), at(6100)])).toEqual([]);
  expect(await insert([at(5200)])).toMatchObject([
    { message: expect.stringContaining('00:00:00.005Z replaced') },
  ]);
  expect(await insert([at(7100), at(7200)])).toHaveLength(1);
});

test('steady counters have the same rate, however the range and the buckets are cut', async () => {
  await post('/collections', { name: 'steady', model: 'timeseries' });
  const seconds = Array.from({ length: 391 }, (_, i) => 10 * i);
  const series = [0, 3, 7].map((lag) => ({
    tags: { lag },
    times: seconds.map((each) => start + 1000 * (each + lag)),
    values: seconds.map((each) => (each % 1000) + 10),
  }));
  await post('/ts/put', { collection: 'steady', series });
  const prng = new Prng(1);
  for (let round = 0; round < byEffort(8, 60); round++) {
    const from = start + prng.between(-100_000, 3_800_000);
    const isGrouped = round % 2 === 0;
    const request = {
      ...prng.pick([{}, { from }, { to: from + 200_000 }, { from, to: from + 200_000 }]),
      every: prng.pick([undefined, 4000, 15_000, 'PT5M', 'PT1H', 'P1M']),
      fill: prng.pick(['none', 'null', 'previous', 'linear']),
      ...(isGrouped ? { by: [] } : { tags: { lag: 0 } }),
    };
    const { body } = await post('/ts/aggregate', {
      collection: 'steady',
      functions: ['rate', 'count'],
      ...request,
    });
    const { rate, count } = body.series[0].columns as Record<string, (number | null)[]>;
    const known = rate!.filter((each, i) => each !== null || count![i] !== 0);
    expect(known, JSON.stringify(request)).toEqual(
      known.map(() => expect.closeTo(isGrouped ? 3 : 1, 9)),
    );
  }
});

type Sample = readonly [time: number, value: number];
const quarter = 15 * minute;

/**
 * A naive reference for bucket boundaries, which finds them by checking the local time every 15 minutes.
 */
function plainStarts(from: number, to: number, hours: number, timeZone: string): number[] {
  const clock = new Intl.DateTimeFormat('sv-SE', {
    timeZone,
    dateStyle: 'short',
    timeStyle: 'short',
  });
  const starts: number[] = [];
  let last = '';
  for (let time = from; time < to; time += quarter) {
    const [day, hour, minutes] = clock.format(time).split(/[ :]/);
    const label = `${day} ${Math.floor(Number(hour) / hours)}`;
    if (label !== last || (hours < 24 && minutes === '00' && Number(hour) % hours === 0))
      starts.push(time);
    last = label;
  }
  return starts;
}

/**
 * A naive reference for the increase of a counter up to a given time, with linear interpolation between
 * points.
 */
function plainRise(points: readonly Sample[], until: number): number {
  return points.slice(1).reduce((sum, [time, value], i) => {
    const [before, previous] = points[i]!;
    const share = Math.max(0, Math.min(1, (until - before) / (time - before)));
    return sum + share * (value >= previous ? value - previous : value);
  }, 0);
}

test.each(
  sampleByEffort(
    [
      ['UTC', '2026-12-01'],
      ['Europe/Berlin', '2026-03-29'],
      ['Europe/Berlin', '2026-10-25'],
      ['America/Havana', '2026-11-01'],
      ['America/Santiago', '2026-09-06'],
      ['Australia/Lord_Howe', '2026-04-05'],
      ['Asia/Kathmandu', '2026-12-01'],
    ],
    2,
  ),
)('random counters match a plain implementation in %s around %s', async (timezone, day) => {
  const prng = new Prng(Date.parse(day) / 86_400_000 + timezone.length);
  const tags = { host: `${timezone} ${day}` };
  const hour = 60 * minute;
  const middle = Date.parse(day);
  const points: Sample[] = [[middle - 40 * hour + 1, 0]];
  while (points.at(-1)![0] < middle + 40 * hour) {
    const [time, value] = points.at(-1)!;
    const gap = 1 + prng.below(prng.below(12) === 0 ? 9 * hour : hour);
    points.push([time + gap, (prng.below(10) === 0 ? 0 : value) + prng.below(100)]);
  }
  await post('/ts/put', {
    collection: 'cpu',
    points: points.map(([time, value]) => ({ tags, time, value })),
  });
  const [firstTime, lastTime] = [points[0]![0], points.at(-1)![0]];
  for (const hours of [1, 2, 24]) {
    const starts = plainStarts(middle - 80 * hour, middle + 80 * hour, hours, timezone);
    for (const fill of ['none', 'null', 'previous', 'linear']) {
      const from = middle - prng.below(45 * hour);
      const to = middle + 4 * hour + prng.below(48 * hour);
      // Split each bucket into the parts before, inside and after the time range.
      const parts = starts.slice(0, -1).flatMap((time, i) => {
        const cuts = [
          time,
          ...[from, to].filter((cut) => cut > time && cut < starts[i + 1]!),
          starts[i + 1]!,
        ];
        return cuts.slice(1).map((end, n) => {
          const values = points
            .filter(([at]) => at >= cuts[n]! && at < end)
            .map(([, value]) => value);
          const avg = values.length === 0 ? null : values.reduce((a, b) => a + b) / values.length;
          return { time, begin: cuts[n]!, end, count: values.length, avg };
        });
      });
      const interpolates = fill === 'previous' || fill === 'linear';
      let counted = from;
      const rows = parts.flatMap(({ time, begin, end, count, avg }, i) => {
        if (begin < from || end > to || (count === 0 && fill === 'none')) return [];
        const before = parts.slice(0, i).findLast((part) => part.count > 0);
        const after = parts.slice(i).find((part) => part.count > 0);
        let value = avg ?? (fill === 'previous' ? (before?.avg ?? null) : null);
        if (avg === null && fill === 'linear' && before && after)
          value =
            before.avg! +
            ((after.avg! - before.avg!) * (time - before.time)) / (after.time - before.time);
        const seconds = (Math.min(end, lastTime) - Math.max(begin, firstTime)) / 1000;
        if (seconds <= 0 || (count === 0 && !interpolates)) return [{ time, count, avg: value }];
        const increase = plainRise(points, end) - plainRise(points, counted);
        counted = end;
        const rate = (plainRise(points, end) - plainRise(points, begin)) / seconds;
        return [{ time, count, avg: value, increase, rate }];
      });
      const functions = ['count', 'avg', 'increase', 'rate'];
      const request = {
        collection: 'cpu',
        tags,
        from,
        to,
        every: hours * hour,
        timezone,
        fill,
        functions,
      };
      const [{ times, columns }] = (await post('/ts/aggregate', request)).body.series;
      expect(times, JSON.stringify(request)).toEqual(rows.map(({ time }) => time));
      for (const name of functions) {
        const expected = rows.map((row: Record<string, number | null>) => {
          const value = row[name] ?? null;
          // After the last point, `previous` repeats the rate, and the counter stays where it is.
          if (value === null && fill === 'previous' && row['time']! > lastTime)
            return name === 'rate'
              ? columns.rate[times.findLastIndex((time: number) => time <= lastTime)]
              : 0;
          return value === null ? null : expect.closeTo(value, 8);
        });
        expect(columns[name], `${name} of ${JSON.stringify(request)}`).toEqual(expected);
      }
    }
  }
});

test('a time zone must exist, and applies to dates without an offset', async () => {
  const request = {
    collection: 'cpu',
    tags: { host: 'a1' },
    every: 'P1D',
    functions: ['count'],
    fill: 0,
  };
  const range = { from: '2026-03-29', to: '2026-03-31' };
  const { body } = await post('/ts/aggregate', { ...request, ...range, timezone: 'Europe/Berlin' });
  expect(body.series[0].times).toEqual(['2026-03-28T23:00Z', '2026-03-29T22:00Z'].map(Date.parse));
  const unknown = await post('/ts/aggregate', { ...request, timezone: 'Berlin' });
  expect(unknown.body.error).toMatchObject({
    code: 'INVALID_FIELD',
    message: expect.stringMatching(/^timezone: /),
  });
  for (const every of [1e300, 'P99999999Y'])
    expect(
      (await post('/ts/aggregate', { ...request, every, timezone: 'Europe/Berlin' })).status,
    ).toBe(400);
});

test('a tag of more than 53 bits is refused', async () => {
  const points = [{ tags: { id: 2 ** 60 }, time: start, value: 1 }];
  const { body } = await post('/ts/put', { collection: 'cpu', points });
  expect(body.error.code).toBe('INVALID_POINT');
});

test('the points of one very large write can be read', longTest, async () => {
  await post('/collections', { name: 'dense', model: 'timeseries' });
  const times = Array.from({ length: 200_000 }, (_, i) => start + ((i * 7919) % 200_000));
  await post('/ts/put', { collection: 'dense', series: [{ tags: {}, times, values: times }] });
  const { json } = await server.send('POST', '/ts/query', {
    json: { collection: 'dense', limit: 2, keep: 'last' },
  });
  const values = [start + 199_998, start + 199_999];
  expect(json.series).toMatchObject([{ values, has_more: true }]);
});
