import { expect, test } from 'vitest';
import type { Value } from '@themisdb/base';
import type { QueryRun } from '@themisdb/query';
import { pageResponse } from './query-response.ts';

test('the error for an oversized result says that the query was committed', () => {
  const tooLong = {
    toJSON() {
      throw new RangeError('Invalid string length');
    },
  } as unknown as Value;
  const page = (run: object): (() => unknown) => {
    const facts = { id: 'q', stats: {}, warnings: [], ...run } as unknown as QueryRun;
    return () => pageResponse({ run: facts, rows: [tooLong], cursor: undefined });
  };
  expect(page({ commitTimestamp: 1n })).toThrow(
    expect.objectContaining({
      code: 'LIMIT_EXCEEDED',
      message: expect.stringContaining('was committed') as string,
      details: { limit: 'response', token: '0000000000000001' },
    }) as Error,
  );
  expect(page({})).toThrow(/^the results are too long/);
});
