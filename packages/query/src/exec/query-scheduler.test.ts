import { expect, test } from 'vitest';
import { QueryScheduler } from './query-scheduler.ts';

test('once the event loop is overdue, people take turns with one piece of work each', async () => {
  let turnMs = 0;
  let deferred: (() => void)[] = [];
  const timers = {
    yield: () => Promise.resolve(),
    sleep: () => Promise.resolve(),
    defer: (run: () => void) => void deferred.push(run),
    turnMs: () => turnMs,
  };
  const scheduler = new QueryScheduler(timers, undefined);
  const turns: string[][] = [[]];
  const submit = (person: string, costMs: number): void => {
    const work = (): void => {
      turns.at(-1)!.push(person);
      turnMs += costMs;
    };
    const turn = scheduler.admit({ user: 'web', credential: person, person });
    if (turn === undefined) work();
    else void turn.then(work);
  };
  for (let i = 0; i < 4; i++) submit('eve', 100);
  submit('ann', 1);
  submit('bob', 1);
  while (deferred.length > 0) {
    const due = deferred;
    deferred = [];
    turnMs = 0;
    turns.push([]);
    for (const run of due) await Promise.resolve(run());
  }
  expect(turns).toEqual([['eve'], ['eve'], ['ann', 'bob', 'eve'], ['eve']]);
});
