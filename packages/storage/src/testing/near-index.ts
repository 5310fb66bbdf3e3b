import { assert, makeObject, type Value, immediately, type Reads } from '@themisdb/base';
import { expect } from 'vitest';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import { valueAt } from '../format/codec/path-reader.ts';
import type { IndexKind } from '../contract/index-kind.ts';
import type { SegmentIndex } from '../contract/search-index.ts';
import type { Transaction } from '../contract/transaction.ts';
import { allOf } from './test-store.ts';

/**
 * A complete example of a search index, which ranks entities by the distance of a number from the
 * query.
 */
export const nearIndex: IndexKind = {
  type: 'near',
  define: ({ fields }) => ({
    fields,
    unique: false,
    sparse: false,
    deduplicate: true,
    storedValues: [],
    params: makeObject(),
  }),
  segments: {
    version: 1,
    create(index) {
      const numbers: Value[] = [];
      return {
        ...nearSegment(index, () => immediately(numbers)),
        put(slot, record) {
          assert(slot === numbers.length, 'slots rise by one');
          numbers.push(record.read(index.paths[0]!));
        },
        measureOf: (_, record) => sumOf([record.read(index.paths[0]!)]),
        bytes: 0,
      };
    },
    open: (index, blocks) =>
      nearSegment(index, function* () {
        const [numbers] = yield* blocks.cached(0, [0], ({ buffer }) => new Float64Array(buffer));
        return Array.from(numbers!, (each) => (Number.isNaN(each) ? null : each));
      }),
    *write(_, sources, out) {
      const numbers = new Float64Array(out.count);
      for (const { index, newSlots } of sources)
        for (const [slot, value] of (yield* (index as NearSegment).numbers()).entries())
          if (newSlots[slot]! >= 0)
            numbers[newSlots[slot]!] = typeof value === 'number' ? value : NaN;
      yield;
      yield* out.put(0, 0, new Uint8Array(numbers.buffer));
    },
  },
  check:
    ({ paths }) =>
    (document) => {
      if (valueAt(document, paths[0]!.steps) === 'bad') throw new Error('refused');
    },
};

interface NearSegment extends SegmentIndex {
  numbers(): Reads<readonly Value[]>;
}

function nearSegment({ paths }: IndexInfo, numbers: NearSegment['numbers']): NearSegment {
  const score = (value: Value, query: Value): number | undefined =>
    typeof value === 'number' ? -Math.abs(value - Number(query)) : undefined;
  return {
    numbers,
    search: ({ query }, visible) => {
      // Searches for odd numbers use approximate scores, rounded up to tens.
      const unit = Number(query) % 2 === 1 ? 10 : 1;
      return {
        isApproximate: unit > 1,
        *hits() {
          const found = (yield* numbers()).flatMap((value, slot) => {
            const its = visible.has(slot) ? score(value, query) : undefined;
            return its === undefined ? [] : [{ slot, score: Math.ceil(its / unit) * unit + 0 }];
          });
          found.sort((a, b) => b.score - a.score || visible.compare(a.slot, b.slot));
          for (let at = 0; at < found.length; at += 3) yield found.slice(at, at + 3);
        },
        score: (record) => score(record.read(paths[0]!), query),
      };
    },
    *measure(_, visible) {
      yield;
      return sumOf((yield* numbers()).filter((_, slot) => visible.has(slot)));
    },
  };
}

interface Hit {
  readonly uuid: string;
  readonly score: number;
}

/** How many numbers there are, and their sum. */
function sumOf(values: readonly Value[]): readonly number[] {
  const numbers = values.filter((value) => typeof value === 'number');
  return [numbers.length, numbers.reduce((sum, each) => sum + each, 0)];
}

/** Asserts that index searches in a transaction match a full scan. */
export async function mustAgree(
  t: Transaction,
  collection: CollectionInfo,
  query: number,
): Promise<void> {
  const index = t.catalog.byId(collection.id)!.indexes[0]!;
  const hits: Hit[] = [];
  for await (const batch of t.reader(collection).search(index, { query, wanted: query % 5 }))
    for (const { record, score } of batch) hits.push({ uuid: record.uuid, score });
  const records = await allOf(t.reader(collection).scan());
  const numbers = records.map((record) => record.read({ steps: ['n'] }));
  const scanned = records.map(({ uuid }, i) => {
    return { uuid, score: -Math.abs(Number(numbers[i]) - query) };
  });
  const told = (all: readonly Hit[]): string =>
    all
      .map(({ uuid, score }) => `${uuid} ${score}`)
      .sort()
      .join('\n');
  expect(told(hits)).toBe(told(scanned));
  const measuring = t.reader(collection).measure(index, query);
  let step = await measuring.next();
  while (step.done !== true) step = await measuring.next();
  expect(step.value).toEqual(sumOf(numbers));
  expect(hits.every(({ score }, i) => i === 0 || score <= hits[i - 1]!.score)).toBe(true);
}
