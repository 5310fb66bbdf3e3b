import { Prng } from '@themisdb/base';
import { expect, test } from 'vitest';
import { intersectionOf, type Cursor } from './cursor.ts';
import { noSlot, PostingList } from './posting-list.ts';

/** Random ascending slots. Their density changes along the list, which misleads an interpolation. */
function slotsOf(prng: Prng): number[] {
  const slots: number[] = [];
  let slot = -1;
  for (let runs = prng.between(0, 3); runs > 0; runs--) {
    const gapMax = prng.pick([1, 3, 40, 700]);
    for (let left = prng.between(1, 200); left > 0; left--)
      slots.push((slot += prng.between(1, gapMax)));
  }
  return slots;
}

function listOf(slots: readonly number[]): PostingList {
  const list = new PostingList();
  for (const slot of slots) list.add(slot, 1, 1);
  return list;
}

function expectSlots(cursor: Cursor, slots: readonly number[], prng: Prng): void {
  const [found, expected] = [[cursor.slot], [slots[0] ?? noSlot]];
  while (cursor.slot !== noSlot && found.at(-1) === expected.at(-1)) {
    const target = cursor.slot + prng.pick([1, 1, 1, 2, 50, 3000]);
    cursor.seek(target);
    found.push(cursor.slot);
    expected.push(slots.find((slot) => slot >= target) ?? noSlot);
  }
  expect(found).toEqual(expected);
}

test('a seek finds the first posting at or after its target', () => {
  const prng = new Prng(1);
  for (let round = 0; round < 500; round++) {
    const slots = slotsOf(prng);
    expectSlots(listOf(slots).open(), slots, prng);
  }
});

test('an intersection of dense and sparse lists has the slots that are in all of them', () => {
  const prng = new Prng(2);
  for (let round = 0; round < 1000; round++) {
    const all = Array.from({ length: prng.between(2, 4) }, () => slotsOf(prng));
    const common = all[0]!.filter((slot) => all.every((slots) => slots.includes(slot)));
    expectSlots(intersectionOf(all.map((slots) => listOf(slots).open())), common, prng);
  }
});
