import pg from 'pg';
import { cpuMs } from '../../harness/cpu-time.ts';
import { inTurn, sum } from '../../harness/percentiles.ts';
import { ours, type Result } from '../../harness/workload.ts';

export const analyticSettings: string[] = [
  'fsync=off',
  'jit=off',
  'work_mem=64MB',
  'max_parallel_workers_per_gather=0',
];

export interface Side {
  readonly pid: number;
  /** Each returns what must be equal on both sides. */
  readonly queries: readonly (() => Promise<unknown>)[];
  /** Runs before every query, and is not measured. */
  readonly write?: () => Promise<unknown>;
}

/** Opens a connection that leaves values as text and ends with its server. The default process is PostgreSQL's backend. */
export async function sqlSide(
  url: string,
  texts: readonly string[],
  pid?: number,
): Promise<Side & { readonly client: pg.Client }> {
  const client = new pg.Client({ connectionString: url, types: { getTypeParser: () => String } });
  await client.on('error', () => undefined).connect();
  const backend = await client.query<{ pid: string }>('SELECT pg_backend_pid() AS pid');
  const queries = texts.map((text) => async () => {
    const { fields, rows } = await client.query({ text, rowMode: 'array' });
    return [fields.map(({ name, dataTypeID }) => [name, dataTypeID]), rows];
  });
  return { client, queries, pid: pid ?? Number(backend.rows[0]!.pid) };
}

/** Measures the CPU time of each query, and returns ours. Its first run compiles code and decodes columns, and is reported apart. */
export async function* compareQueries(
  sides: readonly [Side, Side],
  rounds: number,
  suffix: string,
): AsyncGenerator<Result, number[]> {
  const [warm, first, ownMs]: [number[], number[], number[]] = [[], [], []];
  for (const n of sides[0].queries.keys()) {
    const what = `Q${n + 1}${suffix}`;
    const [responses, times]: [string[], number[]] = [[], []];
    const [own, peer] = await inTurn(sides, rounds, async ({ pid, queries, write }) => {
      await write?.();
      const before = cpuMs(pid);
      const response = await queries[n]!();
      times.push(cpuMs(pid) - before);
      if (
        responses.push(JSON.stringify(response)) % 2 === 0 &&
        responses.at(-1) !== responses.at(-2)
      )
        throw new Error(
          `${what}: results differ: ${responses
            .slice(-2)
            .map((each) => each.slice(0, 500))
            .join(' and ')}`,
        );
      return times.at(-1)!;
    });
    ownMs.push(own!);
    warm.push(own! / peer!);
    first.push(times[0]! / times[1]!);
    yield ours(what, own!, 'ms');
    yield { system: 'PostgreSQL', what, value: peer!, unit: 'ms' };
  }
  yield* relative(`geometric mean${suffix}`, geometricMean(warm));
  yield* relative(`worst query${suffix}`, Math.max(...warm));
  yield* relative(`first runs${suffix}`, geometricMean(first));
  return ownMs;
}

export function geometricMean(ratios: readonly number[]): number {
  return Math.exp(sum(ratios.map(Math.log)) / ratios.length);
}

export function relative(what: string, ratio: number, system = 'PostgreSQL'): Result[] {
  return [ours(what, ratio, '× CPU'), { system, what, value: 1, unit: '× CPU' }];
}
