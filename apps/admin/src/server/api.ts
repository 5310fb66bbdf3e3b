import { keepPreviousData, useQuery, type UseQueryResult } from '@tanstack/react-query';
import { factsOf } from '../i18n/errors.ts';
import { clientOf, queryClient } from './client.ts';
import { quietHeader } from './requests.ts';
import { homeNamespace } from './session.ts';

interface ResponseOptions {
  /** The polling interval while the page is visible. */
  readonly everyMs?: number;
  readonly namespace?: string;
  readonly isEnabled?: boolean;
  /** Keeps the request out of the status bar. Polls never appear there. */
  readonly isQuiet?: boolean;
  /** Whether the previous response stays visible while a different path is loading. */
  readonly keepsLast?: boolean;
}

/** Fetches a path with GET and returns the cached response. */
export function useResponse<T>(path: string, options: ResponseOptions = {}): UseQueryResult<T> {
  const { everyMs, namespace = homeNamespace(), isEnabled = true, isQuiet = false } = options;
  return useQuery<T>({
    queryKey: ['api', path, namespace],
    enabled: isEnabled,
    queryFn: ({ signal, queryKey }) => {
      const isRepeated = queryClient.getQueryData(queryKey) !== undefined;
      const headers = isQuiet || isRepeated ? { [quietHeader]: '1' } : {};
      return clientOf(namespace).request<T>('GET', path, {
        signal,
        headers,
        ...(everyMs !== undefined && { timeoutMs: 10_000 }),
      });
    },
    ...(everyMs !== undefined && { refetchInterval: unlessDenied(everyMs) }),
    ...(options.keepsLast === true && { placeholderData: keepPreviousData }),
  });
}

/**
 * Returns the polling interval for a request. Polling stops once the server has denied access, because every
 * further denial would add an entry to the audit log.
 */
export function unlessDenied(
  everyMs: number,
): (query: { readonly state: { readonly error: Error | null } }) => number | false {
  return ({ state }) => factsOf(state.error).code !== 'PERMISSION_DENIED' && everyMs;
}

/** Sends a write request, then refetches the visible data. */
export async function change<T = void>(method: string, path: string, json?: object): Promise<T> {
  const response = await clientOf(homeNamespace()).request<T>(method, path, { json });
  await refetchAll();
  return response;
}

export function refetchAll(): Promise<void> {
  return queryClient.invalidateQueries({ queryKey: ['api'] });
}
