import { assert, latin1Decode, pooledBytes, prefixEnd } from '@themisdb/base';
import { writeUuid, type Uuid } from '@themisdb/protocol';
import { type KvRange, copyBytes } from '@themisdb/kv';
import { hashOfBytes, tokenInTenant, tokenOfBytes } from '@themisdb/sharding';
import { getU32, getU53, getU64, setU32, setU53, setU64 } from './codec/integers.ts';
import type { Timestamp } from '../contract/transaction.ts';

/**
 * The key layout of data format 11. Every key starts with `[shard u32][space u8]`. Integers are
 * big-endian, so byte order equals numeric order. "Token" means ring token.
 *
 * | Space | Key after the prefix | Value |
 * |---|---|---|
 * | meta | name, see `metaName` | depends on the name |
 * | record | `[collection u32][token u64][uuid 16]` | envelope (`envelope.ts`) |
 * | history | as for record, then `[~timestamp u64]`: newest first | old envelope, or tombstone |
 * | index | `[index u32][tuple of values][token u64][uuid 16]` | see `index/entries.ts` |
 * | placed | `[index u32][token u64][tuple of values]` | claim: `[token u64][uuid 16]` of its entity |
 * | placed | `[index u32][token u64][tuple of values][token u64][uuid 16]` | global entry: as for index |
 * | series | `[collection u32][token u64][uuid 16]`, then see `series/keys.ts` | time series points |
 * | change | `[version u64][shard u32][log index u64]` | the changes of one command (`change-codec.ts`) |
 * | dedup | `[2][token u64][idempotency key]` | idempotency record |
 * | dedup | `[3][expiry timestamp u64][2][token u64][idempotency key]` | empty: expiry entry |
 * | dedup | `[4 + slot][token u64][period u32][idempotency key]` | record of a timed key (`timed-keys.ts`) |
 * | staged | `[staging id u64]`, then a key without its shard | its future value (`participant/staging-areas.ts`) |
 * | loaded | `[version u64][staging id u64][last ordinal u64]` | a page of the changes of a load |
 * | txn | `[1][transaction id]` | a transaction prepared on this shard |
 * | txn | `[2][transaction id]` | a commit decision of this shard |
 *
 * A claim is the entry that reserves one value of a unique index for one entity.
 * A global entry is the copy of an entry of a global index. Its token is the hash of its first value.
 *
 * Records, history, points, claims and idempotency records are ordered by token, within a collection where
 * there is one. A token range that moves between shards therefore maps to a few key ranges.
 *
 * - The token of an entity is the hash of its uuid.
 * - The token of a claim is the hash of its values.
 * - The token of an idempotency record is the hash of the idempotency key.
 *
 * If a collection has a shard key, its value determines the upper half of an entity's token. The same holds
 * for a claim whose values include the shard key. If a collection has a `Home`, the tokens in its keys are scaled into it.
 *
 * The spaces text, vector and digest are reserved. Shard numbers from 2^31 on hold data that is local to a replica
 * (`index/segments/local-keys.ts`).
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
  staged: 13,
  loaded: 14,
} as const;

export type Space = (typeof space)[keyof typeof space];

/** Names in the meta space: one letter, followed by an id if the name has several entries. */
export const metaName = {
  /** Format version of the store. */
  format: 'f',
  /** Log index, term and timestamp applied last. */
  applied: 'a',
  /** The counters of ids and oids. */
  ids: 'i',
  /** `k` + collection u32: catalog entry. */
  collection: 'k',
  /** All named graphs (`catalog/graphs.ts`). */
  graphs: 'g',
  /** All named analyzers (`catalog/analyzers.ts`). */
  analyzers: 'y',
  /** The names of the co-located namespaces. */
  colocated: 'n',
  /** `c` + collection u32: number of entities. */
  count: 'c',
  /** `F` + page u32: a part of the bitmap of deleted catalog entries (`catalog/forgotten.ts`). */
  forgotten: 'F',
  /** `s` + index u32: index statistics, local to this node. */
  statistics: 's',
  /** `S` + index u32: the statistics of entries that a command links. The same command deletes the key. */
  linkedStatistics: 'S',
  /** The version of a two-phase commit that adds nothing to this shard's change log. The same command deletes the key. */
  commitVersion: 'V',
  /** `b` + index u32: the position of an unfinished index build (`log/build-positions.ts`). */
  indexBuild: 'b',
  /** The watermarks of garbage collection (`retained.ts`). */
  retention: 'r',
  /** Members of the shard's group as of the applied index; encoded by the replicated log. */
  membership: 'm',
  /** The read timestamp limit (`participant/read-timestamp-limit.ts`). */
  readLimit: 'h',
  /** `t` + shard u32 + collection mask u32: the last commit shared with that shard (`participant/shared-commits.ts`). */
  sharedCommit: 't',
  /** The token ranges that this shard owns, stored once any range has moved (`owned-ranges.ts`). */
  ownedRanges: 'o',
  /** `O` + shard u32: the version at which this shard last took over a range from that one. */
  lastTransfer: 'O',
  /** `T` + shard u32: replaces `lastTransfer` for a range within one tenant. */
  lastTenantTransfer: 'T',
  /**
   * `x` + name: a cluster metadata record (`log/metadata-records.ts`). The key `x` alone holds the time
   * of the last change.
   */
  metadata: 'x',
  /** `w` + version u64: the history keys that arrived with a range move (`mvcc/moved-history.ts`). */
  movedHistory: 'w',
  /** `W` + history key: an old version that arrived with a split (`mvcc/moved-history.ts`). */
  inheritedHistory: 'W',
  /** Present while a new shard holds the copy that a split is making (`participant/splits.ts`). */
  stagedCopy: 'p',
  /** Present while index entries remain that a split gave away (`participant/disowned-entries.ts`). */
  disowned: 'z',
  /** The leader's state for its successor (`participant/handover.ts`). The same command deletes the key. */
  handover: 'H',
  /** `e` + collection u32: a virtual key, served from memory (`mvcc/collection-versions.ts`). */
  collectionVersion: 'e',
} as const;

