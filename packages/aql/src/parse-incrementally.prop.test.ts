import { readFileSync } from 'node:fs';
import { isThemisError, Prng } from '@themisdb/base';
import { parseScript } from '@themisdb/testing';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { parse, parseIncrementally, type Query } from './index.ts';

/**
 * Strategy: queries from the scripts, intact and with pieces dropped or duplicated, and several combined in one list.
 * Invariant: parsing in the smallest increments gives the same tree or error as parsing in one call.
 */
const corpus = ['clauses.txt', 'graph.txt', 'modifications.txt', 'expressions.txt'].flatMap(
  (file) => {
    const text = readFileSync(new URL(`../testdata/${file}`, import.meta.url), 'utf8');
    return parseScript(text, file).map(({ name, input }) =>
      name === 'query'
        ? { query: input, value: `(${input})` }
        : { query: `RETURN ${input}`, value: input },
    );
  },
);

function outcomeOf(parseText: () => Query): unknown {
  try {
    return parseText();
  } catch (error) {
    if (!isThemisError(error)) throw error;
    return { code: error.code, message: error.message, position: error.position };
  }
}

function incrementally(text: string, tokensTogether: number): { query: Query; pauses: number } {
  const steps = parseIncrementally(text, { tokensTogether });
  for (let pauses = 0; ; pauses++) {
    const next = steps.next();
    if (next.done === true) return { query: next.value, pauses };
  }
}

function expectSame(text: string, tokensTogether: number): void {
  const outcome = outcomeOf(() => incrementally(text, tokensTogether).query);
  expect(outcome, text).toEqual(outcomeOf(() => parse(text)));
}

test('incremental parsing gives the same result as parse', () => {
  for (const { query } of corpus) for (const size of [1, 2, 5]) expectSame(query, size);
});

test('incremental parsing also matches for long and damaged lists', longTest, () => {
  const random = new Prng(1);
  for (let round = 0; round < 400; round++) {
    const values = Array.from({ length: random.between(1, 6) }, () => random.pick(corpus).value);
    const listed = random.pick([
      `[${values.join(', ')}]`,
      `{ ${values.map((value, i) => `a${i}: ${value}`).join(', ')} }`,
      `CONCAT(${values.join(', ')})`,
      `x[* FILTER ${values[0]}]`,
    ]);
    const at = random.below(listed.length);
    const damaged = random.chance(0.5) ? listed : listed.slice(0, at) + listed.slice(at + 1);
    expectSame(`FOR x IN y FILTER x.a IN ${damaged} SORT x.b, x.c RETURN x`, random.between(1, 20));
  }
});

test.each([
  ['numbers', '1'],
  ['objects', '{ a: 1, b: [x, 2] }'],
  ['calls', 'LENGTH("x")'],
])('a long list of %s is parsed in many turns', (_, item) => {
  const list = Array.from({ length: 10_000 }, () => item).join();
  const { query, pauses } = incrementally(`RETURN [${list}]`, 1000);
  expect(pauses).toBeGreaterThan(20);
  expect(query.clauses).toHaveLength(1);
});
