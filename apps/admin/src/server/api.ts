import { keepPreviousData, useQuery, type UseQueryResult } from '@tanstack/react-query';
import { factsOf } from '../parts/error-words.ts';
import { clientOf, queryClient } from './client.ts';
import { quietHeader } from './requests.ts';
import { homeNamespace } from './session.ts';

interface AnswerOptions {
  /** Asks again at this interval while the page is seen. */
  readonly everyMs?: number;
  readonly namespace?: string;
  readonly isEnabled?: boolean;
  /** Keeps the request out of the status bar. Repetitions never show there. */
  readonly isQuiet?: boolean;
  /** Whether the last answer stays in sight while that to another path is on its way. */
  readonly keepsLast?: boolean;
}

/** The answer to a GET. */
export function useAnswer<T>(path: string, options: AnswerOptions = {}): UseQueryResult<T> {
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

/** An interval that ends at a refusal, as each one is an entry in the audit log. */
export function unlessDenied(
  everyMs: number,
): (query: { readonly state: { readonly error: Error | null } }) => number | false {
  return ({ state }) => factsOf(state.error).code !== 'PERMISSION_DENIED' && everyMs;
}

/** Sends a change, and renews the answers in sight. */
export async function change<T = void>(method: string, path: string, json?: object): Promise<T> {
  const answer = await clientOf(homeNamespace()).request<T>(method, path, { json });
  await renewAnswers();
  return answer;
}

export function renewAnswers(): Promise<void> {
  return queryClient.invalidateQueries({ queryKey: ['api'] });
}
