// After changing the corpus, store PostgreSQL's counts with `npm run test:system -- rows-read -t stored --update`.
import { expect, test } from 'vitest';
import { byEffort, longTest } from '@themisdb/testing/effort';
import { compareRowsRead, corpus, corpusText } from '../testing/rows-read.ts';

const stored = Array.from(corpusText.matchAll(/^--> (\d+) read, (.*)$/gm), ([, rows, result]) => ({
  rowsRead: Number(rows),
  result: result!,
}));

test.each(byEffort([1], [1, 4], [1, 4]))(
  'everyday queries read about as few rows as in PostgreSQL, on %i shards',
  longTest,
  async (shards) => {
    expect(stored).toHaveLength(corpus.queries.length);
    const { wrong, slow } = await compareRowsRead(corpus, stored, shards);
    expect([...wrong, ...slow].join('\n\n')).toBe('');
  },
);
