import type { Uuid } from '@themisdb/protocol';
import type { StoredRecord } from '@themisdb/storage';
import type { Evaluate } from '@themisdb/expression';
import type { Test } from '../filter.ts';
import { mapRows } from '../map-rows.ts';
import type { Row, Execution } from '../operator.ts';
import type { Reader, Source } from './scan.ts';
import type { ScoredRecord } from './search-scan.ts';

export interface UnionPart {
  readonly source: Source<ScoredRecord>;
  /** Reads the attributes for `recheck` and `score`. */
  readonly reader: Reader<StoredRecord>;
  readonly recheck: Test | undefined;
  /** Computes the score, if the query needs one that the source lacks. */
  readonly score: Evaluate | undefined;
}

const uuidBytes = 100;

/** Produces the records of several sources, one source after another, and each record once. */
export function unionScan(parts: readonly UnionPart[]): Source<ScoredRecord> {
  return {
    async *open(outer, run, _limit, ringRanges) {
      const seen = new Set<Uuid>();
      const held = run.memory.open();
      try {
        for (const part of parts)
          for await (const found of part.source.open(outer, run, undefined, ringRanges)) {
            const unseen = found.filter(({ record }) => !seen.has(record.uuid));
            const added = await checked(unseen, part, outer, run);
            if (part !== parts.at(-1)) {
              held.charge(uuidBytes * added.length);
              for (const { record } of added) seen.add(record.uuid);
            }
            yield added;
          }
      } finally {
        held.release();
      }
    },
  };
}

async function checked(
  found: readonly ScoredRecord[],
  { reader, recheck, score }: UnionPart,
  outer: Row,
  run: Execution,
): Promise<readonly ScoredRecord[]> {
  if ((recheck ?? score) === undefined) return found;
  const row = outer.slice();
  const results = await mapRows(found, run, (each, context) => {
    reader.early(each.record, row);
    if (recheck?.(row, context) === false) return undefined;
    return score === undefined ? each : { record: each.record, score: score(row, context) };
  });
  const kept = results.filter((each) => each !== undefined);
  run.counters.filtered += found.length - kept.length;
  return kept;
}

/** Adapts a source that has no scores. */
export function unscored<Item>(
  source: Source<Item>,
  recordOf: (item: Item) => StoredRecord,
): Source<ScoredRecord> {
  return {
    async *open(...given) {
      for await (const items of source.open(...given))
        yield items.map((item) => ({ record: recordOf(item), score: 0 }));
    },
  };
}
