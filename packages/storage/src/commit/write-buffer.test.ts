import { expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import type { IndexInfo } from '@themisdb/catalog';
import { keyText } from '../format/keys.ts';
import { PendingEntry, WriteBuffer } from './write-buffer.ts';

const keys = Array.from({ length: 6 }, (_, n) => Uint8Array.of(n));

test.each([1, 2, 3])('a rollback restores what was evicted since its mark, seed %i', (seed) => {
  const prng = new Prng(seed);
  const { entries } = new WriteBuffer();
  let model = new Map<string, PendingEntry>();
  const marks: { readonly mark: number; readonly model: typeof model }[] = [];
  for (let step = 0; step < 3000; step++) {
    const kind = prng.below(10);
    if (kind < 4) {
      const parts = { index: {} as IndexInfo, existed: false, value: undefined };
      const entry = new PendingEntry(prng.pick(keys), parts);
      entries.set(entry);
      model.set(entry.text, entry);
    } else if (kind < 6) {
      const isAll = prng.chance(0.5);
      const evicted = [...model.values()].filter(() => isAll || prng.chance(0.3));
      entries.evict(evicted, marks.at(-1)?.mark);
      for (const { text } of evicted) model.delete(text);
    } else if (kind < 8 && marks.length < 4)
      marks.push({ mark: entries.mark(), model: new Map(model) });
    else if (marks.length > 0) {
      const last = marks.pop()!;
      if (kind === 8) entries.forgetMark();
      else {
        entries.rollbackTo(last.mark);
        ({ model } = last);
      }
    }
    expect(entries.size).toBe(model.size);
    for (const text of keys.map((key) => keyText(key)))
      expect(entries.get(text)).toBe(model.get(text));
  }
});
