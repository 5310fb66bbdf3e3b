import { makePrivateStore } from '../../lib/private-store.ts';
import type { Store } from '../../lib/store.ts';

/** A query that is being written. */
export interface QueryTab {
  readonly id: string;
  /** Set when the query is saved. */
  readonly name?: string | undefined;
  readonly text: string;
  /** The text entered for the SQL role as which the query runs. */
  readonly role?: string;
  /** The text entered for each bind parameter. */
  readonly typed: Readonly<Record<string, string>>;
}

export interface Tabs {
  readonly open: readonly QueryTab[];
  readonly current: string;
}

/** Ids only need to be unique within this browser. */
export function newId(): string {
  return `${Date.now().toString(36)}-${Math.random().toString(36).slice(2, 8)}`;
}

export function newTab(text = '', rest: Partial<QueryTab> = {}): QueryTab {
  return { id: newId(), typed: {}, ...rest, text };
}

const first = newTab();
export const tabs: Store<Tabs> = makePrivateStore<Tabs>(
  'query-tabs',
  { open: [first], current: first.id },
  withTabsOfOtherWindow,
);

/** Takes over the tabs that another window has stored. If it has changed the current one, both versions stay. */
function withTabsOfOtherWindow(own: Tabs, { open }: Tabs): Tabs {
  const tab = own.open.find(({ id }) => id === own.current) ?? own.open[0]!;
  const theirs = open.find(({ id }) => id === tab.id);
  if (JSON.stringify(theirs) === JSON.stringify(tab)) return { open, current: tab.id };
  const kept = theirs === undefined ? tab : { ...tab, id: newId() };
  // A change of this window's own stores the copy.
  if (kept !== tab && tab.text.trim() !== '') queueMicrotask(() => tabs.set((all) => ({ ...all })));
  return { open: [...open, kept], current: kept.id };
}

/** Adds a tab, or replaces the empty tab if there is one. */
export function withTab({ open, current }: Tabs, tab: QueryTab): Tabs {
  const rest = open.filter(({ id, text }) => id !== current || text.trim() !== '');
  return { open: [...rest, tab], current: tab.id };
}

/** Closes a tab. Closing the last tab leaves an empty one. */
export function withoutTab({ open, current }: Tabs, id: string): Tabs {
  const at = open.findIndex((tab) => tab.id === id);
  const rest = open.filter((tab) => tab.id !== id);
  if (rest.length === 0) rest.push(newTab());
  const next = current === id ? rest[Math.min(at, rest.length - 1)]!.id : current;
  return { open: rest, current: next };
}

export function withChange({ open, current }: Tabs, id: string, change: Partial<QueryTab>): Tabs {
  return { open: open.map((tab) => (tab.id === id ? { ...tab, ...change } : tab)), current };
}

/** Returns a tab's title: its name, its leading comment, or its first words. */
export function titleOf({ name, text }: Pick<QueryTab, 'name' | 'text'>): string {
  if (name !== undefined) return name;
  const comment = /^\s*(?:\/\/|--)[ \t]*(\S.*)/.exec(text)?.[1];
  return (comment ?? text.trim().replaceAll(/\s+/g, ' ')).slice(0, 40);
}
