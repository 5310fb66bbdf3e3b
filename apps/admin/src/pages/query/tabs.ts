import { makePrivateStore } from '../../parts/private-store.ts';

/** A query that is being written. */
export interface QueryTab {
  readonly id: string;
  /** Given when it was saved. */
  readonly name?: string | undefined;
  readonly text: string;
  /** What was typed for each parameter. */
  readonly typed: Readonly<Record<string, string>>;
}

export interface Tabs {
  readonly open: readonly QueryTab[];
  readonly current: string;
}

let ids = 0;
/** Ids need to differ within this browser only. */
export function newId(): string {
  return `${Date.now().toString(36)}-${(ids++).toString(36)}`;
}

export function newTab(text = '', rest: Partial<QueryTab> = {}): QueryTab {
  return { id: newId(), typed: {}, ...rest, text };
}

const first = newTab();
export const tabs = makePrivateStore<Tabs>('query-tabs', { open: [first], current: first.id });

/** Opens it beside the others, or in place of the one that is empty. */
export function withTab({ open, current }: Tabs, tab: QueryTab): Tabs {
  const rest = open.filter(({ id, text }) => id !== current || text.trim() !== '');
  return { open: [...rest, tab], current: tab.id };
}

/** There is always one: closing the last leaves an empty one. */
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

/** Its name, or the comment it begins with, or its first words. */
export function titleOf({ name, text }: Pick<QueryTab, 'name' | 'text'>): string {
  if (name !== undefined) return name;
  const comment = /^\s*\/\/[ \t]*(\S.*)/.exec(text)?.[1];
  return (comment ?? text.trim().replaceAll(/\s+/g, ' ')).slice(0, 40);
}
