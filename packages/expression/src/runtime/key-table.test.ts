import { expect, test } from 'vitest';
import { KeySet, KeyTable } from './key-table.ts';
import type { ValueKey } from './value-key.ts';

const count = 60_000;
const kinds: Record<string, (i: number) => ValueKey> = {
  integers: (i) => i - 1000,
  thousands: (i) => i * 1000,
  fractions: (i) => i / 100,
  texts: (i) => `user${i}@example.org`,
  'long integers': (i) => 9007199254740993n + BigInt(i),
};

test.each(Object.entries(kinds))(
  '%s are found again, before and after the table is split',
  (_, make) => {
    const table = new KeyTable<number>();
    const set = new KeySet();
    for (let i = 0; i < count; i++) {
      if (table.get(make(i)) !== undefined || set.has(make(i))) expect.fail(`new key ${i}`);
      table.set(make(i), i);
      set.add(make(i));
      set.add(make(i));
    }
    table.set(make(5), -5);
    for (let i = 0; i < count; i++) {
      if (table.get(make(i)) !== (i === 5 ? -5 : i) || !set.has(make(i))) expect.fail(`key ${i}`);
    }
    expect(set.size).toBe(count);
    expect(table.get(null)).toBeUndefined();
  },
);
