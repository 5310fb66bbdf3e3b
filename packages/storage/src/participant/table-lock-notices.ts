// An owner announces the table locks that exclude writers, so that a statement in a session process can wait for them in advance.
// No guarantee depends on that, and a mirror misses the locks from before its start.
import { utf8Decode, utf8Encode, type ByteReader } from '@themisdb/base';
import type { KvMirrors } from '@themisdb/kv';
import { conflictsOf, lockModes, type LockModes } from '../commit/lock-modes.ts';
import { keyBytes, keyText, type KeySpace, type KeyText } from '../format/keys.ts';

/** The modes that a holder now has on a key. */
export interface LockChange {
  readonly id: string;
  readonly session: string;
  readonly key: KeyText;
  readonly modes: LockModes;
}

export type LockListener = (
  holder: Pick<LockChange, 'id' | 'session'>,
  key: KeyText,
  before: LockModes,
  after: LockModes,
) => void;

const excludingWriters = conflictsOf(lockModes.intent);
const idBytes = 4;

export function announceTableLocks(mirrors: KvMirrors, keys: KeySpace): LockListener {
  const tablePrefix = keys.definitionText(0).slice(0, -idBytes);
  return ({ id, session }, key, before, after) => {
    if (((before ^ after) & excludingWriters) === 0 || !key.startsWith(tablePrefix)) return;
    mirrors.announce(keys.shard, (out) => {
      for (const bytes of [utf8Encode(id), utf8Encode(session), keyBytes(key)]) out.sized(bytes);
      out.varint(after & excludingWriters);
    });
  };
}

export function readLockChange(from: ByteReader): LockChange {
  const [id, session] = [utf8Decode(from.sized()), utf8Decode(from.sized())];
  return { id, session, key: keyText(from.sized()), modes: from.varint() };
}
