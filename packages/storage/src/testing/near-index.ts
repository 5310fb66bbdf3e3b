import { assert, makeObject, type Value } from '@themisdb/base';
import { expect } from 'vitest';
import { valueAt } from '../format/codec/path-reader.ts';
import type { CollectionInfo } from '../contract/catalog.ts';
import type { IndexKind } from '../contract/index-kind.ts';
import type { InMemoryIndex } from '../contract/in-memory-index.ts';
import type { Transaction } from '../contract/transaction.ts';
import { allOf } from './test-store.ts';

/**
 * A complete example of an in-memory index, which ranks entities by the distance of a number from the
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
  open: ({ paths }): InMemoryIndex => {
    const numbers: Value[] = [];
    const score = (value: Value, query: Value): number | undefined =>
      typeof value === 'number' ? -Math.abs(value - Number(query)) : undefined;
    return {
      put(slot, record) {
        assert(slot === numbers.length, 'slots rise by one');
        numbers.push(record.read(paths[0]!));
      },
      search: ({ query }, visible) => {
        // Searches for odd numbers use approximate scores, rounded up to tens.
        const unit = Number(query) % 2 === 1 ? 10 : 1;
        return {
          isApproximate: unit > 1,
          *hits() {
            const found = numbers.flatMap((value, slot) => {
              const its = visible.has(slot) ? score(value, query) : undefined;
              return its === undefined ? [] : [{ slot, score: Math.ceil(its / unit) * unit + 0 }];
            });
            found.sort((a, b) => b.score - a.score);
            for (let at = 0; at < found.length; at += 3) yield found.slice(at, at + 3);
          },
          score: (record) => score(record.read(paths[0]!), query),
        };
      },
      *measure(_, visible) {
        yield;
        return sumOf(numbers.filter((_, slot) => visible.has(slot)));
      },
      measureOf: (_, record) => sumOf([record.read(paths[0]!)]),
      bytes: 0,
    };
  },
  check:
    ({ paths }) =>
    (document) => {
      if (valueAt(document, paths[0]!.steps) === 'bad') throw new Error('refused');
    },
};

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
  for await (const batch of t.search(collection, index, { query }))
    for (const { record, score } of batch) hits.push({ uuid: record.uuid, score });
  const records = await allOf(t.scan(collection));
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
  const measuring = t.measure(collection, index, query);
  let step = await measuring.next();
  while (step.done !== true) step = await measuring.next();
  expect(step.value).toEqual(sumOf(numbers));
  expect(hits.every(({ score }, i) => i === 0 || score <= hits[i - 1]!.score)).toBe(true);
}
