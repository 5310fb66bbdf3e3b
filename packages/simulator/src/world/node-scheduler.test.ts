import { SimScheduler } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { NodeScheduler } from './node-scheduler.ts';

test('an event that became due during a pause can still be cancelled', async () => {
  const world = new SimScheduler();
  const node = new NodeScheduler(world);
  const ran: string[] = [];
  node.pause();
  node.at(1, () => second.cancel());
  const second = node.at(2, () => ran.push('second'));
  node.at(3, () => ran.push('third'));
  world.at(5, () => node.resume());
  await world.run(() => new Promise<void>((resolve) => world.at(10, resolve)));
  expect(ran).toEqual(['third']);
});
