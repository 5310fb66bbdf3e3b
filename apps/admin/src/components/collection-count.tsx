import type { CollectionBody } from '@themisdb/protocol';
import { useQuery } from '@tanstack/react-query';
import type { ReactElement } from 'react';
import { useFormat } from '../i18n/format.ts';
import { useWords } from '../i18n/language.ts';
import { clientOf } from '../server/client.ts';

const words = {
  en: {
    view: 'view',
    series: (count: string) => `${count} series`,
    points: (count: string) => `${count} ${count === '1' ? 'point' : 'points'}`,
  },
  de: {
    view: 'Sicht',
    series: (count: string) => `${count} ${count === '1' ? 'Reihe' : 'Reihen'}`,
    points: (count: string) => `${count} ${count === '1' ? 'Punkt' : 'Punkte'}`,
  },
};

/**
 * The maximum number of series for which points are counted. Counting reads every series, so larger
 * collections show only their number of series.
 */
const countedSeriesMax = 100;

interface CollectionCountProps {
  readonly collection: CollectionBody;
  /** Whether to abbreviate the number and omit the count of time series points. */
  readonly isShort?: boolean;
}

/** The size of a collection: its number of entities, or of series and points. */
export function CollectionCount({
  collection,
  isShort = false,
}: CollectionCountProps): ReactElement {
  const text = useWords(words);
  const format = useFormat();
  const { namespace, name, model, count } = collection;
  const { data: points } = useQuery({
    queryKey: ['points', namespace, name, count],
    enabled: model === 'timeseries' && !isShort && count <= countedSeriesMax,
    staleTime: 300_000,
    queryFn: async () => {
      const groups = await clientOf(namespace).tsAggregate({
        collection: name,
        functions: ['count'],
        by: [],
      });
      return groups[0]?.columns['count']?.[0] ?? 0;
    },
  });
  if (collection.sql?.kind === 'view') return <>{text.view}</>;
  const entities = isShort ? format.short(count) : format.number(count);
  if (model !== 'timeseries') return <>{entities}</>;
  const more = isShort || points === undefined ? '' : `, ${text.points(format.number(points))}`;
  return <span className="nw">{text.series(entities) + more}</span>;
}
