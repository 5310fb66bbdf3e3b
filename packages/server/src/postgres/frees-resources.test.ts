import { expect, test } from 'vitest';
import { freesResources } from './frees-resources.ts';

test.each([
  ['commit;', true],
  [`COMMIT /*route='%2Fa'*/`, true],
  ['/* retry */\nROLLBACK WORK', true],
  ['ROLLBACK TO SAVEPOINT "s 1"', true],
  ['COMMIT AND NO CHAIN', true],
  ['CLOSE c_1', true],
  ['COMMIT; SELECT 1', false],
  ['COMMIT /* a */; SELECT 1 /* b */', false],
  ['/* /*/ COMMIT /* */ */ */ SELECT 1', false],
  [`COMMIT PREPARED 'a'`, false],
])('%j frees resources: %s', (text, expected) => {
  expect(freesResources(text)).toBe(expected);
});
