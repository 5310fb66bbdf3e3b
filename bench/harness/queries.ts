import { familyCpuSeconds } from './cpu-time.ts';
import { Latencies } from './percentiles.ts';
import type { SharedContext, Result } from './workload.ts';

export interface QueryPair {
  readonly what: string;
  readonly aql: string;
  readonly sql: string;
  readonly values: (n: number) => Readonly<Record<string, unknown>>;
  /** The number of rows that one run scans. Without it, the result is in runs per second. */
  readonly scanned?: number;
  /** The number of untimed warm-up runs, whose results are compared. Default 1. */
  readonly warmUp?: number;
  /** The number of concurrent queries. Default 1. */
  readonly inFlight?: number;
  /** Normalizes a row for comparison, if the two systems represent it differently. */
  readonly compared?: (row: unknown) => unknown;
}

/** Runs a query on each of the two systems in turn, for `seconds` each, and compares the results. */
export async function runPair(context: SharedContext, pair: QueryPair): Promise<Result[]> {
  const { warmUp = 1, compared = (row) => row } = pair;
  const responses: unknown[] = [];
  const results = [
    await measure(context, pair, 'ThemisDB', async (n) => {
      const rows = await context.themis.client.query(pair.aql, pair.values(n)).all();
      if (n < warmUp) responses.push(rows.map(compared));
    }),
  ];
  const { postgres } = context;
  if (postgres === undefined) return results;
  const peer = await measure(context, pair, 'PostgreSQL', async (n) => {
    const { rows } = await postgres.pool.query({
      name: pair.what,
      text: pair.sql,
      values: Object.values(pair.values(n)),
    });
    if (n < warmUp)
      checkSame(pair, [
        responses[n],
        rows.map((row: Record<string, unknown>) => compared(Object.values(row)[0])),
      ]);
  });
  return [...results, peer];
}

export async function measure(
  { seconds, themis, postgres }: SharedContext,
  pair: Pick<QueryPair, 'what' | 'scanned' | 'warmUp' | 'inFlight'> & {
    readonly pid?: number;
  },
  system: string,
  once: (n: number) => Promise<void>,
): Promise<Result> {
  const latencies = new Latencies();
  const { warmUp = 1, pid = (system === 'PostgreSQL' ? postgres! : themis).pid } = pair;
  for (let n = 0; n < warmUp; n++) await once(n);
  const cpuBefore = familyCpuSeconds(pid);
  const end = performance.now() + seconds * 1000;
  const begin = performance.now();
  let next = warmUp;
  const ask = async (): Promise<void> => {
    while (performance.now() < end || next < warmUp + 3) {
      const started = performance.now();
      await once(next++);
      latencies.add(performance.now() - started);
    }
  };
  await Promise.all(Array.from({ length: pair.inFlight ?? 1 }, ask));
  const perSecond = latencies.count / ((performance.now() - begin) / 1000);
  return {
    system,
    what: pair.what,
    value: perSecond * (pair.scanned ?? 1),
    unit: pair.scanned === undefined ? 'queries/s' : 'rows/s',
    p50Ms: latencies.percentile(50),
    cpuMs: ((familyCpuSeconds(pid) - cpuBefore) * 1000) / latencies.count,
    p99Ms: latencies.percentile(99),
  };
}

/** Checks that both systems return the same result, because timing a wrong result is meaningless. */
export function checkSame(pair: Pick<QueryPair, 'what'>, [ours, theirs]: readonly unknown[]): void {
  const round = (value: unknown): unknown =>
    JSON.parse(JSON.stringify(value), (_, v: unknown) =>
      typeof v === 'number' ? Number(v.toPrecision(9)) : v,
    );
  const [a, b] = [JSON.stringify(round(ours)), JSON.stringify(round(theirs))];
  if (a !== b)
    throw new Error(`${pair.what}: results differ: ${a.slice(0, 300)} and ${b.slice(0, 300)}`);
}
