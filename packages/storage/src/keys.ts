import { assert, latin1Decode, pooledBytes, prefixEnd } from '@themisdb/base';
import { writeUuid, type Uuid } from '@themisdb/protocol';
import type { KvRange } from '@themisdb/kv';
import { tokenOfBytes } from '@themisdb/sharding';
import { getU32, getU53, getU64, setU32, setU53, setU64 } from './codec/integers.ts';
import type { Timestamp } from './contract/transaction.ts';

/**
 * The one place that knows where things stand in the engine (data format 3; `upgrade/` knows the older
 * ones). Every key starts with `[shard u32][space u8]`; integers are big-endian, so bytewise order is
 * numeric order.
 *
 * | Space | Key after the prefix | Value |
 * |---|---|---|
 * | meta | name, see `metaName` | see the owner of the name |
 * | record | `[collection u32][token u64][uuid 16]` | envelope (`envelope.ts`) |
 * | history | record key after the prefix, then `[~timestamp u64]`: newest first | superseded envelope, or tombstone |
 * | index | `[index u32][tuple of values][token u64][uuid 16]` | see `index/entries.ts` |
 * | placed | `[token u64][claims u32][tuple of values]` | the claim of a unique value: `[token u64][uuid 16]` of its entity |
 * | series | `[collection u32][token u64][uuid 16]`, then as in `series/keys.ts` | points of a time series |
 * | change | `[log index u64]` | the changes of one command (`changes/change-codec.ts`) |
 * | dedup | `[2][token u64][idempotency key]` | remembered answer |
 * | dedup | `[3][expiry timestamp u64][token u64][idempotency key]` | empty |
 *
 * Everything but indexes and the change log is ordered by a token first, or by collection and token: so
 * the range of tokens that one shard gives to another is a few ranges of keys. The token of an entity is
 * the hash of its uuid, that of a claim the hash of what follows it, that of an answer the hash of its key.
 *
 * | txn | `[1][transaction id]` | a transaction over several shards that is prepared here (`participant/`) |
 * | txn | `[2][transaction id]` | one that was decided here |
 *
 * | version | `[version u64][shard u32][log index u64]` | empty: the order of changes over several shards; with one it is that of the log |
 *
 * The other spaces are reserved: text, vector, digest.
 */
export const space = {
  meta: 1,
  record: 2,
  history: 3,
  index: 4,
  text: 5,
  vector: 6,
  series: 7,
  change: 8,
  txn: 9,
  dedup: 10,
  digest: 11,
  placed: 12,
  version: 13,
} as const;

export type Space = (typeof space)[keyof typeof space];

/** Names in meta space: one letter, then an id where there are many. */
export const metaName = {
  /** Format version of the store. */
  format: 'f',
  /** Log index, term and timestamp applied last. */
  applied: 'a',
  /** Next collection and index id. */
  ids: 'i',
  /** `k` + collection u32: catalog entry. */
  collection: 'k',
  /** All named graphs (`catalog/graphs.ts`). */
  graphs: 'g',
  /** All named analyzers (`catalog/analyzers.ts`). */
  analyzers: 'y',
  /** `c` + collection u32: number of entities. */
  count: 'c',
  /** `s` + index u32: statistics, this node's own. */
  statistics: 's',
  /** How much of history and changes has been given up. */
  retention: 'r',
  /** Members of the shard's group as of the applied index; encoded by the replicated log. */
  membership: 'm',
  /** `v` + claims u32: claims that a dropped index or a truncation left behind, to be removed. */
  voidClaims: 'v',
  /** The format an older store had, while it is being brought to this one. */
  upgrade: 'u',
  /** The moment up to which this shard may have served reads of several shards. */
  horizon: 'h',
  /** Token ranges that this shard owns, once it has given or taken one (`transfer/owned.ts`). */
  ownedRanges: 'o',
  /** `w` + version u64: keys of history that came with a range (`history/moved-history.ts`). */
  movedHistory: 'w',
  /** `e` + collection u32: never stored; an open state answers it from memory (`cache/editions.ts`). */
  edition: 'e',
} as const;

