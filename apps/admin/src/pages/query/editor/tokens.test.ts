import { expect, test } from 'vitest';
import { tokensOfLine, type Opener } from './tokens.ts';

function scopes(text: string): string[][] {
  let begin: Opener = '';
  return text.split('\n').map((line) => {
    const { tokens, end } = tokensOfLine(line, begin);
    begin = end;
    return tokens.map(({ startIndex, scopes: scope }) => `${startIndex}:${scope}`);
  });
}

test('comments and strings span lines', () => {
  expect(scopes('RETURN /* a\nb */ 1')).toEqual([
    ['0:clause', '7:comment'],
    ['0:comment', '5:number'],
  ]);
  expect(scopes('RETURN "a\nb" + 1')).toEqual([
    ['0:clause', '7:string'],
    ['0:string', '3:symbol', '5:number'],
  ]);
});

test('a line is coloured as it is in the whole text', () => {
  expect(scopes('FOR u IN users\n  RETURN u.name')).toEqual([
    ['0:clause', '4:name', '6:operator', '9:name'],
    ['2:clause', '9:name', '10:symbol', '11:attribute'],
  ]);
});
