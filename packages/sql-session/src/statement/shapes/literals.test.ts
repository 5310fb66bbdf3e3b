import { Prng } from '@themisdb/base';
import { sqlTokens } from '@themisdb/sql';
import { expect, test } from 'vitest';
import { splitLiterals } from './literals.ts';

const parts = [
  ...` ''""..,(*/-&$é\\\neEuxa_1`,
  '  ',
  'null',
  'TRUE',
  '/*',
  '*/',
  '--',
  '$$',
  "'b'",
  '"c"',
];
const tokensOf = (text: string): string[] => Array.from(sqlTokens(text), (token) => token.text);

test('random texts keep their tokens, and each of their plain constants is a literal', () => {
  const prng = new Prng(1);
  let accepted = 0;
  for (let i = 0; i < 3000; i++) {
    const source = `SELECT ${Array.from({ length: 6 }, () => prng.pick(parts)).join('')}`;
    const split = splitLiterals(source);
    if (split === undefined) continue;
    accepted++;
    const literals = split.literals.map(({ text }) => text);
    const rest = split.pieces.map(tokensOf);
    expect(rest.flatMap((tokens, at) => [...tokens, ...tokensOf(literals[at] ?? '')])).toEqual(
      tokensOf(source),
    );
    expect(rest.flat().filter((text) => /^(null|true|\d+|'\w*')$/i.test(text))).toEqual([]);
  }
  expect(accepted).toBeGreaterThan(1000);
});
