import { createHash } from 'node:crypto';
import type { QueryAdvice, StatementBody } from '@themisdb/protocol';
import { hasIndexOn, isWorthwhile } from '@themisdb/planner';
import { findNamed, type Catalog } from '@themisdb/catalog';
import { z } from 'zod';

const sums = [
  'calls',
  'errors',
  'retries',
  'totalMs',
  'lockWaitMs',
  'rowsRead',
  'rowsDiscarded',
  'rowsReturned',
  'rowsWritten',
  'spilledBytes',
] as const;

/** The statistics of one statement on one node, in the form in which they are saved and sent to other nodes. */
export interface StatementTotals extends Record<(typeof sums)[number], number> {
  readonly namespace: string;
  readonly statement: string;
  maxMs: number;
  maxMemoryBytes: number;
  /** The number of calls in each bucket of `bucketOf`. Histograms can be added across nodes; percentiles cannot. */
  readonly histogram: Record<number, number>;
  /** The wall clock at the end of the last call. */
  lastMs: number;
  lastError?: string | undefined;
  plan: string;
  advice: readonly QueryAdvice[];
}

export const adviceSchema: z.ZodType<QueryAdvice> = z
  .object({
    type: z.enum(['create-index', 'filter-by-shard-key']),
    collection: z.string(),
    fields: z.array(z.string()).meta({ description: 'The fields of the index, or the shard key.' }),
    statement: z
      .string()
      .optional()
      .meta({ description: 'For a query in SQL: the CREATE INDEX statement.' }),
  })
  .meta({ id: 'QueryAdvice' });

export const totalsSchema: z.ZodType<StatementTotals> = z.object({
  namespace: z.string(),
  statement: z.string(),
  ...eachSum(() => z.number()),
  maxMs: z.number(),
  maxMemoryBytes: z.number(),
  histogram: z.record(z.string(), z.number()),
  lastMs: z.int().min(0).max(8e15),
  lastError: z.string().optional(),
  plan: z.string(),
  advice: z.array(adviceSchema),
});

function eachSum<Value>(
  make: (name: (typeof sums)[number]) => Value,
): Record<(typeof sums)[number], Value> {
  return Object.fromEntries(sums.map((name) => [name, make(name)])) as Record<
    (typeof sums)[number],
    Value
  >;
}

export function emptyTotals(namespace: string, statement: string): StatementTotals {
  return {
    namespace,
    statement,
    calls: 0,
    errors: 0,
    retries: 0,
    totalMs: 0,
    lockWaitMs: 0,
    rowsRead: 0,
    rowsDiscarded: 0,
    rowsReturned: 0,
    rowsWritten: 0,
    spilledBytes: 0,
    maxMs: 0,
    maxMemoryBytes: 0,
    histogram: {},
    lastMs: 0,
    lastError: undefined,
    plan: '',
    advice: [],
  };
}

/** With four buckets per doubling, the middle of a bucket is within 9 % of each of its values. */
const bucketsPerDoubling = 4;
const firstBucketMs = 0.01;

export function bucketOf(ms: number): number {
  return ms <= firstBucketMs ? 0 : Math.floor(bucketsPerDoubling * Math.log2(ms / firstBucketMs));
}

function percentileMs({ histogram, calls, maxMs }: StatementTotals, fraction: number): number {
  // The slowest call is known exactly.
  if (fraction * calls > calls - 1) return maxMs;
  let seen = 0;
  // Integer keys are listed in ascending order.
  for (const [bucket, count] of Object.entries(histogram)) {
    seen += count;
    if (seen >= fraction * calls)
      return Math.min(maxMs, firstBucketMs * 2 ** ((Number(bucket) + 0.5) / bucketsPerDoubling));
  }
  return maxMs;
}

/** Returns the identifier of a normalized statement, which is the same on all nodes. */
export function fingerprintOf(statement: string): string {
  return createHash('sha256').update(statement).digest('hex').slice(0, 16);
}

/** Adds up the totals that several nodes have for the same statements. The newest plan is kept. */
export function mergeTotals(all: readonly StatementTotals[]): StatementTotals[] {
  const merged = new Map<string, StatementTotals>();
  for (const one of all.toSorted((a, b) => a.lastMs - b.lastMs)) {
    const key = `${one.namespace} ${one.statement}`;
    const older = merged.get(key) ?? emptyTotals(one.namespace, one.statement);
    const { histogram } = older;
    for (const [bucket, count] of Object.entries(one.histogram))
      histogram[Number(bucket)] = (histogram[Number(bucket)] ?? 0) + count;
    merged.set(key, {
      ...one,
      ...eachSum((name) => older[name] + one[name]),
      maxMs: Math.max(older.maxMs, one.maxMs),
      maxMemoryBytes: Math.max(older.maxMemoryBytes, one.maxMemoryBytes),
      lastError: one.lastError ?? older.lastError,
      histogram,
    });
  }
  return [...merged.values()];
}

export function roundMs(ms: number): number {
  return Math.round(ms * 1000) / 1000;
}

/** Converts totals to the API's form. Advice that has been applied in `catalog` is left out. */
export function statementBody(totals: StatementTotals, catalog: Catalog): StatementBody {
  const { namespace, statement, calls, rowsRead, rowsDiscarded } = totals;
  const isOpen = ({ type, collection: name, fields }: QueryAdvice): boolean => {
    const collection = findNamed(name, (each) => catalog.find(namespace, each));
    return collection !== undefined && (type !== 'create-index' || !hasIndexOn(collection, fields));
  };
  return {
    fingerprint: fingerprintOf(statement),
    namespace,
    statement,
    calls,
    errors: totals.errors,
    retries: totals.retries,
    total_ms: roundMs(totals.totalMs),
    lock_wait_ms: totals.lockWaitMs,
    mean_ms: roundMs(totals.totalMs / calls),
    p50_ms: roundMs(percentileMs(totals, 0.5)),
    p95_ms: roundMs(percentileMs(totals, 0.95)),
    p99_ms: roundMs(percentileMs(totals, 0.99)),
    max_ms: roundMs(totals.maxMs),
    rows_read: rowsRead,
    rows_discarded: rowsDiscarded,
    rows_returned: totals.rowsReturned,
    rows_written: totals.rowsWritten,
    spilled_bytes: totals.spilledBytes,
    max_memory_bytes: Math.round(totals.maxMemoryBytes),
    last_run: new Date(totals.lastMs).toISOString(),
    last_error: totals.lastError,
    plan: totals.plan,
    advice: totals.advice.filter(
      (advice) => isOpen(advice) && isWorthwhile(advice, rowsRead / calls),
    ),
  };
}
