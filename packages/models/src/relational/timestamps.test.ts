import { expect, test } from 'vitest';
import { tryStoredTimestamp } from './timestamps.ts';

test.each([
  ['2026-01-01T00:30:00+02:00', '2025-12-31T22:30:00.000000Z'],
  ['2026-01-01 10:00:00.123456789-05:30', '2026-01-01T15:30:00.123456Z'],
  ['2016-12-31t23:59:60.5z', '2017-01-01T00:00:00.500000Z'],
  ['9999-12-31T23:00:00-02:00', undefined],
  ['2026-02-30T00:00:00Z', undefined],
])('%s is stored as %s', (given, stored) => expect(tryStoredTimestamp(given)).toBe(stored));