/** The first shard number of data that is local to a replica. */
export const localShards: number = 2 ** 31;

const prefixBytes = 5;
export const tokenBytes = 8;
/** The length of `[shard][space][id]`, the prefix of keys in the record, history and index spaces. */
export const ownedPrefixBytes: number = prefixBytes + 4;
/**
 * The length of the bytes that identify an entity in record keys and index entries: its ring token and its
 * uuid.
 */
export const ownerBytes: number = tokenBytes + 16;
/** The length of `[shard][staged][staging id][space][id]`. */
export const stagedPrefixBytes: number = prefixBytes + 8 + 5;
export const recordKeyBytes: number = prefixBytes + 4 + 8 + 16;
const uuidOffset = prefixBytes + 4 + 8;
/** The offset of the indexed values in the key of a claim, the entry that reserves a unique value. */
export const claimPrefixBytes: number = ownedPrefixBytes + tokenBytes;

/** The first byte of a key in the dedup space. */
export const idempotencyTag = { record: 2, expiry: 3, firstSlot: 4 } as const;

const transactionTag = { prepared: 1, decided: 2 } as const;
export type TransactionRecord = keyof typeof transactionTag;

/** Builds the keys of one shard. Keys must not be modified, because small ones share pooled buffers. */
export class KeySpace {
  #definition: Uint8Array | undefined;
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

