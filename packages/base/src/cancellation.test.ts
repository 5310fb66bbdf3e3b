import { expect, test } from 'vitest';
import { Cancellation } from './cancellation.ts';

const reason = (name: string): Error => new Error(name);

test('the first reason counts', () => {
  const first = new AbortController();
  const second = new AbortController();
  const both = new Cancellation().follow(first.signal).follow(second.signal);
  second.abort(reason('second'));
  first.abort(reason('first'));
  expect(both.signal.reason).toEqual(reason('second'));
});

test('a signal that aborted before is followed at once', () => {
  const { signal } = new Cancellation().follow(AbortSignal.abort(reason('before')));
  expect(signal.reason).toEqual(reason('before'));
});

test('a timeout aborts it, and nothing does after end()', () => {
  const due: (() => void)[] = [];
  const cancelled: number[] = [];
  const timers = {
    after(delayMs: number, run: () => void) {
      due.push(run);
      return { cancel: () => void cancelled.push(delayMs) };
    },
  };
  const late = new Cancellation().after(timers, 5, () => reason('late'));
  due[0]!();
  expect(late.signal.reason).toEqual(reason('late'));

  const source = new AbortController();
  const over = new Cancellation().after(timers, 7, () => reason('late')).follow(source.signal);
  over.end();
  source.abort();
  expect([cancelled, over.signal.aborted]).toEqual([[7], false]);
  new Cancellation().after(timers, Infinity, () => reason('never'));
  expect(due).toHaveLength(2);
});

test('its own listeners hear the first abort, and a signal made later has its reason', () => {
  const cancellation = new Cancellation();
  const heard: unknown[] = [];
  const removed = (): void => void heard.push('removed');
  cancellation.addEventListener('abort', removed);
  cancellation.addEventListener('abort', () => heard.push(cancellation.reason));
  cancellation.removeEventListener('abort', removed);
  cancellation.abort('first');
  cancellation.abort('second');
  expect([...heard, cancellation.signal.reason]).toEqual(['first', 'first']);
});
