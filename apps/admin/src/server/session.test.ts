import { expect, onTestFinished, test, vi } from 'vitest';
import { history, saved } from '../pages/query/kept.ts';
import { tabs } from '../pages/query/tabs.ts';

test('signing out leaves only the queries in the browser that were saved', async () => {
  const kept = new Map<string, string>();
  vi.stubGlobal('localStorage', {
    setItem: kept.set.bind(kept),
    removeItem: kept.delete.bind(kept),
  });
  vi.stubGlobal('location', { origin: 'http://localhost', reload: () => undefined });
  onTestFinished(() => void vi.unstubAllGlobals());
  // These need `location` while they load.
  const { clientOf } = await import('./client.ts');
  const { signOut } = await import('./session.ts');
  vi.spyOn(clientOf('default'), 'request').mockResolvedValueOnce(undefined);
  history.set([]);
  saved.set([]);
  tabs.set(tabs.get());
  await signOut();
  expect([...kept.keys()]).toEqual(['themis-console.query-saved']);
});
