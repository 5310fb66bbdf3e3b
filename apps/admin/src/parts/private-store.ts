import { ValueCipher } from '@themisdb/client';
import { makeStore, type Store } from './store.ts';
import { read, write } from './stored.ts';

/** Texts and parameters of queries can hold personal data. */
const names = ['query-history', 'query-saved', 'query-tabs'] as const;
type Name = (typeof names)[number];

const found = new Map<Name, unknown>();
const setters = new Map<Name, (value: unknown) => void>();
/** Undefined as long as nobody knows whose the values are. They stay in memory then. */
let keep: ((name: Name, value: unknown) => unknown) | undefined;
let openedWith: string | undefined;
let writing: Promise<unknown> = Promise.resolve();

/** A store that the browser keeps encrypted, under a key that the server gives only to the person who is signed in. */
export function makePrivateStore<T>(name: Name, first: T): Store<T> {
  const store = makeStore((found.get(name) as T | undefined) ?? first);
  store.subscribe(() => void save(name, store.get()));
  setters.set(name, (value) => store.set(value as T));
  return store;
}

/** For a server without users, whose data everybody at this machine can read anyway. */
export function openInPlain(): void {
  keep = write;
  for (const name of names) restore(name, read(name, undefined));
}

/** Also encrypts what was kept while the server had no users. */
export async function openWithKey(key: string): Promise<void> {
  if (key === openedWith) return;
  openedWith = key;
  const cipher = new ValueCipher([key]);
  const owner = await cipher.token('owner', '');
  await writing;
  keep = async (name, value) =>
    write(
      `${name}.${owner}`,
      value === undefined ? value : await cipher.encrypt(name, JSON.stringify(value)),
    );
  for (const name of names) {
    const text = await cipher.decrypt(name, read(`${name}.${owner}`, ''));
    const value: unknown = text === undefined ? read(name, undefined) : JSON.parse(text);
    restore(name, value);
    write(name, undefined);
    await save(name, value);
  }
}

/** Leaves only the queries that were saved on purpose, and keeps nothing from then on. */
export async function closePrivateStores(): Promise<void> {
  for (const name of names) if (name !== 'query-saved') void save(name, undefined);
  keep = undefined;
  await writing;
}

function restore(name: Name, value: unknown): void {
  found.set(name, value);
  if (value !== undefined) setters.get(name)?.(value);
}

function save(name: Name, value: unknown): Promise<unknown> {
  const current = keep;
  return (writing = writing.then(() => current?.(name, value)));
}