  /** The text of the key of a collection's definition. */
  definitionText(collectionId: number): KeyText {
    const key = (this.#definition ??= this.meta(metaName.collection, 0).slice());
    setU32(key, prefixBytes + 1, collectionId);
    return keyText(key);
  }

  record(collectionId: number, token: bigint, uuid: Uuid): Uint8Array {
    const key = this.#start(space.record, recordKeyBytes - prefixBytes);
    setU32(key, prefixBytes, collectionId);
    setU64(key, ownedPrefixBytes, token);
    writeUuid(uuid, key, uuidOffset);
    return key;
  }

  /** The record key of the entity that owns an index entry, whose key ends with the entity's token and uuid. */
  recordOfEntry(
    collectionId: number,
    entryKey: Uint8Array,
    end: number = entryKey.length,
  ): Uint8Array {
    const key = this.#start(space.record, recordKeyBytes - prefixBytes);
    setU32(key, prefixBytes, collectionId);
    copyBytes(entryKey, end - ownerBytes, end, key, ownedPrefixBytes);
    return key;
  }

  /** The history key of a record key at a version. */
  history(recordKey: Uint8Array, version: Timestamp): Uint8Array {
    assert(recordKey.length === recordKeyBytes, 'history belongs to a record');
    const key = this.#start(space.history, recordKey.length - prefixBytes + 8);
    copyBytes(recordKey, prefixBytes, recordKey.length, key, prefixBytes);
    setU64(key, recordKey.length, ~version);
    return key;
  }

  /** The key of a command's changes. Version order can differ from log order. */
  change(version: Timestamp, index: number): Uint8Array {
    const key = this.#start(space.change, 20);
    setU64(key, prefixBytes, version);
    setU32(key, prefixBytes + 8, this.shard);
    setU53(key, prefixBytes + 12, index);
    return key;
  }

  /** A bound that sorts before all changes of a version. */
  version(version: Timestamp): Uint8Array {
    const key = this.#start(space.change, 8);
    setU64(key, prefixBytes, version);
    return key;
  }

  /**
   * Returns the key of the claim that reserves the values of a unique index entry. If `isLocal` is set, the
   * claim is stored on the same shard as the entity.
   */
  claim(entryKey: Uint8Array, isLocal: boolean): Uint8Array {
    const end = entryKey.length - ownerBytes;
    return this.claimOfTuple(entryKey, end, isLocal ? getU64(entryKey, end) : undefined);
  }

  /**
   * Returns the key of the claim that reserves the values in `entryKey`, which end at the offset `end`.
   * @param near If given, the claim is stored with the entities whose shard key value has this ring token.
   */
  claimOfTuple(entryKey: Uint8Array, end: number, near?: bigint): Uint8Array {
    const key = this.#placed(entryKey, end);
    const tuple = key.subarray(claimPrefixBytes);
    const token =
      near === undefined ? tokenOfBytes(tuple) : tokenInTenant(near, hashOfBytes(tuple));
    setU64(key, ownedPrefixBytes, token);
    return key;
  }

  /**
   * Converts the key of an index entry, or a prefix of it, to the key of its global entry.
   * @param firstValueEnd The offset in `entryKey` at which the first indexed value ends.
   */
  globalEntry(entryKey: Uint8Array, firstValueEnd: number): Uint8Array {
    const key = this.#placed(entryKey, entryKey.length);
    const hashedEnd = claimPrefixBytes + firstValueEnd - ownedPrefixBytes;
    setU64(key, ownedPrefixBytes, tokenOfBytes(key.subarray(claimPrefixBytes, hashedEnd)));
    return key;
  }

  /** The inverse of `globalEntry`. */
  entryOfGlobal(indexId: number, globalKey: Uint8Array): Uint8Array {
    const key = this.#start(space.index, 4 + globalKey.length - claimPrefixBytes);
    setU32(key, prefixBytes, indexId);
    key.set(globalKey.subarray(claimPrefixBytes), ownedPrefixBytes);
    return key;
  }

  /**
   * Copies an index key up to `end` into the `placed` key space, where entries are distributed by value. The
   * caller fills in the ring token.
   */
  #placed(entryKey: Uint8Array, end: number): Uint8Array {
    assert(entryKey[4] === space.index, 'a placed key goes with an index entry');
    const key = this.#start(space.placed, tokenBytes + 4 + end - ownedPrefixBytes);
    setU32(key, prefixBytes, ownerOf(entryKey));
    for (let from = ownedPrefixBytes, to = claimPrefixBytes; from < end; from++, to++)
      key[to] = entryKey[from]!;
    return key;
  }

  /** Returns the key of an idempotency record. `suffix` is the result of `idempotencySuffix`. */
  idempotencyRecord(suffix: Uint8Array): Uint8Array {
    const key = this.#start(space.dedup, suffix.length);
    key.set(suffix, prefixBytes);
    return key;
  }

  idempotencyExpiry(expires: Timestamp, suffix: Uint8Array): Uint8Array {
    const key = this.#start(space.dedup, 9 + suffix.length);
    key[prefixBytes] = idempotencyTag.expiry;
    setU64(key, prefixBytes + 1, expires);
    key.set(suffix, prefixBytes + 9);
    return key;
  }

  /** The key of the prepare record or commit decision of a distributed transaction. */
  transaction(kind: TransactionRecord, id: string): Uint8Array {
    const key = this.#start(space.txn, 1 + id.length);
    key[prefixBytes] = transactionTag[kind];
    for (let i = 0; i < id.length; i++) key[prefixBytes + 1 + i] = id.charCodeAt(i);
    return key;
  }

