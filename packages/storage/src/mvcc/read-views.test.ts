import { makeMemoryEngine } from '@themisdb/kv';
import { expect, test } from 'vitest';
import type { CatalogView } from '../catalog/catalog.ts';
import { ReadView, ReadViews } from './read-views.ts';

const key = Uint8Array.of(1);

test('a view that was held but not read before its renewal does not see later writes', async () => {
  const engine = makeMemoryEngine();
  const viewAt = (index: number): ReadView =>
    new ReadView(engine, { index, timestamp: 0n, catalog: {} as CatalogView });
  const views = new ReadViews(viewAt(1));
  const held = views.hold();

  views.renew(viewAt(1));
  views.freeze();
  await engine.write([{ type: 'put', key, value: Uint8Array.of(2) }]);
  views.publish(viewAt(2));

  expect(await engine.get(key, { snapshot: held.snapshot() })).toBeUndefined();
  views.release(held);
  expect(engine.stats().snapshotsOpen).toBe(0);
});
