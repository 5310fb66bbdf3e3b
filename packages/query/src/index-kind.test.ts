import { makeObject, type Value, immediately, type Reads } from '@themisdb/base';
import {
  indexKinds,
  type IndexScope,
  type PlanExpression,
  type PlannedIndexKind,
} from '@themisdb/models';
import type { SegmentIndex } from '@themisdb/storage';
import type { IndexInfo } from '@themisdb/catalog';
import { expect, test } from 'vitest';
import { TestDatabase } from './testing/test-database.ts';

// Defines a complete index kind, to show that a new kind needs no changes to the query engine.

const define: PlannedIndexKind['define'] = ({ fields }) => {
  const plain = { unique: false, sparse: false, deduplicate: true };
  return { fields, ...plain, storedValues: [], params: makeObject() };
};
const lengthOf = (value: Value): number => (value as string).length;
const isLength = (node: PlanExpression, scope: IndexScope): boolean =>
  node.type === 'FunctionCall' && node.name === 'LENGTH' && scope.areFields(node.arguments);

interface LengthSegment extends SegmentIndex {
  /** The length of the word in each slot. */
  lengths(): Reads<ArrayLike<number>>;
}

function segmentOf({ paths: [path] }: IndexInfo, lengths: LengthSegment['lengths']): LengthSegment {
  return {
    lengths,
    search: (_, visible) => ({
      *hits() {
        yield Array.from(yield* lengths(), (score, slot) => ({ slot, score }))
          .filter(({ slot }) => visible.has(slot))
          .sort((a, b) => b.score - a.score || visible.compare(a.slot, b.slot));
      },
      score: (record) => lengthOf(record.read(path!)),
    }),
  };
}

/** A search index for `SORT LENGTH(d.word) DESC LIMIT n`. */
const longest: PlannedIndexKind = {
  type: 'longest',
  define,
  segments: {
    version: 1,
    create(index) {
      const lengths: number[] = [];
      return {
        ...segmentOf(index, () => immediately(lengths)),
        put: (_, record) => void lengths.push(lengthOf(record.read(index.paths[0]!))),
        bytes: 0,
      };
    },
    open: (index, blocks) =>
      segmentOf(index, function* () {
        return (yield* blocks.read(0, [0]))[0]!;
      }),
    *write(_, sources, out) {
      const lengths = new Uint8Array(out.count);
      for (const { index, newSlots } of sources) {
        const old = yield* (index as LengthSegment).lengths();
        for (const [slot, to] of newSlots.entries()) if (to >= 0) lengths[to] = old[slot]!;
      }
      yield* out.put(0, 0, lengths);
    },
  },
  planner: {
    forSort: ({ expression, descending, isNullLargest }, scope) =>
      !isNullLargest && descending && isLength(expression, scope)
        ? { inputs: {}, share: 1, text: 'longest first' }
        : undefined,
  },
};

test.each([1, 3])(
  'a kind that is only registered is planned, explained and read, on %i shards',
  async (shards) => {
    const body = async (database: TestDatabase): Promise<void> => {
      const words = ['a', 'to', 'of', 'the', 'four', 'seven'].map((word) => ({ word }));
      await database.load('words', words, [{ type: 'longest', name: 'longest', fields: ['word'] }]);

      const top = 'FOR d IN words SORT LENGTH(d.word) DESC LIMIT 2 RETURN d.word';
      expect(database.plan(top)).toContain('index longest longest first');
      expect(database.plan(top)).not.toContain('SORT');
      for (const [rules, scannedFull] of [
        [[], 0],
        [['-use-longest-index-for-sort'], 6],
      ] as const) {
        const run = await database.start(top, {}, { optimizer: { rules } });
        expect(await run.all()).toEqual(['seven', 'four']);
        expect(run.stats).toMatchObject({ scannedFull });
      }
    };
    await TestDatabase.with(body, {}, shards, [...indexKinds, longest]);
  },
);
