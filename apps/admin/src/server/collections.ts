import { type CollectionBody } from '@themisdb/protocol';
import { useQueries, useQuery, type UseQueryResult } from '@tanstack/react-query';
import type { IconName } from '../theme/icons.ts';
import { clientOf, queryClient } from './client.ts';
import { useNamespaces } from './namespaces.ts';

interface CollectionsQuery {
  readonly queryKey: readonly unknown[];
  readonly queryFn: () => Promise<readonly CollectionBody[]>;
}

/** Lists the collections of a namespace. The list is empty if the namespace does not exist yet. */
function collectionsQuery(namespace: string): CollectionsQuery {
  return {
    queryKey: ['collections', namespace],
    queryFn: () => clientOf(namespace).collections(),
  };
}

export function useCollections(namespace: string): UseQueryResult<readonly CollectionBody[]> {
  return useQuery(collectionsQuery(namespace));
}

export async function collectionsChanged(namespace: string): Promise<void> {
  await Promise.all([
    queryClient.invalidateQueries({ queryKey: collectionsQuery(namespace).queryKey }),
    queryClient.invalidateQueries({ queryKey: ['namespaces'] }),
  ]);
}

const icons: Readonly<Record<CollectionBody['model'], IconName>> = {
  document: 'braces',
  graph: 'graph',
  relational: 'table',
  timeseries: 'series',
  vector: 'vector',
};

export function collectionIcon({ model, type }: Pick<CollectionBody, 'model' | 'type'>): IconName {
  if (type === 'edge') return 'edge';
  return icons[model];
}

interface AllCollections {
  /** False until the request for every namespace has succeeded or failed. */
  readonly isKnown: boolean;
  readonly hasFailed: boolean;
  readonly collections: readonly CollectionBody[];
}

/** The collections of every namespace. */
export function useAllCollections(): AllCollections {
  const namespaces = useNamespaces();
  return useQueries({
    queries: (namespaces ?? []).map(collectionsQuery),
    combine: (responses) => ({
      isKnown: namespaces !== undefined && responses.every(({ isPending }) => !isPending),
      hasFailed: responses.some(({ error }) => error !== null),
      collections: responses.flatMap(({ data = [] }): readonly CollectionBody[] => data),
    }),
  });
}

/** Views cannot be written, even if they are materialized. */
export function isWritable({ sql }: CollectionBody): boolean {
  return sql?.kind.endsWith('view') !== true;
}
