import { expect, test } from 'vitest';
import { objectFrom, TimeSlice, utf8Decode } from '@themisdb/base';
import { stringifyJson } from '@themisdb/protocol';
import { collectText, resultsResponse, textResponse } from './query-response.ts';

/** Every look at its clock ends a time slice. */
function hurriedRequest(): { yields: number; timeSlice: () => TimeSlice } {
  let nowMs = 0;
  const clock = { monotonicMs: () => (nowMs += 100) };
  const timers = { yield: () => Promise.resolve(void hurried.yields++) };
  const hurried = { yields: 0, timeSlice: () => new TimeSlice({ clock, timers } as never) };
  return hurried;
}

test('long results are written in time slices, and give the same JSON', async () => {
  const long = 'ä'.repeat(400_000);
  const row = objectFrom({
    a: [long, 2n ** 60n, long, long],
    b: {},
    c: [`"${'😀'.repeat(600_000)}`],
  });
  const body = { absent: undefined, rows: [1, row, long, [], long, long, null], cursor: undefined };
  const hurried = hurriedRequest();
  const response = await resultsResponse(hurried, body, stringifyJson, undefined);
  expect(utf8Decode(response.bytes!) === `${stringifyJson(body)}\n`).toBe(true);
  expect(hurried.yields).toBeGreaterThan(2);
});

test('a long result that is needed whole is collected and encoded in time slices', async () => {
  const pieces = ['ä', 'b', '€'].map((unit) => unit.repeat(200_000));
  const hurried = hurriedRequest();
  const text = await collectText(hurried, pieces, undefined);
  const { bytes } = await textResponse(hurried, text, '\n');
  expect(utf8Decode(bytes!) === `${pieces.join('')}\n`).toBe(true);
  expect(hurried.yields).toBe(2 * pieces.length);
});

test('the error for an oversized result says that the query was committed', async () => {
  const body = { rows: ['a'.repeat(2_000_000), 1] };
  const tooLong = (): string => '[]'.padEnd(2 ** 28 + 1);
  const hurried = hurriedRequest();
  await expect(resultsResponse(hurried, body, tooLong, 1n)).rejects.toMatchObject({
    code: 'LIMIT_EXCEEDED',
    message: expect.stringContaining('was committed') as string,
    details: { limit: 'response', token: '0000000000000001' },
  });
  await expect(resultsResponse(hurried, body, tooLong, undefined)).rejects.toThrow(
    /^the results are too long/,
  );
});
