import { hasCode } from '@themisdb/client';
import type { CollectionSpecBody, IndexSpecBody } from '@themisdb/protocol';
import { makeStore } from '../../lib/store.ts';
import { clientOf } from '../../server/client.ts';
import { collectionsChanged } from '../../server/collections.ts';

/** One collection of the demo data, as `build/demo-data.ts` writes it. */
export interface DemoCollection {
  readonly spec: CollectionSpecBody;
  readonly indexes: readonly IndexSpecBody[];
  readonly rows: number;
  readonly bytes: number;
}

export const demoNamespace = 'demo';

/** The state of an unfinished load: the collections loaded so far, or the error. */
export const demoLoad = makeStore<
  { readonly loaded?: readonly string[]; readonly error?: unknown } | undefined
>(undefined);

/** Returns undefined if this installation does not include the demo data. */
export async function readDemoList(): Promise<readonly DemoCollection[] | undefined> {
  const response = await fetch('/ui/demo/list.json');
  return response.ok ? ((await response.json()) as readonly DemoCollection[]) : undefined;
}

/**
 * Loads the collections sequentially and calls `onLoaded` after each. Existing documents are kept, so an
 * interrupted load can be repeated.
 */
export async function loadDemoData(
  list: readonly DemoCollection[],
  onLoaded: (name: string) => void,
): Promise<void> {
  const client = clientOf(demoNamespace);
  for (const { spec, indexes } of list) {
    const response = await fetch(`/ui/demo/${spec.name}.jsonl`);
    const lines = await response.text();
    try {
      await client.createCollection(spec);
    } catch (error) {
      if (!hasCode(error, 'COLLECTION_EXISTS')) throw error;
    }
    const collection = client.collection(spec.name);
    for (const index of indexes) await collection.createIndex(index);
    await collection.import(lines, { onDuplicate: 'ignore' });
    onLoaded(spec.name);
  }
  await collectionsChanged(demoNamespace);
}

export async function removeDemoData(list: readonly DemoCollection[]): Promise<void> {
  const client = clientOf(demoNamespace);
  for (const { spec } of list) {
    try {
      await client.collection(spec.name).drop();
    } catch (error) {
      if (!hasCode(error, 'COLLECTION_NOT_FOUND', 'NAMESPACE_NOT_FOUND')) throw error;
    }
  }
  await collectionsChanged(demoNamespace);
}
