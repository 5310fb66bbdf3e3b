import { expect, test } from 'vitest';
import { hideLiterals } from './hide-literals.ts';

test('hides literals and keeps the structure of the query', () => {
  const query = `FOR u IN users FILTER u.email == "a\\"b" && u.n > 4.5 /* it's Anna */ RETURN u['x']`;
  const shown = 'FOR u IN users FILTER u.email == ? && u.n > ? ? RETURN u[?]';
  expect(hideLiterals(query)).toBe(shown);
  for (let end = 0; end < query.length; end++)
    expect(hideLiterals(query.slice(0, end))).not.toMatch(/a\\|b"|4|Anna|x/);
});
