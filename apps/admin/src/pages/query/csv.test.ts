import { expect, test } from 'vitest';
import { csvLine, namesOf } from './csv.ts';

test('values are quoted where they must be', () => {
  expect(csvLine(['a', 1, null, true, 'x,y', 'say "hi"', [1, 2]])).toBe(
    'a,1,,true,"x,y","say ""hi""","[1,2]"\r\n',
  );
});

test('empty text differs from null', () => {
  expect(csvLine(['', null])).toBe('"",\r\n');
});

test('the columns are those of all rows', () => {
  expect(namesOf([{ a: 1 }, { b: 2, a: 3 }, 5])).toEqual(['a', 'b', undefined]);
});
