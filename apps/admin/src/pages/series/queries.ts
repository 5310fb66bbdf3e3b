import type { CollectionBody, SeriesAggregateRequest } from '@themisdb/protocol';
import { clientOf } from '../../server/client.ts';
import type { Tags } from './charts.ts';

/** The number of recent points from which the sampling interval is estimated. */
const lastMax = 20;

export interface SeriesHead {
  readonly tags: Tags;
  /** The timestamps of the most recent points. */
  readonly times: readonly number[];
  readonly values: readonly number[];
}

export interface Heads {
  readonly series: readonly SeriesHead[];
  /** Milliseconds since 1970; `first` is after `last` when there are no points. */
  readonly first: number;
  readonly last: number;
}

/** Lists the series and their time range without reading all their points. */
export async function heads({ namespace, name }: CollectionBody): Promise<Heads> {
  const client = clientOf(namespace);
  const [series, begins] = await Promise.all([
    client.tsQuery({ collection: name, limit: lastMax, keep: 'last' }),
    client.tsQuery({ collection: name, limit: 1 }),
  ]);
  return {
    series,
    first: begins.reduce((least, { times }) => Math.min(least, times[0] ?? least), Infinity),
    last: series.reduce((most, { times }) => Math.max(most, times.at(-1) ?? most), -Infinity),
  };
}

export function aggregate(
  namespace: string,
  request: SeriesAggregateRequest,
): ReturnType<ReturnType<typeof clientOf>['tsAggregate']> {
  return clientOf(namespace).tsAggregate(request);
}
