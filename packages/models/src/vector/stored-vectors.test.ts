import { objectFrom, Prng, type Value } from '@themisdb/base';
import { parseAttributePath, type IndexInfo } from '@themisdb/catalog';
import type { SegmentIndex, SlotHit, SlotSet, StoredRecord } from '@themisdb/storage';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import { hitsIn, writeSegment } from '../testing/segments.ts';
import { section } from './list-directory.ts';
import { cosine } from './measures.ts';
import { metrics } from './metric.ts';
import { vectorIndex } from './vector-index.ts';

const kind = vectorIndex.segments!;

function infoOf(metric: string, dimension: number): IndexInfo {
  const params = objectFrom({ dimension, metric });
  return { fields: ['v'], paths: [parseAttributePath('v')], params } as unknown as IndexInfo;
}

function recordOf(vector: Value): StoredRecord {
  return { read: () => vector } as unknown as StoredRecord;
}

/** The blocks that the merged segments have read. */
const reads: { section: number; bytes: number }[] = [];

/** Seals each part, and then merges them all. */
function merged(info: IndexInfo, parts: readonly (readonly Value[])[]): SegmentIndex {
  let slots = 0;
  const sources = parts.map((vectors) => {
    const memory = kind.create(info);
    vectors.forEach((vector, slot) => memory.put(slot, recordOf(vector)));
    const index = writeSegment(kind, info, [
      { index: memory, newSlots: Int32Array.from(vectors.keys()) },
    ]);
    return { index, newSlots: Int32Array.from(vectors, () => slots++) };
  });
  return writeSegment(kind, info, sources, (of, bytes) => reads.push({ section: of, bytes }));
}

function slotsWhere(end: number, has: (slot: number) => boolean): SlotSet {
  return { end, has, isWhole: false, at: undefined, compare: (a, b) => a - b };
}

/** The longer vectors have sketches. */
const layouts = [20, 150].flatMap((dimension) =>
  sampleByEffort(metrics, 1).map(({ name }) => ({ name, dimension })),
);

describe.each(layouts)(
  'a merged segment by $name, of $dimension components',
  ({ name, dimension }) => {
    const prng = new Prng(3);
    const normal = (): number => 2 * (prng.float() + prng.float() + prng.float() - 1.5);
    const centres = Array.from({ length: 30 }, () => Array.from({ length: dimension }, normal));
    const near = (shift: number): number[] =>
      prng.pick(centres).map((each) => shift + each + normal() / 2);
    // The parts have different origins, and some entities have no vector.
    const parts = [0, 1, 0].map((shift) =>
      Array.from({ length: 1200 }, () => (prng.chance(0.05) ? null : near(shift))),
    );
    const vectors = parts.flat();
    const index = merged(infoOf(name, dimension), parts);
    const all = slotsWhere(vectors.length, (slot) => slot % 3 !== 0);

    /** Returns the first hits, all hits, and the exact scores, best first. */
    function search(visible: SlotSet): { first: SlotHit[]; hits: SlotHit[]; exact: SlotHit[] } {
      const searching = index.search({ query: near(0), wanted: 10 }, visible);
      const exact = vectors.flatMap((vector, slot) =>
        vector !== null && visible.has(slot)
          ? { slot, score: searching.score(recordOf(vector)) as number }
          : [],
      );
      const batches = [...hitsIn(searching)];
      return {
        first: batches.flat().slice(0, 16),
        hits: batches.flat(),
        exact: exact.sort((a, b) => b.score - a.score),
      };
    }

    test.each([100, 25, 3])('has the recall if a filter keeps %i percent', (percent) => {
      const has = (slot: number): boolean => slot % 100 < percent;
      const few = Int32Array.from([...vectors.keys()].filter(has));
      let found = 0;
      for (let i = 0; i < 20; i++) {
        const { first, exact } = search(
          percent === 100 ? all : { ...slotsWhere(all.end, has), few },
        );
        found += exact
          .slice(0, 10)
          .filter(({ slot }) => first.some((hit) => hit.slot === slot)).length;
      }
      expect(found / 200).toBeGreaterThanOrEqual(0.95);
    });

    test('a filter with a cache key gives the same hits as one without', () => {
      const request = { query: near(0), wanted: 10 };
      const hitsOf = (visible: SlotSet): SlotHit[] =>
        [...hitsIn(index.search(request, visible))].flat();
      for (const at of [1, 2, 1]) {
        const has = (slot: number): boolean => slot % 50 === at;
        const plain = {
          ...slotsWhere(all.end, has),
          few: Int32Array.from([...vectors.keys()].filter(has)),
        };
        expect(hitsOf({ ...plain, at })).toEqual(hitsOf(plain));
      }
    });

    test('returns every visible vector once, with an upper bound of its score', () => {
      const { hits, exact } = search(all);
      const bounds = new Map(hits.map(({ slot, score }) => [slot, score]));
      expect(hits).toHaveLength(exact.length);
      expect(exact.filter(({ slot, score }) => !(bounds.get(slot)! >= score))).toEqual([]);
    });
  },
);

