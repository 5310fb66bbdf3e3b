// Searches a GIN index. The rows of a conjunction are among those of its rarest key, which is not known in advance. All
// keys are therefore read in turn until one has ended, and the others only while that is cheaper than the rechecks.
import { fetchPart } from './fetch-records.ts';
import { assert, thresholds } from '@themisdb/base';
import type { CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { Uuid } from '@themisdb/protocol';
import type { KeyQuery } from '@themisdb/sql';
import type { IndexRange, ScanRequest, StoredRecord, TableReader } from '@themisdb/storage';
import { textAfter, type Evaluate } from '@themisdb/expression';
import type { QueryAccount } from '../memory.ts';
import type { Execution } from '../operator.ts';
import { fullScan, type Source } from './scan.ts';
import { unfilteredReader } from './watch-filter.ts';

type Found = AsyncGenerator<readonly Uuid[], void>;

interface Reading {
  readonly reader: TableReader;
  readonly index: IndexInfo;
  readonly ringRanges: ScanRequest['ringRanges'];
  readonly run: Execution;
  readonly held: QueryAccount;
}

/** A recheck takes as long as reading this many entries. */
const entriesPerRecheck = 4;
const uuidBytes = 100;

/** Flattens conjunctions, and removes their repeated and trivial parts. */
function simplified(query: KeyQuery): KeyQuery {
  if (typeof query !== 'object' || query.length === 1) return query;
  const given = query[1].map(simplified).filter((part) => part !== true);
  const needed = query[0] - (query[1].length - given.length);
  if (needed !== given.length) return needed <= 0 || [needed, given];
  const parts = [
    ...new Set(
      given.flatMap((part) =>
        typeof part === 'object' && part.length === 2 && part[0] === part[1].length
          ? part[1]
          : [part],
      ),
    ),
  ];
  return parts.length > 1 ? [parts.length, parts] : (parts[0] ?? true);
}

async function* entriesIn(range: IndexRange, { reader, index, ringRanges, run }: Reading): Found {
  const { counters } = run;
  const onReadAhead = (change: number): void => void (counters.scannedIndex += change);
  const request = { batchRows: 64, ringRanges, onReadAhead };
  for await (const entries of reader.scanIndex(index, range, request)) {
    counters.scannedIndex += entries.length;
    yield entries.map(({ uuid }) => uuid);
    if (run.checkpoint()) await run.pause();
  }
  if (run.checkpoint()) await run.pause();
}

async function* union(
  parts: Iterable<Found | Iterable<readonly Uuid[]>>,
  { held }: Reading,
): Found {
  const seen = new Set<Uuid>();
  for (const part of parts)
    for await (const batch of part) {
      const added = batch.filter((uuid) => !seen.has(uuid) && seen.add(uuid));
      held.charge(uuidBytes * added.length);
      yield added;
    }
}

async function* atLeast(needed: number, streams: readonly Found[], reading: Reading): Found {
  const parts = streams.map((rest) => ({ rest, rows: [] as Uuid[], isComplete: false }));
  const readUpTo = async (count: number): Promise<void> => {
    for (const part of parts)
      while (!part.isComplete && part.rows.length < count) {
        const next = await part.rest.next();
        const value = next.done === true ? [] : next.value;
        reading.held.charge(uuidBytes * value.length);
        part.rows.push(...value);
        part.isComplete = next.done === true;
        if (part.isComplete && part.rows.length === 0 && needed === parts.length) return;
      }
  };
  // A match is in at least one of any `spare + 1` parts.
  const spare = parts.length - needed;
  const complete = (): typeof parts => parts.filter(({ isComplete }) => isComplete);
  try {
    for (
      let count = 16;
      complete().length <= spare && count <= thresholds.intersectedRowsMax;
      count *= 2
    )
      await readUpTo(count);
    if (complete().length <= spare) {
      const some = parts.toSorted((a, b) => a.rows.length - b.rows.length).slice(0, spare + 1);
      return yield* union(
        some.flatMap(({ rows, rest }) => [inBatches(rows), rest]),
        reading,
      );
    }
    await readUpTo(
      Math.min(
        thresholds.intersectedRowsMax,
        ...complete().map(({ rows }) => entriesPerRecheck * rows.length),
      ),
    );
    const counts = new Map<Uuid, number>();
    for (const { rows } of complete()) {
      for (const uuid of rows) counts.set(uuid, (counts.get(uuid) ?? 0) + 1);
      yield [];
    }
    const least = complete().length - spare;
    yield* inBatches([...counts.keys()].filter((uuid) => counts.get(uuid)! >= least));
  } finally {
    await Promise.all(streams.map((stream) => stream.return()));
  }
}

function* inBatches(rows: readonly Uuid[]): Generator<readonly Uuid[], void> {
  for (let i = 0; i < rows.length; i += 256) yield rows.slice(i, i + 256);
}

/** Yields each row once. */
function rowsOf(query: KeyQuery, reading: Reading): Found {
  assert(query !== true, 'a simplified query has no trivial parts');
  if (typeof query === 'string') return entriesIn({ equal: [query] }, reading);
  if (query.length === 1) {
    const [lower, upper] = [
      { value: query[0], inclusive: true },
      { value: textAfter(query[0])!, inclusive: false },
    ];
    return union([entriesIn({ equal: [], lower, upper }, reading)], reading);
  }
  reading.held.charge(10 * uuidBytes * query[1].length);
  const parts = query[1].map((part) => rowsOf(part, reading));
  return query[0] === 1 ? union(parts, reading) : atLeast(query[0], parts, reading);
}

export function ginScan(
  collection: CollectionInfo,
  index: IndexInfo,
  keys: Evaluate,
): Source<StoredRecord> {
  return {
    async *open(outer, run, _, ringRanges) {
      const query = simplified((await run.evaluate((context) => keys(outer, context))) as KeyQuery);
      if (query === true)
        return yield* fullScan(unfilteredReader(collection)).open(
          outer,
          run,
          undefined,
          ringRanges,
        );
      const reader = run.transaction.reader(collection);
      const held = run.memory.open();
      try {
        for await (const uuids of rowsOf(query, { reader, index, ringRanges, run, held })) {
          if (run.checkpoint()) await run.pause();
          run.counters.documentLookups += uuids.length;
          for (let start = 0; start < uuids.length;) {
            const records = await fetchPart(collection, uuids, start, run, reader);
            start += records.length;
            yield records.filter((record) => record !== undefined);
          }
        }
      } finally {
        held.release();
      }
    },
  };
}
