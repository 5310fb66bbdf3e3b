import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { Subscription } from './live-query.ts';
import { LiveView } from './live-view.ts';

/** A view whose results and writes the test delivers itself. `shown` has each state that differs from the one before. */
function start() {
  const subscriptions: Subscription<string>[] = [];
  const shown: string[] = [];
  const view = new LiveView<string[]>(
    (options) => {
      subscriptions.push(new Subscription({ id: '', query: '' }, options, () => undefined));
      return subscriptions.at(-1)!;
    },
    ({ rows = [], status }) => {
      const text = [status, ...rows].join(' ');
      if (text !== shown.at(-1)) shown.push(text);
    },
  );
  const deliver = (number: number, ...rows: string[]): Promise<void> => {
    subscriptions[number]!.update([{ rows }], '');
    return setImmediate();
  };
  const insert = (row: string): ((error?: Error) => Promise<unknown>) => {
    let end: (error?: Error) => void;
    const write = (): Promise<void> =>
      new Promise((resolve, reject) => (end = (error) => (error ? reject(error) : resolve())));
    const outcome = view.optimistic(write, (rows) => [...rows, `${row}?`]);
    return (error) => (end(error), outcome.catch((thrown: unknown) => thrown));
  };
  return { subscriptions, shown, deliver, insert };
}

test('an own write neither blinks nor appears twice, whichever results arrive around it', async () => {
  const { shown, deliver, insert } = start();
  await deliver(0, 'a');
  const endB = insert('b');
  await deliver(0, 'a', 'b');
  await endB();
  await deliver(0, 'a');
  const endC = insert('c');
  await deliver(1, 'a', 'b', 'c');
  await endC();
  await deliver(2, 'a', 'b', 'c');
  expect(shown).toEqual(['live a', 'live a b?', 'live a b? c?', 'live a b c']);
});

test('a write that fails is taken back, and the changes of others meanwhile arrive', async () => {
  const { shown, deliver, insert } = start();
  await deliver(0, 'a');
  const end = insert('b');
  await deliver(0, 'a', 'x');
  const error = new Error('refused');
  expect(await end(error)).toBe(error);
  await deliver(1, 'a', 'x');
  expect(shown).toEqual(['live a', 'live a b?', 'live a', 'live a x']);
});

test('the rows stay while the client reconnects, and go with an error', async () => {
  const { subscriptions, shown, deliver } = start();
  subscriptions[0]!.interrupt(new Error('down'), true);
  await deliver(0, 'a');
  subscriptions[0]!.interrupt(new Error('down'), true);
  await deliver(0, 'a');
  subscriptions[0]!.interrupt(new Error('denied'), false);
  await setImmediate();
  expect(shown).toEqual(['reconnecting', 'live a', 'reconnecting a', 'live a', 'ended']);
});
