import { focusManager } from '@tanstack/react-query';
import { makeStore } from '../parts/store.ts';
import { write } from '../parts/stored.ts';
import { clientOf, queryClient } from './client.ts';
import { needsSignIn, quietHeader } from './requests.ts';

export interface Grant {
  readonly role: string;
  readonly namespaces: readonly string[];
  readonly collections?: readonly string[];
}

export interface Caller {
  readonly type: 'anyone' | 'stranger' | 'user' | 'operator';
  readonly user?: string;
  readonly grants: readonly Grant[];
}

/** The person at this console; undefined while the server has not told. */
export const caller = makeStore<Caller | undefined>(undefined);

/** Credentials must not show in the status bar. */
const headers = { [quietHeader]: '1' };

/** Finds out who is there, after signing in with the code that `themis console` puts into the address. */
export async function startSession(): Promise<void> {
  // Nothing is polled behind the form, as in a hidden tab.
  needsSignIn.subscribe(() => focusManager.setFocused(needsSignIn.get() ? false : undefined));
  const code = new URLSearchParams(location.hash.slice(1)).get('code');
  if (code !== null) {
    history.replaceState(null, '', location.pathname + location.search);
    // A code that is not valid leads to the form.
    await openSession({ code }).catch(() => undefined);
  }
  // If the server is away, the pages say so.
  await identify().catch(() => undefined);
}

export async function signIn(user: string, password: string): Promise<void> {
  const before = caller.get()?.user;
  await openSession({ user, password });
  // Another person must not see what the last one had open.
  if (before !== undefined && before !== user) return startAnew();
  await queryClient.cancelQueries();
  await identify();
  // An open document is not read again: its edit has to be saved against the revision it began with.
  void queryClient.invalidateQueries({
    predicate: ({ queryKey, state }) => queryKey[0] !== 'document' || state.data === undefined,
  });
}

export async function signOut(): Promise<void> {
  await clientOf('default').request('POST', '/auth/logout');
  startAnew();
}

/** Texts of queries can hold personal data, so only those stay that were saved on purpose. */
function startAnew(): void {
  for (const name of ['query-history', 'query-tabs']) write(name, undefined);
  location.reload();
}

/** A namespace in which the caller has a role: requests about the whole server are checked in one, too. */
export function homeNamespace(): string {
  const named = caller.get()?.grants.flatMap(({ namespaces }) => namespaces) ?? [];
  return named.includes('*') || named.includes('default') ? 'default' : (named[0] ?? 'default');
}

function openSession(json: object): Promise<unknown> {
  return clientOf('default').request('POST', '/auth/session', { json, headers });
}

async function identify(): Promise<void> {
  const found = await clientOf('default').request<Caller>('GET', '/auth/whoami', { headers });
  caller.set(found);
  needsSignIn.set(found.type === 'stranger');
}
