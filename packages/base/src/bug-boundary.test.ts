import { expect, test } from 'vitest';
import { Cancellation } from './cancellation.ts';
import { BugBoundary } from './bug-boundary.ts';

const bug = new TypeError('a bug');
const fail = (): never => {
  throw bug;
};
const timers = {
  after(_delayMs: number, run: () => void) {
    queueMicrotask(run);
    return { cancel() {} };
  },
};

test.each<[string, (boundary: BugBoundary) => void]>([
  ['a timer', (boundary) => boundary.after(1, fail)],
  ['a listener', (boundary) => boundary.guard(fail)()],
  ['a promise', (boundary) => boundary.adopt(Promise.reject(bug))],
])('a bug in %s aborts its work, and is reported', async (_, start) => {
  const aborts: unknown[] = [];
  const reported = await new Promise((reportBug) =>
    start(new BugBoundary({ timers, reportBug }, (error) => aborts.push(error))),
  );
  expect(reported).toBe(bug);
  expect(aborts).toMatchObject([{ code: 'INTERNAL' }]);
});

test('without a reporter, as in tests, the bug is thrown again', () => {
  expect(new BugBoundary({ timers }, () => undefined).guard(fail)).toThrow(bug);
});

test('a cancellation reaches all listeners although one throws', () => {
  const cancellation = new Cancellation();
  const calls: string[] = [];
  cancellation.addEventListener('abort', fail);
  cancellation.addEventListener('abort', () => calls.push('second'));
  expect(() => cancellation.abort()).toThrow(bug);
  expect(calls).toEqual(['second']);
});
