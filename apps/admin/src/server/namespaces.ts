import { useQuery } from '@tanstack/react-query';
import { makePersistentStore } from '../lib/store.ts';
import { unlessDenied } from './api.ts';
import { clientOf } from './client.ts';
import { quietHeader } from './requests.ts';
import { caller, homeNamespace } from './session.ts';

/** The most recently viewed namespace. */
export const currentNamespace = makePersistentStore('namespace', 'default');

caller.subscribe(() => {
  if (currentNamespace.get() === 'default') rememberNamespace(homeNamespace());
});

export function rememberNamespace(name: string): void {
  if (currentNamespace.get() !== name) currentNamespace.set(name);
}

/**
 * Returns the namespaces that have collections, plus the default namespace. Undefined until the server
 * responds.
 */
export function useNamespaces(): readonly string[] | undefined {
  const { data, error } = useQuery({
    queryKey: ['namespaces'],
    queryFn: async () => {
      const path = '/namespaces';
      const headers = { [quietHeader]: '1' };
      type ApiResult = { readonly namespaces: readonly string[] };
      const response = await clientOf(homeNamespace()).request<ApiResult>('GET', path, { headers });
      return [...new Set([homeNamespace(), ...response.namespaces])];
    },
    refetchInterval: unlessDenied(10_000),
  });
  return data ?? (error === null ? undefined : [homeNamespace()]);
}
