import { concatBytes, utf8Encode } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import type { KvOperation } from '@themisdb/kv';
import { getU32, setU32, setU53 } from '../../format/codec/integers.ts';
import {
  KeySpace,
  localShards,
  metaName,
  ownedPrefixBytes,
  rangeOf,
  space,
} from '../../format/keys.ts';

const tag = { manifest: 1, journal: 2, segment: 3, columnNames: 4 } as const;
const columnSection = 252;

/**
 * The keys of a replica's search indexes. They use the shard number plus 2^31, so that Raft snapshots, checksums and
 * splits do not include them, and builds without segments ignore them.
 *
 * | Space | Key after the prefix | Value |
 * |---|---|---|
 * | meta | `a` | the last log index that the journals cover |
 * | index | `[index u32][1]` | the manifest |
 * | index | `[index u32][2][log index u64]` | the journal entry of one batch |
 * | index | `[index u32][3][segment u32][section u8][number u32]` | a block of a segment |
 * | index | `[index u32][3][segment u32][252][name][number u32]` | a page of a column |
 * | index | `[index u32][4]` | the names of the columns |
 */
export class LocalKeys {
  readonly #keys: KeySpace;

  constructor(shard: number) {
    assert(shard < localShards, 'shard numbers have 31 bits');
    this.#keys = new KeySpace(shard + localShards);
  }

  /** The prefix of all keys. */
  all(): Uint8Array {
    return this.#keys.prefix();
  }

  applied(): Uint8Array {
    return this.#keys.meta(metaName.applied);
  }

  /** The prefix of the keys of one index. */
  index(indexId: number): Uint8Array {
    return this.#keys.owned(space.index, indexId);
  }

  manifest(indexId: number): Uint8Array {
    return concatBytes(this.index(indexId), Uint8Array.of(tag.manifest));
  }

  columnNames(indexId: number): Uint8Array {
    return this.#tagged(indexId, tag.columnNames, 0);
  }

  journal(indexId: number, logIndex: number): Uint8Array {
    const key = this.#tagged(indexId, tag.journal, 8);
    setU53(key, ownedPrefixBytes + 1, logIndex);
    return key;
  }

  /** The prefix of the blocks of one segment. */
  segment(indexId: number, segmentId: number): Uint8Array {
    const key = this.#tagged(indexId, tag.segment, 4);
    setU32(key, ownedPrefixBytes + 1, segmentId);
    return key;
  }

  #tagged(indexId: number, of: number, extra: number): Uint8Array {
    const key = new Uint8Array(ownedPrefixBytes + 1 + extra);
    key.set(this.index(indexId));
    key[ownedPrefixBytes] = of;
    return key;
  }
}

/** @param prefix The result of `LocalKeys.segment`. */
export function blockKey(prefix: Uint8Array, section: number, number: number): Uint8Array {
  const key = new Uint8Array(prefix.length + 5);
  key.set(prefix);
  key[prefix.length] = section;
  setU32(key, prefix.length + 1, number);
  return key;
}

/** The prefix of the pages of a column. Its name is JSON, so no name is a prefix of another. */
export function columnPrefix(prefix: Uint8Array, name: string): Uint8Array {
  return concatBytes(prefix, Uint8Array.of(columnSection), utf8Encode(name));
}

export function columnPageKey(prefix: Uint8Array, name: string, number: number): Uint8Array {
  const key = concatBytes(columnPrefix(prefix, name), new Uint8Array(4));
  setU32(key, key.length - 4, number);
  return key;
}

export function segmentIdOf(key: Uint8Array): number {
  return getU32(key, ownedPrefixBytes + 1);
}

export function deletePrefix(prefix: Uint8Array): KvOperation {
  return { type: 'deleteRange', ...rangeOf(prefix) };
}
