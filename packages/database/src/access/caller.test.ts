import { getEventListeners } from 'node:events';
import { unlessAborted } from '@themisdb/base';
import { expect, test } from 'vitest';
import { embeddedCaller } from './caller.ts';
import { unrestricted } from './principal.ts';

test('the signal that embedded callers share does not collect listeners', () => {
  const { signal } = embeddedCaller('default', unrestricted);
  signal.addEventListener('abort', () => undefined);
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});

// Vitest fails the run on an unhandled rejection.
test('work that fails after its caller had given up leaves no unhandled rejection', async () => {
  const signal = AbortSignal.abort(new Error('gave up'));
  await expect(unlessAborted(Promise.reject(new Error('late')), signal)).rejects.toThrow('gave up');
  await new Promise((resolve) => setImmediate(resolve));
});