  /** Prefix of all entries of an index, or records (or history) of a collection. */
  owned(of: number, id: number): Uint8Array {
    const key = this.#start(of, 4);
    setU32(key, prefixBytes, id);
    return key;
  }

  /** The history key of the tombstone that ends a version. It does not depend on the time of the removal. */
  tombstone(recordKey: Uint8Array, removedVersion: Timestamp): Uint8Array {
    return this.history(recordKey, removedVersion + 1n);
  }

  /** The prefix of a staging area, or the place in it of a key or a region. */
  staged(id: bigint, key: Uint8Array = this.prefix()): Uint8Array {
    const out = this.#start(space.staged, 8 + key.length - 4);
    setU64(out, prefixBytes, id);
    out.set(key.subarray(4), prefixBytes + 8);
    return out;
  }

  /** The region with the changes of a staging area that was linked at `version`. */
  loaded(version: Timestamp, id: bigint): Uint8Array {
    const key = this.#start(space.loaded, 16);
    setU64(key, prefixBytes, version);
    setU64(key, prefixBytes + 8, id);
    return key;
  }

  whole(of: Space): Uint8Array {
    return this.#start(of, 0);
  }

  /** The prefix of every key of the shard. */
  prefix(): Uint8Array {
    return this.#start(space.meta, 0).subarray(0, 4);
  }

  #start(of: number, extra: number): Uint8Array {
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

/** The offset of the uuid in a record key. */
export function uuidOffsetInRecordKey(): number {
  return uuidOffset;
}

/**
 * Returns the length of the prefix that a key shares with the other keys of its collection or index, or else of its key
 * space. Every stored key is longer than this prefix.
 */
export function regionBytesOf(key: Uint8Array): number {
  const of = key[4];
  if (of === space.staged) return stagedPrefixBytes;
  if (of === space.loaded) return prefixBytes + 16;
  const isOwned =
    of === space.record ||
    of === space.index ||
    of === space.history ||
    of === space.series ||
    of === space.placed;
  return isOwned ? ownedPrefixBytes : prefixBytes;
}

/** Whether a key holds the current version of an entity. */
export function isRecordKey(key: Uint8Array): boolean {
  return key[4] === space.record && key.length === recordKeyBytes;
}

/** The space byte of a key. */
export function spaceOf(key: Uint8Array): number {
  return key[4]!;
}

export function spaceOfText(key: KeyText): number {
  return key.charCodeAt(4);
}

/**
 * Returns the id that a key contains: the collection id of a record or an old version, the index id of an
 * index entry, a claim or a global entry.
 */
export function ownerOf(key: Uint8Array): number {
  return getU32(key, prefixBytes);
}

/** Decodes a key made by `change`. */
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

/** Decodes a key in the txn space. */
export function transactionOf(key: Uint8Array): { kind: TransactionRecord; id: string } {
  const kind = key[prefixBytes] === transactionTag.prepared ? 'prepared' : 'decided';
  return { kind, id: keyText(key.subarray(prefixBytes + 1)) };
}

/** Whether a key is in meta space and has that name. */
export function isMeta(key: Uint8Array, name: string): boolean {
  return key[4] === space.meta && key[prefixBytes] === name.charCodeAt(0);
}

/** Whether a key is that of a collection's definition. The key of an advisory lock begins like one. */
export function isDefinitionKey(key: Uint8Array): boolean {
  return isMeta(key, metaName.collection) && key.length === prefixBytes + 5;
}

/** Returns the id at the end of a meta key, for names that are followed by an id. */
export function idAtEnd(key: Uint8Array): number {
  assert(key[4] === space.meta && key.length === prefixBytes + 5, 'the name has no id');
  return getU32(key, key.length - 4);
}

/**
 * A key as a string with one character per byte, for use in maps and sets. These strings sort in the
 * same order as the bytes.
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

/** The half-open key range [gte, lt), with bounds in `KeyText` form. */
export interface TextRange {
  readonly gte: KeyText;
  readonly lt: KeyText;
}

export function textRangeOf(prefix: Uint8Array): TextRange {
  const { gte, lt } = rangeOf(prefix);
  return { gte: keyText(gte), lt: keyText(lt) };
}
