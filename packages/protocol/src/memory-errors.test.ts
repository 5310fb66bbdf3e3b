import { Quota } from '@themisdb/base';
import { expect, test } from 'vitest';
import { parseJson, parseJsonInSteps } from './json.ts';
import { asBodyTooLarge, chargeBody, memoryExhausted } from './memory-errors.ts';

function parseWithin(quota: Quota, text: string): unknown {
  const memory = quota.lease();
  const steps = parseJsonInSteps(text, undefined, (bytes) => chargeBody(memory, bytes));
  for (let next = steps.next(); ; next = steps.next()) if (next.done === true) return next.value;
}

test.each([
  ['nested arrays', `[${'[[]],'.repeat(200_000)}0]`],
  ['numbered attributes', `[${'{"1000":0},'.repeat(1000)}0]`],
])('%s are charged by their size in memory', (_, text) => {
  expect(() => parseWithin(new Quota(16e6), text)).toThrow(
    expect.objectContaining({ code: 'BODY_TOO_LARGE' }),
  );
});

test('a body that fits only on an idle server is refused as retryable', () => {
  const quota = new Quota(16e6);
  const text = `"${'a'.repeat(3e6)}"`;
  expect(parseWithin(quota, text)).toHaveLength(3e6);
  expect(() => parseWithin(quota, text)).toThrow(
    expect.objectContaining({ code: 'TOO_MANY_REQUESTS' }),
  );
});

test.each([4095, 4096, 10_000])('a string of %i escapes reads back', (count) => {
  const text = `${'ä\n'.repeat(count)}end`;
  expect(parseJson(JSON.stringify(text))).toBe(text);
});

test('work that lacks memory only because of its own request body is not retried', () => {
  const quota = new Quota(1000, 0.75);
  const [body, work, other] = [quota.lease(), quota.lease(), quota.lease()];
  body.add(600);
  const alone = memoryExhausted(work);
  other.add(200);
  const crowded = memoryExhausted(work);
  other.close();
  expect(asBodyTooLarge(alone, body)).toMatchObject({ code: 'BODY_TOO_LARGE' });
  expect(asBodyTooLarge(crowded, body)).toBeUndefined();
  expect(asBodyTooLarge(memoryExhausted(body), body)).toBeUndefined();
});
