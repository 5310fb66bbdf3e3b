// The native calls of more than linear cost that oxlint cannot recognize. They belong in base/bounded-calls.ts.
import { expect, test } from 'vitest';
import { files, isTest, packageNames, read } from './workspace.ts';

const outsideServer = ['cli', 'client', 'simulator', 'testing', 'tidy'];
const sources = packageNames()
  .filter((name) => !outsideServer.includes(name))
  .flatMap((name) => files(`packages/${name}/src`, (file) => file.endsWith('.ts')))
  .filter((path) => !isTest(path) && path !== 'packages/base/src/bounded-calls.ts');
const using = (pattern: RegExp): string[] => sources.filter((path) => pattern.test(read(path)));

test('regular expressions are compiled only from constants', () => {
  expect(using(/(?<!^(?:export )?const \w+(?:: RegExp)? =\s+new )\bRegExp\(/m)).toEqual([
    // The delimiter is one escaped character.
    'packages/files/src/csv-rows.ts',
    // The marks are constants.
    'packages/files/src/number-notation.ts',
    // The label is a constant.
    'packages/pki/src/pem.ts',
    // The pattern is the operator's `cluster.hostPattern`.
    'packages/server/src/config/discovery.ts',
    // These two compile tables of constants.
    'packages/sql/src/text-search/tokens.ts',
    'packages/sql/src/tokens.ts',
  ]);
});

test('powers of a bigint have a constant exponent', () => {
  expect(using(/\*\* BigInt\(|\dn \*\* (?!\d+n)/)).toEqual([]);
});

// Without types, a text can be told from an array only by its name.
test('the functions of queries search for no variable text', () => {
  const search =
    /\b(?:text|string|window|out|\w+Text)\.(?:indexOf|lastIndexOf|includes|split|replaceAll)\((?:wanted|search|separator|delimiter|prefix|pattern|part|each|from)\b/;
  expect(
    using(search).filter((path) => /^packages\/(sql|expression|models|query)/.test(path)),
  ).toEqual([]);
});

test('decimal digits are parsed only within a bound', () => {
  expect(using(/\bBigInt\((?:text|digits|\w+Text)\)/)).toEqual([]);
});
