import { expect, test } from 'vitest';
import { Prng, runToCompletion, unmetered } from '@themisdb/base';
import { acceptsWord, withinEdits } from './term-test.ts';

test('a fuzzy search skips only prefixes that no accepted term has', () => {
  const prng = new Prng(1);
  const word = (): string =>
    Array.from({ length: prng.between(1, 6) }, () => prng.pick(['a', 'a', 'b', 'c', '😀'])).join(
      '',
    );
  let skipped = 0;
  for (let round = 0; round < 60; round++) {
    const prefix = prng.pick(['', 'x']);
    const fuzzy = withinEdits({
      target: word(),
      prefix,
      max: prng.below(3),
      transpositions: prng.chance(0.5),
      isOpenEnded: prng.chance(0.3),
    });
    const terms = Array.from({ length: 150 }, () => prefix + word());
    const accepted = terms.filter((term) =>
      runToCompletion(acceptsWord(fuzzy, { term }, unmetered)),
    );
    const rejected = terms
      .filter((term) => !accepted.includes(term))
      .flatMap((term) => fuzzy.rejectedPrefixOf!(term) ?? []);
    skipped += rejected.length;
    expect(accepted.filter((term) => rejected.some((each) => term.startsWith(each)))).toEqual([]);
  }
  expect(skipped).toBeGreaterThan(1000);
});
