import { objectFrom, type Value, type Steps } from '@themisdb/base';
import { countsOf } from '@themisdb/models';
import { stringifyJson } from '@themisdb/protocol';
import type { AttributePath, CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { StoredRecord } from '@themisdb/storage';
import type { Evaluate } from '@themisdb/expression';
import type { Batches, Operator, Execution } from '../operator.ts';
import { measureIndex } from './search-scan.ts';

export interface WordCountDeps {
  readonly nodeId: number;
  readonly register: number;
  readonly collection: CollectionInfo;
  readonly words: readonly CountedText[];
  /** True if no pattern depends on the row. */
  readonly isSame: boolean;
}

export interface CountedText {
  readonly steps: readonly string[];
  readonly analyzer: Value;
  readonly pattern: Evaluate;
  /** The index that provides the statistics. Without one, all texts are scanned. */
  readonly index?: IndexInfo | undefined;
}

/** Computes the collection-wide term statistics that relevance scores need (see `CountedWords`). */
export function makeWordCount(deps: WordCountDeps): Operator {
  return { nodeId: deps.nodeId, open: (input, run) => countRows(input, deps, run) };
}

async function* countRows(input: Batches, deps: WordCountDeps, run: Execution): Batches {
  const { register, words, isSame, nodeId } = deps;
  const known = run.shared(nodeId, () => new Map<string, Promise<Value>>());
  for await (const batch of input) {
    let counts: Value | undefined;
    for (const row of batch) {
      if (counts === undefined || !isSame) {
        const patterns = await run.evaluate((context) =>
          words.map(({ pattern }) => pattern(row, context)),
        );
        const key = stringifyJson(patterns);
        let counting = known.get(key);
        if (counting === undefined) known.set(key, (counting = countWords(patterns, deps, run)));
        counts = await counting;
      }
      row[register] = counts;
    }
    yield batch;
  }
}

async function countWords(
  patterns: readonly Value[],
  { collection, words }: WordCountDeps,
  run: Execution,
): Promise<Value> {
  const texts = words.map(({ steps, analyzer, index }, i): CountedPattern => {
    return { path: { steps }, analyzer, index, pattern: patterns[i]!, totals: [] };
  });
  for (const text of texts) if (text.index !== undefined) await measure(text, collection, run);
  const unknown = texts.filter(({ index }) => index === undefined);
  if (unknown.length > 0) await readAll(unknown, collection, run);
  return texts.map(({ totals }) => totals);
}

interface CountedPattern {
  readonly path: AttributePath;
  readonly analyzer: Value;
  readonly index: IndexInfo | undefined;
  readonly pattern: Value;
  totals: number[];
}

async function measure(
  text: CountedPattern,
  collection: CollectionInfo,
  run: Execution,
): Promise<void> {
  const query = objectFrom({ path: text.path.steps, pattern: text.pattern });
  text.totals = [...(await measureIndex({ collection, index: text.index! }, query, run))];
}

async function readAll(
  texts: readonly CountedPattern[],
  collection: CollectionInfo,
  run: Execution,
): Promise<void> {
  const addAll = function* (records: readonly StoredRecord[]): Steps<void> {
    for (const record of records) {
      for (const { path, pattern, analyzer, totals } of texts) {
        const counts = yield* countsOf(record.read(path), pattern, analyzer, run.pausable);
        for (const [i, count] of counts.entries()) totals[i] = (totals[i] ?? 0) + count;
      }
    }
  };
  for await (const records of run.transaction.reader(collection).scan()) {
    run.counters.scannedFull += records.length;
    await run.finish(addAll(records));
    if (run.checkpoint()) await run.pause();
  }
}