describe.each([20, 128])('a segment with %i components', (dimension) => {
  const filled = (value: number): number[] => Array<number>(dimension).fill(value);
  const batchesOf = (vectors: readonly Value[]): SlotHit[][] => {
    const index = merged(infoOf('l2', dimension), [vectors]);
    const all = slotsWhere(vectors.length, () => true);
    return [...hitsIn(index.search({ query: filled(2), wanted: 2000 }, all))];
  };

  test('can have no vectors', () => {
    expect(batchesOf([null, null]).flat()).toEqual([]);
  });

  test('gives more equal vectors than a list holds in batches of a limited size', () => {
    const batches = batchesOf(Array<Value>(2500).fill(filled(1)));
    expect(new Set(batches.flat().map(({ slot }) => slot)).size).toBe(2500);
    expect(Math.max(...batches.map(({ length }) => length))).toBeLessThanOrEqual(1024);
  });

  test('gives each vector once if full lists are continued, with guests among their rows', () => {
    const vectors = Array.from({ length: 3000 }, (_, i) => filled(i % 3 === 0 ? 1 : 5));
    const slots = batchesOf(vectors).flatMap((batch) => batch.map(({ slot }) => slot));
    expect(slots.slice(0, 1000).filter((slot) => slot % 3 !== 0)).toEqual([]);
    expect(slots.sort((a, b) => a - b)).toEqual([...vectors.keys()]);
  });
});

describe('a large segment', () => {
  const dimension = 128;
  const prng = new Prng(7);
  // Like the embedding of a text, each vector is the sum of a few words, so it belongs to several clusters at once.
  const words = Array.from({ length: 3000 }, () =>
    Array.from({ length: dimension }, () => prng.float() - 0.5),
  );
  const word = (): readonly number[] => words[Math.floor(words.length ** prng.float())]!;
  const text = (): number[] =>
    [word(), word(), word()].reduce<number[]>(
      (sum, each) => sum.map((number, i) => number + each[i]!),
      Array<number>(dimension).fill(0),
    );

  test(
    'has grouped centroids, and reaches the recall with a small part of its sketches',
    longTest,
    () => {
      const vectors = Array.from({ length: 40_000 }, text);
      const index = merged(infoOf('cosine', dimension), [vectors]);
      const all = slotsWhere(vectors.length, () => true);
      const queries = 30;
      let found = 0;
      reads.length = 0;
      for (let i = 0; i < queries; i++) {
        const query = text();
        const first = hitsIn(index.search({ query, wanted: 10 }, all))
          .next()
          .value!.slice(0, 12);
        const scores = Float64Array.from(vectors, (vector) => cosine(vector, query));
        const tenth = scores.toSorted().at(-10)!;
        found += Math.min(10, first.filter(({ slot }) => scores[slot]! >= tenth).length);
      }
      const lists = reads.filter((read) => read.section === section.sketches);
      const sketches = lists.reduce((sum, { bytes }) => sum + bytes, 0) / (dimension / 8 + 12);
      expect(found / queries / 10).toBeGreaterThanOrEqual(0.95);
      // Without guests, it would need over three quarters as many sketches as there are vectors.
      expect(sketches / queries).toBeLessThan(vectors.length / 2);
    },
  );
});

describe('a search by sketches', () => {
  const dimension = 256;
  const prng = new Prng(5);
  // As in embeddings, some components vary much more than others.
  const random = (): number[] =>
    Array.from({ length: dimension }, (_, i) => (prng.float() - 0.5) / Math.sqrt(4 + i));

  /** Returns the recall of the first twelve hits, and the mean number of codes that they took. */
  function measure(metric: string, count: number, size: number): { recall: number; codes: number } {
    const scaled = (): number[] => random().map((each) => each * size);
    const vectors = Array.from({ length: count }, scaled);
    const index = merged(infoOf(metric, dimension), [vectors]);
    const all = slotsWhere(count, () => true);
    let found = 0;
    let codes = 0;
    for (let i = 0; i < 10; i++) {
      const search = index.search({ query: scaled(), wanted: 10 }, all);
      reads.length = 0;
      const first = hitsIn(search).next().value!.slice(0, 12);
      const pages = reads.filter((read) => read.section === section.pages);
      expect(Math.max(...pages.map(({ bytes }) => bytes))).toBeLessThan(1200);
      codes += pages.length / 10;
      const scores = vectors.map((vector) => search.score(recordOf(vector)) as number);
      const tenth = scores.toSorted((a, b) => b - a)[9]!;
      found += first.filter(({ slot }) => scores[slot]! >= tenth).length;
    }
    return { recall: found / 100, codes };
  }

  test('reads at most 200 codes for ten vectors, each in a small page', () => {
    const { recall, codes } = measure('cosine', 3000, 1);
    expect(recall).toBeGreaterThanOrEqual(0.95);
    expect(codes).toBeLessThanOrEqual(200);
  });

  test('postpones the vectors below the score that other segments have reached', () => {
    const count = 1000;
    const index = merged(infoOf('l2', dimension), [Array.from({ length: count }, random)]);
    const search = index.search(
      { query: random(), wanted: 10 },
      slotsWhere(count, () => true),
    );
    const firstBatch = (scoreMin?: number): { hits: SlotHit[]; pages: number } => {
      reads.length = 0;
      const hits = hitsIn(search, scoreMin).next().value!;
      return { hits, pages: reads.filter((read) => read.section === section.pages).length };
    };
    const alone = firstBatch();
    const scoreMin = alone.hits[1]!.score;
    const competing = firstBatch(scoreMin);
    expect(competing.hits).toEqual(alone.hits.slice(0, 2));
    expect(competing.pages).toBeLessThan((2 / 3) * alone.pages);
    const slots = [...hitsIn(search, scoreMin)].flat().map(({ slot }) => slot);
    expect(slots.sort((a, b) => a - b)).toEqual([...Array(count).keys()]);
  });

  test.each([
    ['l2', 1e30],
    ['innerProduct', 1e-30],
  ])(
    'by %s keeps its recall if components of %d exceed the range of its floats',
    (metric, size) => {
      expect(measure(metric, 300, size).recall).toBeGreaterThanOrEqual(0.95);
    },
  );
});
