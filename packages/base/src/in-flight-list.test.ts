import { expect, test } from 'vitest';
import { InFlightList } from './in-flight-list.ts';
import { Prng } from './index.ts';

test('the list equals a set under random additions and repeated removals', () => {
  const [prng, list, model] = [new Prng(1), new InFlightList<number>(), new Set<number>()];
  const links = [];
  for (let n = 0; n < 500; n++) {
    links.push(list.add(n));
    model.add(n);
    const gone = Math.max(0, n - Math.floor(4 * prng.float()));
    list.remove(links[gone]!);
    model.delete(gone);
    expect(list.values()).toEqual([...model]);
  }
});
