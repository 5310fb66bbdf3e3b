import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import {
  giveSameRows,
  keyTokensIn,
  rangesOfHome,
  ringRangesOf,
  ringTokenOf,
  transitHome,
  wholeHome,
} from './home.ts';
import { equalArcs, tokensEnd, tokensPerBlock, type TokenRange } from './shard-map.ts';
import { spreadBit } from './token.ts';

const includes = (ranges: readonly TokenRange[], token: bigint): boolean =>
  ranges.some(({ start, end }) => start <= token && token < end);

test.each([wholeHome, transitHome, 2 ** 32 - 1])(
  'ranges and tokens agree on where the keys of home %i lie',
  (home) => {
    const prng = new Prng(home);
    const draw = (): bigint => (BigInt(prng.u32()) << 32n) | BigInt(prng.u32());
    const between = (a: bigint, b: bigint): TokenRange =>
      a < b ? { start: a, end: b } : { start: b, end: a };
    const nearHome = (): bigint =>
      BigInt(home - 1) * tokensPerBlock + (draw() % (3n * tokensPerBlock));
    for (let n = 0; n < 2000; n++) {
      const token = [0n, tokensEnd - 1n][n] ?? draw();
      const position = ringTokenOf(home, token);
      const [ring, keys] = [between(nearHome(), nearHome()), between(draw(), draw())];
      expect(includes(rangesOfHome(home), position)).toBe(true);
      expect(includes(keyTokensIn(home, [ring]), token)).toBe(includes([ring], position));
      expect(includes(ringRangesOf(home, keys), position)).toBe(includes([keys], token));
    }
  },
);

test('the transit can give a shard the rows of a divided table, whatever tenants it has', () => {
  const own = equalArcs(7).rangesOf(3)[0]!;
  const mirror = ringRangesOf(transitHome, own);
  const tenant = { start: 99n * tokensPerBlock, end: 99n * tokensPerBlock + spreadBit };
  expect(giveSameRows(undefined, transitHome, [...mirror, tenant, own])).toBe(true);
  expect(giveSameRows(undefined, transitHome, [...mirror, { ...own, end: own.end - 1n }])).toBe(
    false,
  );
  expect(giveSameRows(undefined, transitHome, [own])).toBe(false);
  expect(giveSameRows(undefined, wholeHome, equalArcs(1).ranges)).toBe(true);
});
