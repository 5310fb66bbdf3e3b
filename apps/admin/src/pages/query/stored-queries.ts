import { makePrivateStore } from '../../lib/private-store.ts';

/** An entry in the query history. */
export interface PastQuery {
  readonly id: string;
  readonly text: string;
  readonly typed: Readonly<Record<string, string>>;
  readonly namespace: string;
  readonly at: number;
  /** The number of rows returned, or undefined if the query failed. */
  readonly rows?: number | undefined;
  readonly ms: number;
}

export interface SavedQuery {
  readonly id: string;
  readonly name: string;
  readonly text: string;
  readonly typed: Readonly<Record<string, string>>;
}

/**
 * The history, newest first. It is stored in the browser, because the server does not keep users'
 * queries.
 */
export const history = makePrivateStore<readonly PastQuery[]>('query-history', []);
export const saved = makePrivateStore<readonly SavedQuery[]>('query-saved', []);

const historyMax = 100;
/** The maximum length of a stored query. Longer queries could exhaust the browser's storage quota. */
const textMax = 20_000;

/** Adds a query to the history. A repeated query moves to the top. */
export function remember(before: readonly PastQuery[], query: PastQuery): readonly PastQuery[] {
  if (query.text.length > textMax) return before;
  const others = before.filter(
    ({ text, namespace }) => text !== query.text || namespace !== query.namespace,
  );
  return [query, ...others].slice(0, historyMax);
}

/** Saves a query, replacing any saved query with the same name. */
export function keep(before: readonly SavedQuery[], query: SavedQuery): readonly SavedQuery[] {
  return [...before.filter(({ name }) => name !== query.name), query].sort((a, b) =>
    a.name.localeCompare(b.name),
  );
}
