import { Prng } from '@themisdb/base';
import { loadModule, parseSync } from 'libpg-query';
import { expect, test } from 'vitest';
import { normalizeSql } from './tokens.ts';

await loadModule();

test('the continuation of an escape string is part of the literal', () => {
  expect(normalizeSql(`SELECT E'a' -- more\n'x\\'secret', 1`)).toBe('SELECT ?, …');
});

test("nothing that PostgreSQL's parser reads as a literal stays in a normalized statement", () => {
  const prng = new Prng(1);
  const starts = ["'", "E'", "U&'", "x'", '$$', '$a$', "\u00a0E'", "a$e'"];
  const middles = [
    "''",
    "\\'",
    '\\',
    "'\n'",
    "' --'\n '",
    "', '",
    "', E'",
    "' /* ' */, '",
    '$$',
    '"',
    '--',
  ];
  let valid = 0;
  for (let i = 0; i < 2000; i++) {
    const middle = Array.from({ length: prng.between(1, 3) }, () => prng.pick(middles)).join('');
    const text = `SELECT ${prng.pick(starts)}${middle}secret${prng.pick(["'", "'", '$$', '$a$'])}`;
    let tree: string;
    try {
      tree = JSON.stringify(parseSync(text));
    } catch {
      continue;
    }
    if (!/"b?sval":\{"b?sval":"[^}]*secret/.test(tree)) continue;
    valid++;
    expect(normalizeSql(text), text).not.toContain('secret');
  }
  expect(valid).toBeGreaterThan(300);
});
