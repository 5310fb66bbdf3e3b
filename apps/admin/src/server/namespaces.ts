import { useQuery } from '@tanstack/react-query';
import { makeStoredStore } from '../parts/store.ts';
import { unlessDenied } from './api.ts';
import { clientOf } from './client.ts';
import { quietHeader } from './requests.ts';
import { caller, homeNamespace } from './session.ts';

/** The namespace last looked at. */
export const currentNamespace = makeStoredStore('namespace', 'default');

caller.subscribe(() => {
  if (currentNamespace.get() === 'default') meetNamespace(homeNamespace());
});

export function meetNamespace(name: string): void {
  if (currentNamespace.get() !== name) currentNamespace.set(name);
}

/** Those that hold collections, and the one everybody begins in. Undefined until the server has answered. */
export function useNamespaces(): readonly string[] | undefined {
  const { data, error } = useQuery({
    queryKey: ['namespaces'],
    queryFn: async () => {
      const path = '/namespaces';
      const headers = { [quietHeader]: '1' };
      type Answer = { readonly namespaces: readonly string[] };
      const answer = await clientOf(homeNamespace()).request<Answer>('GET', path, { headers });
      return [...new Set([homeNamespace(), ...answer.namespaces])];
    },
    refetchInterval: unlessDenied(10_000),
  });
  return data ?? (error === null ? undefined : [homeNamespace()]);
}
