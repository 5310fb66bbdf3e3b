import { expect, test } from 'vitest';
import { parseEndTime, parseTime } from './time.ts';

test.each([
  '01.02.2026',
  '1/2/2026',
  '1',
  'shop 7',
  '2026-02-30T10:00:00Z',
  '2026-13-01',
  '2026-01-01T25:00Z',
])('%s is no time', (text) => expect(() => parseTime(text)).toThrow('Give a date and time'));

test('a period ends with the whole of its last day', () => {
  expect(parseEndTime('2026-01-31') - parseTime('2026-01-31')).toBe(86_399_999);
  expect(parseEndTime('2026-01-31 12:00+02:00')).toBe(Date.UTC(2026, 0, 31, 10));
});
