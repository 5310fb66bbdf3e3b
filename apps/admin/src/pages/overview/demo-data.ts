import { hasCode } from '@themisdb/client';
import type {
  CollectionBody,
  CollectionSpecBody,
  GraphSpecBody,
  IndexSpecBody,
} from '@themisdb/protocol';
import { useQuery } from '@tanstack/react-query';
import { showToast } from '../../components/toast.tsx';
import { go, pathTo } from '../../routing/address.ts';
import { rememberNamespace } from '../../server/namespaces.ts';
import { makeStore } from '../../lib/store.ts';
import { clientOf } from '../../server/client.ts';
import { collectionsChanged } from '../../server/collections.ts';

/** One collection of the demo data, as `build/demo-data.ts` writes it. */
export interface DemoCollection {
  readonly spec: CollectionSpecBody;
  readonly indexes: readonly IndexSpecBody[];
  /** The named graphs whose edges it holds. */
  readonly graphs: readonly GraphSpecBody[];
  readonly rows: number;
  readonly bytes: number;
}

export const demoNamespace = 'demo';

/** The state of an unfinished load: the collections loaded so far, or the error. */
export const demoLoad = makeStore<
  { readonly loaded?: readonly string[]; readonly error?: unknown } | undefined
>(undefined);

/**
 * Returns the list of demo collections. It is undefined while loading, and empty if this installation
 * has no demo data.
 */
export function useDemoList(): readonly DemoCollection[] | undefined {
  return useQuery({
    queryKey: ['demo'],
    queryFn: async () => {
      const response = await fetch('/ui/demo/list.json');
      return response.ok ? ((await response.json()) as readonly DemoCollection[]) : [];
    },
  }).data;
}

/**
 * Returns the demo collections that an interrupted load has left missing or empty. The list is empty if
 * no load was ever started.
 */
export function unfinishedOf(
  list: readonly DemoCollection[],
  collections: readonly CollectionBody[],
): readonly DemoCollection[] {
  const counts = list.map(
    ({ spec }) =>
      collections.find(({ namespace, name }) => namespace === demoNamespace && name === spec.name)
        ?.count,
  );
  return counts[0] === undefined ? [] : list.filter((_, i) => (counts[i] ?? 0) === 0);
}

/** Loads the demo data, reports the progress in `demoLoad`, and then opens the query editor. */
export async function startDemoLoad(list: readonly DemoCollection[], toast: string): Promise<void> {
  const startedAt = location.pathname;
  demoLoad.set({ loaded: [] });
  try {
    rememberNamespace(demoNamespace);
    await loadDemoData(list, (name) =>
      demoLoad.set((before) => ({ loaded: [...(before?.loaded ?? []), name] })),
    );
    showToast(toast);
    if (location.pathname === startedAt) go(pathTo(['query']));
    demoLoad.set(undefined);
  } catch (reason) {
    demoLoad.set({ error: reason });
  }
}

/**
 * Loads the collections sequentially and calls `onLoaded` after each. Existing documents are kept, so an
 * interrupted load can be repeated.
 */
async function loadDemoData(
  list: readonly DemoCollection[],
  onLoaded: (name: string) => void,
): Promise<void> {
  const client = clientOf(demoNamespace);
  for (const { spec, indexes, graphs } of list) {
    const response = await fetch(`/ui/demo/${spec.name}.jsonl`);
    const lines = await response.text();
    try {
      await client.createCollection(spec);
    } catch (error) {
      if (!hasCode(error, 'COLLECTION_EXISTS')) throw error;
    }
    const collection = client.collection(spec.name);
    for (const index of indexes) await collection.createIndex(index);
    for (const graph of graphs) await client.createGraph(graph);
    await collection.import(lines, { onDuplicate: 'ignore' });
    onLoaded(spec.name);
  }
  await collectionsChanged(demoNamespace);
}

export async function removeDemoData(list: readonly DemoCollection[]): Promise<void> {
  const client = clientOf(demoNamespace);
  const graphs = list.flatMap((each) => each.graphs).map(({ name }) => name);
  for (const { name } of await client.graphs())
    if (graphs.includes(name)) await client.dropGraph(name);
  for (const { spec } of list) {
    try {
      await client.collection(spec.name).drop();
    } catch (error) {
      if (!hasCode(error, 'COLLECTION_NOT_FOUND', 'NAMESPACE_NOT_FOUND')) throw error;
    }
  }
  await collectionsChanged(demoNamespace);
}
