import { expect, test } from 'vitest';
import { isHelp } from './commands.ts';
import { completions } from './completion.ts';
import { isComplete } from './is-complete.ts';
import { onOneLine } from './one-line.ts';
import { hintFor } from './other-languages.ts';

test.each([
  ['RETURN 1', true],
  ['FOR d IN films', false],
  ['FOR d IN films\nRETURN d', true],
  ['FOR d IN films RETURN {a: ', false],
  ['RETURN "unclosed', false],
  ['FITLER', true],
  ['FOR d IN IN films', true],
  ['FOR d IN films;', true],
  ['CREATE FUNCTION f() RETURNS int AS $$ BEGIN RETURN 1;', false],
  ['DO $a$ BEGIN $$; END $a$; -- done', true],
  [`SELECT 'a;`, false],
  [`SELECT E'\\'' AS ";";`, true],
  ['LISTEN news', false],
  ['.help', true],
  ['', true],
])('%j complete: %s', (text, expected) => {
  expect(isComplete(text)).toBe(expected);
});

test('completes words of the language, functions and collections', async () => {
  expect((await completions('FOR f IN fil', ['films', 'filters']))[0]).toEqual([
    'films',
    'filters',
    'FILTER ',
  ]);
  expect(await completions('RETURN UPP', [])).toEqual([['UPPER('], 'UPP']);
  expect((await completions('.ex', []))[0]).toEqual(['.explain ', '.exit']);
});

test('the history stores an equivalent one-line form of a query', () => {
  expect(onOneLine('FOR d IN c // all\n  FILTER d.a == "x\ny"\n  RETURN d')).toBe(
    'FOR d IN c /* all */ FILTER d.a == "x\\ny" RETURN d',
  );
});

test('commands from other shells get a hint', () => {
  expect(['help', '?', '\\h', 'HELP '].every(isHelp)).toBe(true);
  expect(isHelp('helper')).toBe(false);
  expect(hintFor('show tables')).toContain('.collections');
  expect(hintFor('use demo')).toContain('.namespace');
  expect(hintFor('FOR f IN films FITLER 1 RETURN f')).toBeUndefined();
});
