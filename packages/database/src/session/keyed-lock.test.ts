import { expect, test } from 'vitest';
import { KeyedLock, type Waiter } from './keyed-lock.ts';

const patient: Waiter = { wait: (turn) => turn };

test('waiters for one key acquire it in FIFO order, and leave no state behind', async () => {
  const lock = new KeyedLock();
  const order: number[] = [];
  const work = async (n: number): Promise<void> => {
    const release = await lock.acquire('x', patient);
    order.push(n);
    await Promise.resolve();
    order.push(n);
    release();
  };
  await Promise.all([work(1), work(2), work(3)]);
  expect(order).toEqual([1, 1, 2, 2, 3, 3]);
  expect(lock.size).toBe(0);
});

test('a waiter that gives up is skipped without releasing the lock early', async () => {
  const lock = new KeyedLock();
  const hasty: Waiter = { wait: () => Promise.reject(new Error('no time')) };
  const release = await lock.acquire('x', patient);
  await expect(lock.acquire('x', hasty)).rejects.toThrow('no time');
  let isIn = false;
  const third = Promise.resolve(lock.acquire('x', patient)).then((releaseToo) => {
    isIn = true;
    releaseToo();
  });
  await new Promise((resolve) => setImmediate(resolve));
  expect(isIn).toBe(false);
  release();
  await third;
  expect(lock.size).toBe(0);
});
