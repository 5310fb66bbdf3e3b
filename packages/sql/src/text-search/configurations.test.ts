import { Prng } from '@themisdb/base';
import { byEffort } from '@themisdb/testing/effort';
import snowballStemmers from 'snowball-stemmers';
import { expect, test } from 'vitest';
import { snowballStemmer } from './configurations.ts';

/** Prefixes, suffixes and exceptions of the English algorithm, and characters that it does not expect. */
const parts =
  `y Y ' ’ s 's a b c e i o t w x ed ing ly eed sses ies ied us ss at bl iz bb tt l ll li ogi ation ness ful ive ion
  ement alize enci ative gener commun arsen past univers later emerg organ sky news inning succeed é ß 😀 1`.split(
    /\s+/,
  );

// Indexes store stems, so a stemmer with other results would no longer find the texts that are already indexed.
test('English words have the same stems as in the Snowball library', () => {
  const [stem, snowball] = [snowballStemmer('english'), snowballStemmers.newStemmer('english')];
  const prng = new Prng(1);
  const words = Array.from({ length: byEffort(2000, 20_000) }, () =>
    Array.from({ length: 1 + prng.below(5) }, () => prng.pick(parts)).join(''),
  );
  expect(words.filter((word) => stem(word) !== snowball.stem(word))).toEqual([]);
});
