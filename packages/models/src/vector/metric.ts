import type { IndexInfo } from '@themisdb/catalog';
import { cosine, innerProduct, l2Distance, type Measure } from './measures.ts';

/** The distance metric of a vector index. */
export interface Metric {
  /** The name used in index definitions. */
  readonly name: 'cosine' | 'l2' | 'innerProduct';
  readonly measure: Measure;
  /** True if a higher value means nearer. False for distances, where a lower value does. */
  readonly isSimilarity: boolean;
}

export const metrics: readonly Metric[] = [
  { name: 'cosine', measure: cosine, isSimilarity: true },
  { name: 'l2', measure: l2Distance, isSimilarity: false },
  { name: 'innerProduct', measure: innerProduct, isSimilarity: true },
];

/** The metric of a vector index. */
export function metricOf({ params }: Pick<IndexInfo, 'params'>): Metric {
  return metrics.find(({ name }) => name === params['metric'])!;
}
