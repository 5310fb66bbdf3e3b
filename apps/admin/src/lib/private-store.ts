import { ValueCipher } from '@themisdb/client';
import { makeStore, type Store } from './store.ts';
import { read, write } from './stored.ts';

/** The stores that are encrypted, because query texts and parameters can contain personal data. */
const names = ['query-history', 'query-saved', 'query-tabs'] as const;
type Name = (typeof names)[number];

const found = new Map<Name, unknown>();
const setters = new Map<Name, (value: unknown) => void>();
/** Persists a value. Undefined until the user is known; until then, values stay in memory. */
let keep: ((name: Name, value: unknown) => unknown) | undefined;
let openedWith: string | undefined;
let writing: Promise<unknown> = Promise.resolve();

/**
 * Creates a store whose value is kept encrypted in the browser's storage. The server gives the encryption key
 * only to the signed-in user.
 */
export function makePrivateStore<T>(name: Name, first: T): Store<T> {
  const store = makeStore((found.get(name) as T | undefined) ?? first);
  store.subscribe(() => void save(name, store.get()));
  setters.set(name, (value) => store.set(value as T));
  return store;
}

/**
 * Opens the stores without encryption. This is for a server without users, where encryption would protect
 * nothing, because any local program can read the database.
 */
export function openUnencrypted(): void {
  keep = write;
  for (const name of names) restore(name, read(name, undefined));
}

/** Opens the stores with a key, and encrypts any values saved while the server had no users. */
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

/** Deletes everything except explicitly saved queries, and stops persisting. */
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