const prefixBytes = 5;
export const tokenBytes = 8;
/** `[shard][space][id]`: what keys of record, history and index space start with. */
export const ownedPrefixBytes: number = prefixBytes + 4;
/** Token and uuid, as they stand in record keys, index entries and claims. */
export const ownerBytes: number = tokenBytes + 16;
export const recordKeyBytes: number = prefixBytes + 4 + 8 + 16;
const uuidOffset = prefixBytes + 4 + 8;
const claimIdOffset: number = prefixBytes + tokenBytes;
/** Where the values begin in a claim. */
export const claimPrefixBytes: number = claimIdOffset + 4;
/** Formats 1 and 2 had 0 and 1, without the token. */
const answerTag = { answer: 2, expiry: 3 } as const;

const transactionTag = { prepared: 1, decided: 2 } as const;
export type TransactionRecord = keyof typeof transactionTag;

/** Keys of one shard. Keys it makes are never changed afterwards; small ones share slabs. */
export class KeySpace {
  readonly shard: number;

  constructor(shard: number) {
    assert(shard === shard >>> 0, 'a shard id is a 32-bit number');
    this.shard = shard;
  }

  meta(name: string, id?: number): Uint8Array {
    const key = this.#start(space.meta, 1 + (id === undefined ? 0 : 4));
    key[prefixBytes] = name.charCodeAt(0);
    if (id !== undefined) setU32(key, prefixBytes + 1, id);
    return key;
  }

  record(collectionId: number, token: bigint, uuid: Uuid): Uint8Array {
    const key = this.#start(space.record, recordKeyBytes - prefixBytes);
    setU32(key, prefixBytes, collectionId);
    setU64(key, ownedPrefixBytes, token);
    writeUuid(uuid, key, uuidOffset);
    return key;
  }

  /** The history key of a record key at a version. */
  history(recordKey: Uint8Array, version: Timestamp): Uint8Array {
    assert(recordKey.length === recordKeyBytes, 'history belongs to a record');
    const key = this.#start(space.history, recordKey.length - prefixBytes + 8);
    key.set(recordKey.subarray(prefixBytes), prefixBytes);
    setU64(key, recordKey.length, ~version);
    return key;
  }

  change(index: number): Uint8Array {
    const key = this.#start(space.change, 8);
    setU53(key, prefixBytes, index);
    return key;
  }

  /** Where the changes of a command stand in the order of versions. */
  changeAt(version: Timestamp, index: number): Uint8Array {
    const key = this.#start(space.version, 20);
    setU64(key, prefixBytes, version);
    setU32(key, prefixBytes + 8, this.shard);
    setU53(key, prefixBytes + 12, index);
    return key;
  }

  /** Before all changes of a version. */
  version(version: Timestamp): Uint8Array {
    const key = this.#start(space.version, 8);
    setU64(key, prefixBytes, version);
    return key;
  }

  /** The claim that goes with an entry of a unique index. */
  claim(claimsId: number, entryKey: Uint8Array): Uint8Array {
    return this.claimOfTuple(claimsId, entryKey, entryKey.length - ownerBytes);
  }

  /** The claim of the values that stand in `entryKey` from its index id to `end`. */
  claimOfTuple(claimsId: number, entryKey: Uint8Array, end: number): Uint8Array {
    assert(entryKey[4] === space.index, 'a claim goes with an index entry');
    const key = this.#start(space.placed, tokenBytes + 4 + end - ownedPrefixBytes);
    setU32(key, claimIdOffset, claimsId);
    for (let from = ownedPrefixBytes, to = claimIdOffset + 4; from < end; from++, to++)
      key[to] = entryKey[from]!;
    setU64(key, prefixBytes, tokenOfBytes(key.subarray(claimIdOffset)));
    return key;
  }

