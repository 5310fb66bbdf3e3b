import { makePrivateStore } from '../../parts/private-store.ts';

/** A query that was run, as it was. */
export interface PastQuery {
  readonly id: string;
  readonly text: string;
  readonly typed: Readonly<Record<string, string>>;
  readonly namespace: string;
  readonly at: number;
  /** Undefined when it failed. */
  readonly rows?: number | undefined;
  readonly ms: number;
}

export interface SavedQuery {
  readonly id: string;
  readonly name: string;
  readonly text: string;
  readonly typed: Readonly<Record<string, string>>;
}

/** Newest first. They stay in this browser: the server keeps no queries of people. */
export const history = makePrivateStore<readonly PastQuery[]>('query-history', []);
export const saved = makePrivateStore<readonly SavedQuery[]>('query-saved', []);

const historyMax = 100;
/** Longer texts would fill what a browser keeps for a page. */
const textMax = 20_000;

/** The same query run again moves to the top. */
export function remember(before: readonly PastQuery[], query: PastQuery): readonly PastQuery[] {
  if (query.text.length > textMax) return before;
  const others = before.filter(
    ({ text, namespace }) => text !== query.text || namespace !== query.namespace,
  );
  return [query, ...others].slice(0, historyMax);
}

/** By name: saving under a name that is there replaces it. */
export function keep(before: readonly SavedQuery[], query: SavedQuery): readonly SavedQuery[] {
  return [...before.filter(({ name }) => name !== query.name), query].sort((a, b) =>
    a.name.localeCompare(b.name),
  );
}
