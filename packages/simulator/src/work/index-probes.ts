import { objectFrom, type Prng, type Value, runToCompletion, unmetered } from '@themisdb/base';
import { bm25, centroidDistance, cosine, countsOf, scoreTexts, shapeOf } from '@themisdb/models';
import { edgeUuid, type StoredRecord } from '@themisdb/storage';
import { bestFirst, hitsOf, valueIn, type Hit, type IndexProbe } from './indexed.ts';

const words = ['ant', 'bee', 'cat', 'dog', 'eel', 'fox'];

export const texts: IndexProbe = {
  collection: 'texts',
  index: { type: 'text' },
  drawValue: (prng) => Array.from({ length: prng.between(1, 8) }, () => prng.pick(words)).join(' '),
  drawQuery(prng) {
    const both = `${prng.pick(words)} ${prng.pick(words)}`;
    return objectFrom(
      prng.pick<Record<string, Value>>([
        { FULLTEXT: both, MIN: 'any' },
        { FULLTEXT: both, MIN: 'all' },
        { PHRASE: [both] },
      ]),
    );
  },
  scan(records, pattern, { params }) {
    const analyzer = params['analyzer']!;
    const counts: number[] = [];
    for (const record of records) {
      const own = runToCompletion(countsOf(valueIn(record), pattern, analyzer, unmetered));
      for (const [i, count] of own.entries()) counts[i] = (counts[i] ?? 0) + count;
    }
    return records.flatMap((record) => {
      const searched = { text: valueIn(record), pattern, analyzer, boost: 1, counts };
      const { isMatch, score } = runToCompletion(scoreTexts([searched], bm25(), unmetered));
      return isMatch ? [{ record, score }] : [];
    });
  },
  async search(searched, pattern) {
    const condition = objectFrom({ path: ['value'], pattern });
    const measuring = searched.t.reader(searched.collection).measure(searched.index, condition);
    let next = await measuring.next();
    while (next.done !== true) next = await measuring.next();
    const term = objectFrom({ ...condition, boost: 1, counts: next.value });
    const score = objectFrom({ by: ['bm25', 1.2, 0.75], terms: [term] });
    return hitsOf(searched, objectFrom({ condition, score }));
  },
};

function numbers(count: number): (prng: Prng) => Value {
  return (prng) => Array.from({ length: count }, () => prng.float() - 0.5);
}

/** Half of the searches have a filter, which the index tests in memory. */
const levelMin = (target: Value): number | undefined =>
  (target as number[])[0]! > 0 ? -0.3 : undefined;
const passes = (record: StoredRecord, target: Value): boolean =>
  (record.read({ steps: ['level'] }) as number) > (levelMin(target) ?? -1);

export const vectors: IndexProbe = {
  collection: 'vectors',
  index: { type: 'vector', params: objectFrom({ dimension: 4, metric: 'cosine' }) },
  drawValue: numbers(4),
  documentOf: (value) => ({ value, level: (value as number[])[1]! }),
  drawQuery: numbers(4),
  scan: (records, target) =>
    records
      .filter((record) => passes(record, target))
      .map((record) => ({
        record,
        score: cosine(valueIn(record) as number[], target as number[]),
      })),
  async search(searched, target) {
    const least = levelMin(target);
    const hits = await hitsOf(
      searched,
      target,
      least === undefined ? [] : [[['level'], '>', least, false]],
    );
    return hits.filter(({ record }) => passes(record, target));
  },
};

const metres = 50_000;

function near(records: readonly StoredRecord[], centre: Value): Hit[] {
  return records
    .map((record) => ({
      record,
      score: -centroidDistance(shapeOf(valueIn(record)), shapeOf(centre)),
    }))
    .filter(({ score }) => -score <= metres);
}

export const places: IndexProbe = {
  collection: 'places',
  index: { type: 'geo' },
  drawValue: numbers(2),
  drawQuery: numbers(2),
  scan: near,
  async search(searched, nearest) {
    const hits = await hitsOf(searched, objectFrom({ nearest, metres }));
    return hits.filter(({ score }) => -score <= metres);
  },
};

const drawVertex = (prng: Prng): string => `edges/${prng.below(4)}`;
const numberOf = (vertex: string): number => Number(vertex.at(-1));

/** Adjacency lists. The weight and the score of an edge are the number of the vertex that it leads to. */
export const edges: IndexProbe = {
  collection: 'edges',
  index: { type: 'persistent' },
  drawValue: (prng) => [drawVertex(prng), drawVertex(prng)],
  documentOf: (value) => ({
    value,
    _from: (value as string[])[0]!,
    _to: (value as string[])[1]!,
    weight: numberOf((value as string[])[1]!),
  }),
  drawQuery: drawVertex,
  scan: (records, vertex) =>
    records.flatMap((record) => {
      const [from, to] = valueIn(record) as string[];
      return from === vertex ? [{ record, score: numberOf(to!) }] : [];
    }),
  async search({ t, collection }, vertex) {
    const [list] = await t.reader(collection).edges({
      end: '_from',
      vertices: [vertex as string],
      weight: 'weight',
    });
    if (list === undefined) return undefined;
    const records = await t
      .reader(collection)
      .getMany(list.targets.map((_, i) => edgeUuid(list, i)));
    return bestFirst(
      list.targets.map((to, i) => ({
        record: records[i]!,
        score: list.weights![i] === numberOf(to) ? numberOf(to) : NaN,
      })),
    );
  },
};
