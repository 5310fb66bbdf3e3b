import { expect, test } from 'vitest';
import { fieldsOf } from '../../server/fields-of.ts';
import { ruleOf } from './rule.ts';

test('infers a schema from the sampled documents', () => {
  const documents = [
    { _key: 'a', title: 'Alien', rating: 8, year: null },
    { _key: 'b', title: 'Brazil', rating: 7.9, tags: ['x'] },
  ];
  expect(ruleOf(fieldsOf(documents))).toEqual({
    type: 'object',
    properties: {
      title: { type: 'string' },
      rating: { type: 'number' },
      tags: { type: 'array' },
    },
    required: ['title', 'rating'],
  });
});
