import { expect, test } from 'vitest';
import { contentOf, parsedAs, parseDocument, writtenAt } from './edit.ts';

test('strings stay strings, and other values are parsed as JSON', () => {
  expect(parsedAs('1815', 'Ada')).toEqual({ value: '1815' });
  expect(parsedAs('1815', 1814)).toEqual({ value: 1815 });
  expect(parsedAs('["en"]', ['en', 'fr'])).toEqual({ value: ['en'] });
  expect(parsedAs('18l5', 1815)).toHaveProperty('fault');
  expect(parsedAs('Ada', null)).toEqual({ value: 'Ada' });
  expect(parsedAs('1815', null)).toEqual({ value: 1815 });
});

test('a document is an object', () => {
  expect(parseDocument('{"a": 1}')).toEqual({ value: { a: 1 } });
  expect(parseDocument('[1]')).toHaveProperty('fault');
  expect(parseDocument('{a: 1}')).toHaveProperty('fault');
});

test('the content of a document has no system attributes', () => {
  const mine = { _key: 'a', _rev: '1', city: 'London', born: 1815 };
  expect(contentOf(mine)).toEqual({ city: 'London', born: 1815 });
});

test('a revision encodes its write time', () => {
  expect(writtenAt('01a2853b174a0000').toISOString().slice(0, 10)).toBe('2026-12-17');
});
