import type { RunningQueryBody } from '@themisdb/protocol';
import { useQuery, type UseQueryResult } from '@tanstack/react-query';
import { unlessDenied } from './api.ts';
import { clientOf, queryClient } from './client.ts';
import { useNamespaces } from './namespaces.ts';
import { quietHeader } from './requests.ts';

interface RunningQueries {
  readonly queries: readonly RunningQueryBody[];
  readonly unreachable: readonly number[];
}

/** Polls every two seconds for the running queries on all nodes and in all known namespaces, oldest first. */
export function useRunningQueries(): UseQueryResult<RunningQueries> {
  const namespaces = useNamespaces() ?? [];
  return useQuery({
    queryKey: ['running', namespaces],
    enabled: namespaces.length > 0,
    queryFn: async () => {
      const responses = await Promise.all(
        namespaces.map((namespace) =>
          clientOf(namespace).request<RunningQueries>('GET', '/queries', {
            headers: { [quietHeader]: '1' },
          }),
        ),
      );
      return {
        queries: responses
          .flatMap(({ queries }) => queries)
          .sort((a, b) => (a.started < b.started ? -1 : 1)),
        unreachable: [...new Set(responses.flatMap(({ unreachable }) => unreachable))],
      };
    },
    refetchInterval: unlessDenied(2_000),
  });
}

export async function stopQuery({ id, namespace }: RunningQueryBody): Promise<void> {
  await clientOf(namespace).request('DELETE', `/queries/${encodeURIComponent(id)}`);
  await queryClient.invalidateQueries({ queryKey: ['running'] });
}
