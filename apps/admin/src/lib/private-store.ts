import { ValueCipher } from '@themisdb/client';
import { makeStore, type Store } from './store.ts';
import { onWrittenElsewhere, read, write } from './stored.ts';

/** The stores that are encrypted, because query texts and parameters can contain personal data. */
const names = ['query-history', 'query-saved', 'query-tabs'] as const;
type Name = (typeof names)[number];

const found = new Map<Name, unknown>();
const setters = new Map<Name, (value: unknown, isOfOtherWindow: boolean) => void>();
/** Persists a value. Undefined until the user is known; until then, values stay in memory. */
let keep: ((name: Name, value: unknown) => unknown) | undefined;
let load: ((name: Name) => unknown) | undefined;
let isFollowing = false;
let openedWith: string | undefined;
let writing: Promise<unknown> = Promise.resolve();

/**
 * Creates a store whose value is kept encrypted in the browser's storage. The server gives the encryption key
 * only to the signed-in user. The store follows what other windows write, so that its own writes do not undo theirs.
 */
export function makePrivateStore<T>(
  name: Name,
  first: T,
  merge: (own: T, other: T) => T = (_, other) => other,
): Store<T> {
  const store = makeStore((found.get(name) as T | undefined) ?? first);
  let received: T | undefined;
  store.subscribe(() => void (store.get() === received || save(name, store.get())));
  setters.set(name, (value, isOfOtherWindow) =>
    store.set(isOfOtherWindow ? (received = merge(store.get(), value as T)) : (value as T)),
  );
  return store;
}

/**
 * Opens the stores without encryption. This is for a server without users, where encryption would protect
 * nothing, because any local program can read the database.
 */
export function openUnencrypted(): void {
  keep = write;
  follow((name) => read(name, undefined));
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
  const decrypt = async (name: Name): Promise<unknown> => {
    const text = await cipher.decrypt(name, read(`${name}.${owner}`, ''));
    return text === undefined ? undefined : JSON.parse(text);
  };
  follow(decrypt);
  for (const name of names) {
    const value: unknown = (await decrypt(name)) ?? read(name, undefined);
    restore(name, value);
    write(name, undefined);
    await save(name, value);
  }
}

/** Deletes everything except explicitly saved queries, and stops persisting. */
export async function closePrivateStores(): Promise<void> {
  for (const name of names) if (name !== 'query-saved') void save(name, undefined);
  keep = load = undefined;
  await writing;
}

function follow(reader: (name: Name) => unknown): void {
  load = reader;
  if (isFollowing) return;
  isFollowing = true;
  onWrittenElsewhere((key) => {
    const name = names.find((each) => each === key.split('.')[0]);
    if (name !== undefined)
      writing = writing.then(async () => restore(name, await load?.(name), true));
  });
}

function restore(name: Name, value: unknown, isOfOtherWindow = false): void {
  found.set(name, value);
  if (value !== undefined) setters.get(name)?.(value, isOfOtherWindow);
}

function save(name: Name, value: unknown): Promise<unknown> {
  const current = keep;
  return (writing = writing.then(() => current?.(name, value)));
}
