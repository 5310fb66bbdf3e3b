import { afterEach, beforeEach, expect, test, vi } from 'vitest';

const kept = new Map<string, string>();
const query = { id: '1', name: 'mine', text: 'RETURN "secret"', typed: {} };
const page = new EventTarget();

beforeEach(() => {
  kept.clear();
  vi.useFakeTimers({ toFake: ['Date', 'setInterval', 'clearInterval'] });
  vi.stubGlobal('localStorage', {
    getItem: (name: string) => kept.get(name) ?? null,
    setItem: kept.set.bind(kept),
    removeItem: kept.delete.bind(kept),
  });
  vi.stubGlobal('location', { origin: 'http://localhost', hash: '', reload: () => undefined });
  vi.stubGlobal('addEventListener', page.addEventListener.bind(page));
  vi.stubGlobal('removeEventListener', page.removeEventListener.bind(page));
});
afterEach(() => void vi.useRealTimers().unstubAllGlobals());

/** Reloads the page as a signed-in user. */
async function visit(user: string, idle_ms?: number) {
  vi.resetModules();
  const { clientOf } = await import('./client.ts');
  const response = { type: 'user', user, storage_key: btoa(user.padEnd(32)), idle_ms };
  const request = vi.spyOn(clientOf('default'), 'request').mockResolvedValue(response);
  const { startSession, signOut } = await import('./session.ts');
  const stores = await import('../pages/query/stored-queries.ts');
  await startSession();
  return { ...stores, ...(await import('../pages/query/tabs.ts')), signOut, request };
}

test('queries are stored encrypted per user, and only saved ones survive signing out', async () => {
  kept.set('themis-console.query-saved', JSON.stringify([query]));
  kept.set('themis-console.query-tabs', JSON.stringify({ open: [query], current: '1' }));
  const anna = await visit('anna');
  expect(anna.tabs.get().open).toEqual([query]);
  expect([...kept].join()).not.toMatch(/secret|anna/);
  anna.history.set([]);
  anna.saved.set((before) => [...before, query]);
  await anna.signOut();
  expect([...kept.keys()]).toEqual([expect.stringContaining('query-saved')]);
  expect((await visit('ben')).saved.get()).toEqual([]);
  expect((await visit('anna')).saved.get()).toEqual([query, query]);
});

test('an idle console signs out', async () => {
  const { request } = await visit('anna', 600_000);
  vi.advanceTimersByTime(500_000);
  page.dispatchEvent(new Event('keydown'));
  vi.advanceTimersByTime(500_000);
  expect(request.mock.lastCall![1]).toBe('/auth/session');
  vi.advanceTimersByTime(100_000);
  expect(request.mock.lastCall![1]).toBe('/auth/logout');
});
