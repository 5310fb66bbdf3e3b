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
        // The two counters rise by 1 and by 2 a minute; the first step of each is not known.
        rate: [expect.closeTo(87 / 1800), expect.closeTo(90 / 1800)],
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
