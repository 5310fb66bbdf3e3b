import { createRequire } from 'node:module';
import type * as PromClient from 'prom-client';

/**
 * The metrics of a server. Counters and histograms are plain numbers, because those of `prom-client` hash their labels
 * at every update. The library writes the text format, and is loaded at the first scrape.
 */
export class MetricsRegistry {
  readonly #families: Family[] = [];

  counter(name: string, help: string, labels: readonly string[] = []): Counter {
    const counter = new Counter(labels);
    this.#families.push({ name, help, type: 'counter', samples: () => counter.samples() });
    return counter;
  }

  /** Registers a gauge. `read` is called at each scrape; undefined leaves the metric out. */
  gauge(name: string, help: string, read: Reader): void {
    this.#read(name, help, 'gauge', read);
  }

  /** Registers a counter whose value is kept elsewhere and read at each scrape. */
  counted(name: string, help: string, read: Reader): void {
    this.#read(name, help, 'counter', read);
  }

  histogram(
    name: string,
    help: string,
    buckets: readonly number[],
    labels: readonly string[] = [],
  ): Histogram {
    const histogram = new Histogram(labels, buckets);
    this.#families.push({
      name,
      help,
      type: 'histogram',
      samples: () => histogram.samples(name),
    });
    return histogram;
  }

  async text(): Promise<string> {
    const { AggregatorRegistry } = createRequire(import.meta.url)(
      'prom-client',
    ) as typeof PromClient;
    const metrics = this.#families.map(({ samples, ...family }) => ({
      ...family,
      values: samples(),
      aggregator: 'first',
    }));
    const registry = AggregatorRegistry.aggregate([metrics]);
    const texts = await Promise.all(
      metrics.map(({ name }) => registry.getSingleMetricAsString(name)),
    );
    return `${texts.join('\n')}\n`;
  }

  #read(name: string, help: string, type: string, read: Reader): void {
    const samples = (): Sample[] => {
      const result = read() ?? [];
      if (typeof result === 'number') return [{ labels: {}, value: result }];
      return result.map(([label, text, value]) => ({
        labels: labelsOf([label].flat(), [text].flat()),
        value,
      }));
    };
    this.#families.push({ name, help, type, samples });
  }
}

/**
 * Returns either a single value or one entry per label value, such as `['shard', '2', 17]`. For several
 * labels, the names and values are arrays.
 */
export type Reader = () =>
  | number
  | readonly (readonly [label: string | string[], text: string | string[], value: number])[]
  | undefined;

interface Family {
  readonly name: string;
  readonly help: string;
  readonly type: string;
  readonly samples: () => Sample[];
}

type Labels = Readonly<Record<string, string>>;

/** A value in the JSON form of `prom-client`. */
interface Sample {
  readonly metricName?: string;
  readonly labels: Labels;
  value: number;
}

export class Counter {
  readonly #labels: readonly string[];
  readonly #series = new Map<string, Sample>();

  constructor(labels: readonly string[]) {
    this.#labels = labels;
  }

  /** Returns the series for these label values. Hot paths should cache it. */
  series(...values: readonly string[]): { value: number } {
    const key = JSON.stringify(values);
    let series = this.#series.get(key);
    if (series === undefined)
      this.#series.set(key, (series = { labels: labelsOf(this.#labels, values), value: 0 }));
    return series;
  }

  samples(): Sample[] {
    return [...this.#series.values()];
  }
}

export interface HistogramSeries {
  readonly labels: Labels;
  readonly counts: Float64Array;
  sum: number;
}

export class Histogram {
  readonly #labels: readonly string[];
  readonly #buckets: readonly number[];
  readonly #series = new Map<string, HistogramSeries>();

  constructor(labels: readonly string[], buckets: readonly number[]) {
    this.#labels = labels;
    this.#buckets = buckets;
  }

  series(...values: readonly string[]): HistogramSeries {
    const key = JSON.stringify(values);
    let series = this.#series.get(key);
    if (series === undefined) {
      series = {
        labels: labelsOf(this.#labels, values),
        counts: new Float64Array(this.#buckets.length + 1),
        sum: 0,
      };
      this.#series.set(key, series);
    }
    return series;
  }

  observe(series: HistogramSeries, value: number): void {
    let bucket = 0;
    while (bucket < this.#buckets.length && value > this.#buckets[bucket]!) bucket++;
    series.counts[bucket]!++;
    series.sum += value;
  }

  samples(name: string): Sample[] {
    return [...this.#series.values()].flatMap(({ labels, counts, sum }) => {
      // Most routes are never called, and their empty buckets would be most of a scrape's cost.
      if (this.#labels.length > 0 && counts.every((count) => count === 0)) return [];
      let total = 0;
      const buckets = Array.from(counts, (count, i) => {
        total += count;
        const le = String(this.#buckets[i] ?? '+Inf');
        return { metricName: `${name}_bucket`, labels: { ...labels, le }, value: total };
      });
      return [
        ...buckets,
        { metricName: `${name}_sum`, labels, value: sum },
        { metricName: `${name}_count`, labels, value: total },
      ];
    });
  }
}

function labelsOf(names: readonly string[], values: readonly string[]): Labels {
  return Object.fromEntries(names.map((name, i) => [name, values[i] ?? '']));
}
