import { expect, test } from 'vitest';
import { parseAttributePath, type IndexInfo } from '@themisdb/catalog';
import { isPersistent } from '@themisdb/storage';
import { indexKindsWithExpressions } from './storage-extensions.ts';

test.each([
  [10, undefined],
  [1_000_000, 2],
])(
  'a text of %i characters is indexed in %s steps, and read no more after them',
  (length, count) => {
    const kind = indexKindsWithExpressions.find(isPersistent)!;
    const paths: IndexInfo['paths'] = ['LEFT(a, 1)', 'LEFT(a, 2)'].map(parseAttributePath);
    const index = { paths } as IndexInfo;
    let reads = 0;
    const document = {
      get a() {
        reads++;
        return 'x'.repeat(length);
      },
    };
    const steps = kind.precompute!(index)!(document);
    expect(steps && [...steps].length).toBe(count);
    reads = 0;
    expect(kind.tuplesOf!(index)(document)).toEqual([['x', 'xx']]);
    expect(reads).toBe(0);
  },
);
