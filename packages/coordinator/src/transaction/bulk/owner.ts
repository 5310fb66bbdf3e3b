import { utf8Decode } from '@themisdb/base';
import { writeUuid, writeUuidOfKey, writeUuidText } from '@themisdb/protocol';
import {
  hashOfBytes,
  tokenInTenant,
  tokenOf,
  tokenOfBytes,
  tokenOfShardKey,
  uuidOfKey,
} from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import { setU64, tokenBytes } from '@themisdb/storage/format';

const uuidText = new Uint8Array(36);

/** Writes the ring token and the uuid of the entity whose `_key` is `key[start, end)` in UTF-8. */
export type OwnerWriter = (
  key: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  at: number,
) => void;

export function ownerWriter(collection: CollectionInfo): OwnerWriter {
  const { uuidNamespace, colocatedIn, shardKey } = collection;
  if (shardKey !== undefined)
    return (key, start, end, target, at) => {
      const uuid = uuidOfKey(collection, utf8Decode(key.subarray(start, end)));
      setU64(target, at, tokenOf(collection, uuid));
      writeUuid(uuid, target, at + tokenBytes);
    };
  const tenant = colocatedIn === undefined ? undefined : tokenOfShardKey(colocatedIn);
  return (key, start, end, target, at) => {
    writeUuidOfKey(uuidNamespace, key, start, end, target, at + tokenBytes);
    writeUuidText(target, at + tokenBytes, uuidText, 0);
    const token =
      tenant === undefined ? tokenOfBytes(uuidText) : tokenInTenant(tenant, hashOfBytes(uuidText));
    setU64(target, at, token);
  };
}
