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
  ['UPDATE t SET n = n + -5 WHERE id = 7', 'UPDATE t SET n = n + $1 WHERE id = $2', [-5, 7]],
  [
    'INSERT INTO t (a, b2, c) VALUES (1, -0, NULL);',
    'INSERT INTO t (a, b2, c) VALUES ($1, $2, NULL);',
    [1, 0],
  ],
])('%s shares its statement', (given, text, params) => {
  expect(withLiteralParameters(given)).toEqual({ text, params });
});

test.each([
  'insert into t values (1::numeric(5, 2))',
  'insert into t values (1, --2)',
  `select 'a = 1 '`,
  'select a = 1 -- b = 2',
  'select a = 1; select 2',
  'set a = 1',
  'select "a = 1 "',
  'select 1',
])('%s is left alone', (text) => {
  expect(withLiteralParameters(text)).toBeUndefined();
});
