/** Latencies of one run, in milliseconds. */
export class Latencies {
  readonly #values: number[] = [];

  add(ms: number): void {
    this.#values.push(ms);
  }

  get count(): number {
    return this.#values.length;
  }

  /** Nearest-rank percentile; NaN when nothing was measured. */
  percentile(p: number): number {
    return percentile(this.#values, p);
  }
}

/** Returns the nearest-rank percentile, or NaN for an empty list. */
export function percentile(values: readonly number[], p: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.min(sorted.length - 1, Math.ceil((p / 100) * sorted.length) - 1)] ?? NaN;
}

/**
 * Calls `once` from `workers` concurrent loops for `seconds`. The first tenth is a warm-up and counts
 * only in `calls`.
 */
export async function load(
  workers: number,
  seconds: number,
  once: (worker: number, n: number) => Promise<void>,
): Promise<{ readonly perSecond: number; readonly latencies: Latencies; readonly calls: number }> {
  let calls = 0;
  const latencies = new Latencies();
  const begin = performance.now();
  const warm = begin + seconds * 100;
  const end = begin + seconds * 1100;
  await Promise.all(
    Array.from({ length: workers }, async (_, worker) => {
      for (let n = 0; performance.now() < end; n++) {
        const started = performance.now();
        await once(worker, n);
        calls++;
        if (started >= warm) latencies.add(performance.now() - started);
      }
    }),
  );
  return { perSecond: latencies.count / ((performance.now() - warm) / 1000), latencies, calls };
}

export function median(values: readonly number[]): number {
  return percentile(values, 50);
}

export function sum(values: readonly number[]): number {
  return values.reduce((total, each) => total + each, 0);
}

/** The standard error of the mean, or NaN for fewer than two values. */
export function standardError(values: readonly number[]): number {
  const { length } = values;
  const mean = sum(values) / length;
  return Math.sqrt(sum(values.map((each) => (each - mean) ** 2)) / (length - 1) / length);
}

/** Measures the sides in turn, after one round of warming up, and returns the median of each. */
export async function inTurn<Side>(
  sides: readonly Side[],
  rounds: number,
  measure: (side: Side) => Promise<number>,
): Promise<number[]> {
  const values = sides.map((): number[] => []);
  for (let round = 0; round <= rounds; round++)
    for (const [n, side] of sides.entries()) values[n]!.push(await measure(side));
  return values.map((each) => median(each.slice(1)));
}
