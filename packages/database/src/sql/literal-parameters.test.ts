import { expect, test } from 'vitest';
import { withLiteralParameters } from './literal-parameters.ts';

test('only whole integers of type int4 after an equals sign become parameters', () => {
  expect(
    withLiteralParameters(
      'UPDATE t SET a=1, b = 2.5 WHERE (c = 30) AND d >= 4 AND e = 5::text AND f = 3000000000;',
    ),
  ).toEqual({
    text: 'UPDATE t SET a=$1, b = 2.5 WHERE (c = $2) AND d >= 4 AND e = 5::text AND f = 3000000000;',
    params: [1, 30],
  });
});

test.each([
  `select 'a = 1 '`,
  'select a = 1 -- b = 2',
  'select a = 1; select 2',
  'set a = 1',
  'select "a = 1 "',
  'select 1',
])('%s is left alone', (text) => {
  expect(withLiteralParameters(text)).toBeUndefined();
});
