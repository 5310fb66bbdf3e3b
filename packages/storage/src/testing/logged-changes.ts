import { findChange, changesPage, type FoundChange } from '../changes/describe-changes.ts';
import type { Change } from '../contract/store.ts';
import { decodeChanges } from '../format/change-codec.ts';
import { rangeOf, space } from '../format/keys.ts';
import type { ShardStore } from '../store.ts';
import type { KvRange, ScanOptions } from '@themisdb/kv';

/** Returns the whole change log of one shard, in log order and without resume tokens. */
export async function loggedChanges(store: Pick<ShardStore, 'context'>): Promise<Change[]> {
  const { context } = store;
  const { engine, keys, views } = context;
  const view = views.hold();
  try {
    const snapshot = view.snapshot();
    const found: FoundChange[] = [];
    for await (const batch of engine.scan(rangeOf(keys.whole(space.change)), { snapshot }))
      for (const { version: timestamp, changes } of batch.map(({ value }) => decodeChanges(value)))
        for (const record of changes)
          found.push(
            ...[findChange(view.catalog, {}, record, { token: '', timestamp }) ?? []].flat(),
          );
    const reader = {
      get: (wanted: readonly Uint8Array[]) => engine.multiGet(wanted, { snapshot }),
      scan: (range: KvRange, options: ScanOptions) => engine.scan(range, { ...options, snapshot }),
    };
    const all: Change[] = [];
    while (all.length < found.length) {
      const end = { next: '', hasMore: false };
      all.push(...(await changesPage({ keys, reader }, found.slice(all.length), end)).changes);
    }
    return all;
  } finally {
    views.release(view);
  }
}
