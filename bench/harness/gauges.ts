import { Prng } from '@themisdb/base';

export const gaugeCount = 100;
export const gaugeStepMs: number = 5 * 60_000;
/** Midnight UTC on 1 January 2025. */
export const gaugeStart: number = Date.UTC(2025, 0, 1);

/** Points of one series, in order of time. */
export interface Gauge {
  readonly tags: { readonly host: string };
  readonly times: readonly number[];
  readonly values: readonly number[];
}

/**
 * Generates deterministic gauge data: a random walk with one decimal place and a point exactly every
 * five minutes. Each batch covers all series.
 */
export function* gauges(points: number, pointsPerBatch: number): Generator<readonly Gauge[]> {
  const prng = new Prng(11);
  const levels = Array.from({ length: gaugeCount }, () => 200 + prng.below(600));
  for (let from = 0; from < points; from += pointsPerBatch) {
    const count = Math.min(pointsPerBatch, points - from);
    const times = Array.from({ length: count }, (_, i) => gaugeStart + (from + i) * gaugeStepMs);
    yield levels.map((_, n) => ({
      tags: { host: `h${n}` },
      times,
      values: times.map(() => {
        const step = prng.below(21) - 10;
        const next = levels[n]! + step;
        levels[n] = next < 0 || next > 1000 ? levels[n]! - step : next;
        return levels[n]! / 10;
      }),
    }));
  }
}
