import { focusManager } from '@tanstack/react-query';
import { whenIdle } from '../parts/idle.ts';
import { closePrivateStores, openInPlain, openWithKey } from '../parts/private-store.ts';
import { makeStore } from '../parts/store.ts';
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
  await startAnew();
}

async function startAnew(): Promise<void> {
  await closePrivateStores();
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
  if (found.type === 'anyone') openInPlain();
  else if (found.type !== 'stranger') await protectSession();
  caller.set(found);
  needsSignIn.set(found.type === 'stranger');
}

let stopWatching: (() => void) | undefined;

async function protectSession(): Promise<void> {
  const client = clientOf('default');
  const { storage_key: key, idle_ms: idleMs } = await client.request<{
    storage_key?: string;
    idle_ms?: number;
  }>('GET', '/auth/session', { headers });
  if (key !== undefined) await openWithKey(key);
  stopWatching?.();
  if (idleMs === undefined) return;
  // Pages poll, which the server takes for use. The form stops that, so the login ends even if this request is lost.
  stopWatching = whenIdle(idleMs, () => {
    needsSignIn.set(true);
    client.request('POST', '/auth/logout', { headers }).catch(() => undefined);
  });
}
