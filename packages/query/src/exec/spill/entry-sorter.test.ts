import { expect, test } from 'vitest';
import { compareValues, Prng, type Value } from '@themisdb/base';
import type { EvaluationContext } from '../../runtime/contract.ts';
import { EntrySorter, ledBy, type Entry } from './entry-sorter.ts';

const pieces = ['a', 'b', '\0', '~', '\x7f', 'é', '\uffff', '😀', 'aaaaaaa'];
const others: Value[] = [null, false, true, 0, -0, -1.5, 2 ** 53, 2n ** 53n + 1n, [], [1], {}];
const alwaysPausing = { work: () => true } as unknown as EvaluationContext;

test.each([false, true])('abbreviated keys never change the order, descending: %s', (isDown) => {
  const order = ({ keys: a }: Entry, { keys: b }: Entry): number =>
    (isDown ? -1 : 1) * compareValues(a[0]!, b[0]!) || compareValues(a[1]!, b[1]!);
  const prng = new Prng(1);
  for (let round = 0; round < 60; round++) {
    const prefix = prng.pick(['', 'user ', '😀']);
    const text = (): string =>
      prefix + Array.from({ length: prng.below(4) }, () => prng.pick(pieces)).join('');
    const textShare = prng.pick([0, 0.5, 1]);
    const entries = Array.from({ length: prng.below(300) }, (_, i) => ({
      row: [i],
      keys: [prng.float() < textShare ? text() : prng.pick(others), prng.below(2)],
    }));
    const sorter = new EntrySorter(ledBy(order, 0, isDown));
    for (const entry of entries) sorter.add(entry, 1);
    const steps = sorter.finish(alwaysPausing);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    const positions = (sorted: Entry[]): Value[] => sorted.map(({ row }) => row[0]!);
    expect(positions(step.value)).toEqual(positions(entries.toSorted(order)));
  }
});
