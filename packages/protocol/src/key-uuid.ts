import { keyBytesMax } from './names.ts';
import { sha1InPlace } from './sha1.ts';
import { tryUuid, tryWriteUuid, uuidBytes, uuidFromBytes, uuidV5, type Uuid } from './uuid.ts';

// The root namespace for uuids computed from keys: uuidV5(DNS namespace, 'themisdb.org').
const rootNamespace: Uint8Array = uuidBytes(
  uuidV5(uuidBytes('6ba7b810-9dad-11d1-80b4-00c04fd430c8' as Uuid), 'themisdb.org'),
);

/**
 * Returns the UUID namespace for the keys of a namespace: uuidV5(root, namespace). All its collections share it, so that
 * a collection can be renamed without moving its entities. A uuid therefore identifies an entity only within its collection.
 */
export function uuidNamespaceOf(namespace: string): Uint8Array {
  if (lastNamespace?.name !== namespace)
    lastNamespace = { name: namespace, bytes: uuidBytes(uuidV5(rootNamespace, namespace)) };
  return lastNamespace.bytes;
}

let lastNamespace: { readonly name: string; readonly bytes: Uint8Array } | undefined;

/**
 * Computes the uuid of a `_key` in a collection without a shard key. If the key is itself a UUID, this
 * is the key in lower case. Otherwise it is the key's UUIDv5 in the given UUID namespace. Every
 * SDK computes the same value, so no mapping table is needed. For collections in general, use
 * `uuidOfKey` in `@themisdb/sharding`.
 */
export function uuidOfPlainKey(uuidNamespace: Uint8Array, key: string): Uuid {
  if (last?.key === key && last.uuidNamespace === uuidNamespace) return last.uuid;
  const uuid = tryUuid(key) ?? uuidOfName(uuidNamespace, key);
  last = { uuidNamespace, key, uuid };
  return uuid;
}

function uuidOfName(uuidNamespace: Uint8Array, key: string): Uuid {
  if (key.length > keyBytesMax) return uuidV5(uuidNamespace, key);
  for (let i = 0; i < key.length; i++) {
    if (key.charCodeAt(i) > 0x7f) return uuidV5(uuidNamespace, key);
    name[i] = key.charCodeAt(i);
  }
  writeUuidOfKey(uuidNamespace, name, 0, key.length, made, 0);
  return uuidFromBytes(made);
}

const name = new Uint8Array(keyBytesMax);

const made = new Uint8Array(16);

/** Caches the last result, because each layer of the write path computes the UUID of the same key. */
let last: { uuidNamespace: Uint8Array; key: string; uuid: Uuid } | undefined;

/**
 * The hash input buffer, with room for the UUID namespace, a key of at most 254 bytes, and SHA-1
 * padding.
 */
const scratch = new Uint8Array(16 + 256);
let inScratch: Uint8Array | undefined;

/**
 * Like `uuidOfPlainKey` for the UTF-8 key in `source[start, end)`, at most 254 bytes long. Writes the 16
 * bytes of the UUID to `target`.
 */
export function writeUuidOfKey(
  uuidNamespace: Uint8Array,
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  at: number,
): void {
  if (end - start === 36 && tryWriteUuid(source, start, target, at)) return;
  if (uuidNamespace !== inScratch) scratch.set((inScratch = uuidNamespace));
  for (let i = start; i < end; i++) scratch[16 + i - start] = source[i]!;
  sha1InPlace(scratch, 16 + end - start, target, at);
  target[at + 6] = (target[at + 6]! & 0x0f) | 0x50;
  target[at + 8] = (target[at + 8]! & 0x3f) | 0x80;
}
