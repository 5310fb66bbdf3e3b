import { expect, test } from 'vitest';
import { Scheduler } from './scheduler.ts';

/** An event loop in which only the submitted pieces of work take time. */
class Loop {
  readonly #turns: string[][] = [[]];
  #turnMs = 0;
  #deferred: (() => void)[] = [];
  /** They fire once nothing else is left to do. */
  readonly #timers: (() => void)[] = [];
  readonly #scheduler = new Scheduler({
    yield: () => new Promise((resolve) => void this.#deferred.push(resolve)),
    sleep: () => Promise.resolve(),
    after: (_, run) => (this.#timers.push(run), { cancel: () => undefined }),
    defer: (run) => void this.#deferred.push(run),
    turnMs: () => this.#turnMs,
  });

  /** Names with a capital letter are those of people. */
  submit(name: string, costMs: number, count = 1, way: 'admit' | 'next' = 'admit'): void {
    const person = /^[A-Z]/.test(name) ? name : undefined;
    const work = (): void => {
      this.#turns.at(-1)!.push(name);
      this.#turnMs += costMs;
    };
    for (let i = 0; i < count; i++) {
      const turn = this.#scheduler[way]({ user: name, credential: name, person });
      if (turn === undefined) work();
      else void turn.then(work);
    }
  }

  /** Starts queries whose operators work only after some promises. */
  startOperators(name: string, costMs: number, count: number): void {
    for (let i = 0; i < count; i++)
      void Promise.resolve(this.#scheduler.admitOperators({ user: name, credential: name })).then(
        () => {
          this.#turns.at(-1)!.push(name);
          this.#turnMs += costMs;
        },
      );
  }

  beginTurn(): void {
    this.#turnMs = 0;
    this.#turns.push([]);
  }

  /** Runs to the end, and returns the pieces of each turn that had any. */
  async run(): Promise<string[]> {
    while (this.#deferred.length + this.#timers.length > 0) {
      const due = this.#deferred.length > 0 ? this.#deferred : this.#timers.splice(0);
      this.#deferred = [];
      this.beginTurn();
      for (const run of due) {
        run();
        for (let microtasks = 0; microtasks < 10; microtasks++) await Promise.resolve();
      }
    }
    return this.#turns.map((turn) => turn.join(' ')).filter((turn) => turn !== '');
  }
}

test('once the event loop is overdue, users share its time, and not the number of pieces', async () => {
  const loop = new Loop();
  loop.submit('eve', 100, 4);
  loop.submit('ann', 1, 3);
  loop.submit('bob', 1);
  expect(await loop.run()).toEqual(['eve', 'eve', 'ann ann ann bob eve', 'eve']);
});

test('new work does not overtake the work that is waiting', async () => {
  const loop = new Loop();
  loop.submit('eve', 100);
  loop.submit('ann', 1);
  loop.beginTurn();
  loop.submit('eve', 100);
  expect(await loop.run()).toEqual(['eve', 'ann eve']);
});

test('a person who has filled a turn pauses, and a user does not', async () => {
  const loop = new Loop();
  loop.submit('Eve', 10, 4);
  loop.submit('ann', 10, 4);
  expect(await loop.run()).toEqual(['Eve Eve Eve', 'ann ann ann', 'ann', 'Eve']);
});

test('the next time slice of a query waits for that pause too', async () => {
  const loop = new Loop();
  loop.submit('Eve', 100);
  loop.submit('Eve', 5, 1, 'next');
  loop.submit('Ann', 5, 2, 'next');
  loop.submit('Bob', 1);
  expect((await loop.run()).at(-1)).toBe('Eve');
});

test('only a few queries that arrive together start their operators in one turn', async () => {
  const loop = new Loop();
  loop.startOperators('eve', 100, 6);
  await Promise.resolve();
  expect(await loop.run()).toEqual(['eve eve eve eve', 'eve', 'eve']);
});