  /** `place`: token and idempotency key, see `answerPlace`. */
  answer(place: Uint8Array): Uint8Array {
    const key = this.#start(space.dedup, 1 + place.length);
    key[prefixBytes] = answerTag.answer;
    key.set(place, prefixBytes + 1);
    return key;
  }

  answerExpiry(expires: Timestamp, place: Uint8Array): Uint8Array {
    const key = this.#start(space.dedup, 9 + place.length);
    key[prefixBytes] = answerTag.expiry;
    setU64(key, prefixBytes + 1, expires);
    key.set(place, prefixBytes + 9);
    return key;
  }

  /** Where a transaction over several shards stands that is prepared, or was decided, here. */
  transaction(kind: TransactionRecord, id: string): Uint8Array {
    const key = this.#start(space.txn, 1 + id.length);
    key[prefixBytes] = transactionTag[kind];
    for (let i = 0; i < id.length; i++) key[prefixBytes + 1 + i] = id.charCodeAt(i);
    return key;
  }

  /** Prefix of all entries of an index, or records (or history) of a collection. */
  owned(of: Space, id: number): Uint8Array {
    const key = this.#start(of, 4);
    setU32(key, prefixBytes, id);
    return key;
  }

  whole(of: Space): Uint8Array {
    return this.#start(of, 0);
  }

  /** The prefix of every key of the shard. */
  prefix(): Uint8Array {
    return this.#start(space.meta, 0).subarray(0, 4);
  }

  #start(of: Space, extra: number): Uint8Array {
    const key = pooledBytes(prefixBytes + extra);
    setU32(key, 0, this.shard);
    key[4] = of;
    return key;
  }
}

/** All keys that start with `prefix`. */
export function rangeOf(prefix: Uint8Array): Required<KvRange> & {
  readonly gte: Uint8Array;
  readonly lt: Uint8Array;
} {
  return { gte: prefix, lt: prefixEnd(prefix)! };
}

/** Where the uuid stands in a record key. */
export function uuidOffsetInRecordKey(): number {
  return uuidOffset;
}

/** The space byte of a key. */
export function spaceOf(key: Uint8Array): number {
  return key[4]!;
}

/** The collection or index id of a key in record, history or index space, the claims id of a claim. */
export function ownerOf(key: Uint8Array): number {
  return getU32(key, key[4] === space.placed ? claimIdOffset : prefixBytes);
}

/** What a key of `changeAt` says. */
export function changeOfKey(key: Uint8Array): {
  readonly version: Timestamp;
  readonly shard: number;
  readonly index: number;
} {
  return {
    version: getU64(key, prefixBytes),
    shard: getU32(key, prefixBytes + 8),
    index: getU53(key, prefixBytes + 12),
  };
}

/** What a key in txn space is about. */
export function transactionOf(key: Uint8Array): { kind: TransactionRecord; id: string } {
  const kind = key[prefixBytes] === transactionTag.prepared ? 'prepared' : 'decided';
  return { kind, id: keyText(key.subarray(prefixBytes + 1)) };
}

/** Whether a key is in meta space and has that name. */
export function isMeta(key: Uint8Array, name: string): boolean {
  return key[4] === space.meta && key[prefixBytes] === name.charCodeAt(0);
}

/** The id of a key in meta space whose name has one. */
export function idAtEnd(key: Uint8Array): number {
  assert(key[4] === space.meta && key.length === prefixBytes + 5, 'the name has no id');
  return getU32(key, key.length - 4);
}

/**
 * A key as a string of one character a byte: what maps and sets of keys are made of. Strings of this
 * kind compare like the bytes.
 */
export type KeyText = string & { readonly __keyText: unique symbol };

export function keyText(key: Uint8Array): KeyText {
  return latin1Decode(key) as KeyText;
}

export function keyBytes(text: KeyText): Uint8Array {
  const key = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i++) key[i] = text.charCodeAt(i);
  return key;
}
