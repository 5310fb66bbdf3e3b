import type { IndexPlanner, IndexSource } from '@themisdb/models';
import type { KeyQuery } from '@themisdb/sql';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { StoredRecord, ScanRequest } from '@themisdb/storage';
import { type Evaluate, settle } from '@themisdb/expression';
import { searchGin } from './gin-scan.ts';
import type { Row, Execution } from '../operator.ts';
import { fullScan, type Source } from './scan.ts';
import { unfilteredReader } from './watch-filter.ts';
import { searchHits } from './search-scan.ts';

export interface KindScanDeps {
  readonly collection: CollectionInfo;
  readonly index: IndexInfo;
  /** Undefined for a GIN index, whose only input is a `KeyQuery`. */
  readonly planner: IndexPlanner | undefined;
  readonly inputs: readonly (readonly [name: string, value: Evaluate])[];
}

/** Scans an index whose kind supplies its own access method (see `IndexPlanner`). */
export function kindScan(deps: KindScanDeps): Source<StoredRecord> {
  return {
    async *open(outer, run, limit, ringRanges) {
      const inputs = await run.evaluate((context) =>
        deps.inputs.map(([name, value]) => [name, value(outer, context)] as const),
      );
      const source = sourceOf(deps, outer, run, { limit, ringRanges });
      yield* (
        deps.planner?.read(Object.fromEntries(inputs), source) ??
        searchGin(inputs[0]![1] as KeyQuery, source, run)
      );
    },
  };
}

function sourceOf(
  deps: KindScanDeps,
  outer: Row,
  run: Execution,
  { limit, ringRanges }: ScanRequest,
): IndexSource {
  const { collection, index } = deps;
  const { transaction, counters } = run;
  return {
    index,
    limit,
    async *entries(range, request) {
      for await (const entries of transaction.reader(collection).scanIndex(index, range, {
        ...request,
        ringRanges,
        onReadAhead: (change) => void (counters.scannedIndex += change),
      })) {
        counters.scannedIndex += entries.length;
        yield entries;
        if (run.checkpoint()) await run.pause();
      }
      if (run.checkpoint()) await run.pause();
    },
    async recordsOf(entries) {
      if (run.checkpoint()) await run.pause();
      counters.documentLookups += entries.length;
      const uuids = entries.map(({ uuid }) => uuid);
      const records = await transaction.reader(collection).getMany(uuids);
      return records.filter((record) => record !== undefined);
    },
    compute: async (steps) => run.evaluate((context) => settle(steps(context), context)),
    async *search(request) {
      for await (const hits of searchHits(deps, { ...request, ringRanges }, run))
        yield hits.map(({ record }) => record);
    },
    all: () => fullScan(unfilteredReader(collection)).open(outer, run, undefined, ringRanges),
  };
}
