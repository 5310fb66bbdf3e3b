import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { embeddedCaller } from './caller.ts';
import { unrestricted } from './principal.ts';

test('the signal that embedded callers share does not collect listeners', () => {
  const { signal } = embeddedCaller('default', unrestricted);
  signal.addEventListener('abort', () => undefined);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
