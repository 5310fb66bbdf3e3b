import { ThemisClient } from '@themisdb/client';
import { QueryClient } from '@tanstack/react-query';
import { watchedTransport } from './requests.ts';

const client = new ThemisClient({
  url: location.origin,
  transport: watchedTransport(),
  // Show this node's data even if the other nodes are down. Reads still see the user's own writes.
  consistency: 'eventual',
  session: true,
  // Do not combine reads into batches, so that the status bar shows the request that fetched the visible
  // data.
  coalesceReads: false,
  // Retry only once: the page shows failures immediately and polls again later.
  retry: { attemptsMax: 2 },
});

const namespaces = new Map<string, ThemisClient>();

/** Returns a client for the given namespace, connected to the node that served this page. */
export function clientOf(namespace: string): ThemisClient {
  let found = namespaces.get(namespace);
  if (found === undefined) namespaces.set(namespace, (found = client.namespace(namespace)));
  return found;
}

/** Returns a client that has only the privileges and policies of an SQL role. The caller must close it. */
export async function clientAs(namespace: string, role: string): Promise<ThemisClient> {
  // A token needs a subject, which must not be that of a real user.
  const claims = { sub: `console-${Math.random()}` };
  const renew = (): Promise<string> => clientOf(namespace).tokenFor({ role, claims });
  return new ThemisClient({
    url: location.origin,
    namespace,
    auth: { token: await renew(), renew },
  });
}

export const queryClient = new QueryClient({
  defaultOptions: {
    queries: {
      // The client already retries requests that are safe to retry.
      retry: false,
      // The default throws on a bigint, which a filter can contain.
      queryKeyHashFn: (key) =>
        JSON.stringify(key, (_, value: unknown) =>
          typeof value === 'bigint' ? { bigint: String(value) } : value,
        ),
      staleTime: 2_000,
      refetchOnWindowFocus: true,
      refetchIntervalInBackground: false,
      networkMode: 'always',
    },
    mutations: { networkMode: 'always' },
  },
});
