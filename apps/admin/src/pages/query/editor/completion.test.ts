import { expect, test } from 'vitest';
import { completionsAt, type Known } from './completion.ts';

const known: Known = {
  collections: ['airports', 'routes'],
  attributes: new Map([
    ['airports', ['iata', 'city']],
    ['routes', ['flights']],
  ]),
  functions: [{ name: 'CONCAT', signature: 'CONCAT(value*)', summary: 'Joins texts.' }],
};

/** Returns the completions at the `|` in the text. */
function at(text: string): string[] {
  const offset = text.indexOf('|');
  const plain = text.replace('|', '');
  return completionsAt(plain, offset, known).map(({ kind, text: word }) => `${kind} ${word}`);
}

test("offers the attributes of the loop's collection after a dot", () => {
  expect(at('FOR a IN airports FILTER a.|')).toEqual(['attribute iata', 'attribute city']);
  expect(at('FOR a IN airports FOR r IN routes RETURN r.fl|')).toEqual(['attribute flights']);
  expect(at('LET x = 1 RETURN x.|')).toHaveLength(3);
});

test('offers variables, collections, functions and keywords elsewhere', () => {
  const found = at('FOR a IN airports LET total = 1 RETURN |');
  expect(found).toEqual(
    expect.arrayContaining([
      'variable a',
      'variable total',
      'collection routes',
      'function CONCAT',
      'word FILTER',
    ]),
  );
});

test('nothing is offered in comments and open strings', () => {
  expect(at('// FOR |')).toEqual([]);
  expect(at('RETURN "FOR |')).toEqual([]);
  expect(at('RETURN "a" |')).not.toEqual([]);
});

test('offers the columns and tables of SQL', () => {
  expect(at('SELECT a.| FROM routes, airports AS a')).toEqual(['attribute iata', 'attribute city']);
  expect(at('SELECT * FROM routes WHERE |').slice(0, 2)).toEqual([
    'attribute flights',
    'collection airports',
  ]);
  expect(at("SELECT 'a.|")).toEqual([]);
});
