import { focusManager } from '@tanstack/react-query';
import { whenIdle } from '../lib/idle.ts';
import { closePrivateStores, openUnencrypted, openWithKey } from '../lib/private-store.ts';
import { makeStore } from '../lib/store.ts';
import { abandonUnsaved } from '../routing/unsaved.ts';
import { clientOf, queryClient } from './client.ts';
import { needsSignIn, quietHeader } from './requests.ts';

export interface Grant {
  readonly role: string;
  readonly namespaces: readonly string[];
  readonly collections?: readonly string[];
}

export interface Caller {
  readonly type: 'unrestricted' | 'anonymous' | 'user' | 'operator';
  readonly user?: string;
  readonly grants: readonly Grant[];
}

/** The current user. Undefined until the server has identified the user. */
export const caller = makeStore<Caller | undefined>(undefined);

/** Headers that keep a request out of the status bar, which must not show credentials. */
const headers = { [quietHeader]: '1' };

/**
 * Identifies the user, first signing in with the one-time code from `themisdb console` if the URL has
 * one.
 */
export async function startSession(): Promise<void> {
  // Pause polling while the sign-in form is shown, as for a hidden tab.
  needsSignIn.subscribe(() => focusManager.setFocused(needsSignIn.get() ? false : undefined));
  const code = new URLSearchParams(location.hash.slice(1)).get('code');
  if (code !== null) {
    history.replaceState(null, '', location.pathname + location.search);
    // An invalid code falls through to the sign-in form.
    await openSession({ code }).catch(() => undefined);
  }
  // If the server is unreachable, each page reports that itself.
  await identify().catch(() => undefined);
}

export async function signIn(user: string, password: string): Promise<void> {
  const before = caller.get()?.user;
  await openSession({ user, password });
  // A different user must not see the previous user's data.
  if (before !== undefined && before !== user) return startOver();
  await queryClient.cancelQueries();
  await identify();
  // Do not refetch a document that is open for editing. The edit must be saved with the revision on which it
  // is based, so that a concurrent change is detected.
  void queryClient.invalidateQueries({
    predicate: ({ queryKey, state }) => queryKey[0] !== 'document' || state.data === undefined,
  });
}

export async function signOut(): Promise<void> {
  await clientOf('default').request('POST', '/auth/logout');
  await startOver();
}

async function startOver(): Promise<void> {
  await closePrivateStores();
  abandonUnsaved();
  location.reload();
}

/**
 * Returns a namespace in which the user has a role. The server checks every request in some namespace, so
 * even requests that concern the whole server need one.
 */
export function homeNamespace(): string {
  const named = caller.get()?.grants.flatMap(({ namespaces }) => namespaces) ?? [];
  return named.includes('*') || named.includes('default') ? 'default' : (named[0] ?? 'default');
}

function openSession(json: object): Promise<unknown> {
  return clientOf('default').request('POST', '/auth/session', { json, headers });
}

async function identify(): Promise<void> {
  const found = await clientOf('default').request<Caller>('GET', '/auth/whoami', { headers });
  if (found.type === 'unrestricted') openUnencrypted();
  else if (found.type !== 'anonymous') await protectSession();
  caller.set(found);
  needsSignIn.set(found.type === 'anonymous');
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
  // Sign out after a period without user input. The server cannot detect that, because it counts
  // the console's polling as activity. Showing the sign-in form stops the polling, so the session expires
  // even if the logout request is lost.
  stopWatching = whenIdle(idleMs, () => {
    needsSignIn.set(true);
    client.request('POST', '/auth/logout', { headers }).catch(() => undefined);
  });
}
