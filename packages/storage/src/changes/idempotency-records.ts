import {
  assert,
  makeObject,
  pooledBytes,
  utf8Encode,
  type ValueObject,
  latin1Decode,
} from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { tokenOfBytes } from '@themisdb/sharding';
import type { IdempotencyRecord, Timestamp } from '../contract/transaction.ts';
import { getU64, setU64 } from '../format/codec/integers.ts';
import { openValue, sealValue } from '../format/sealed-value.ts';
import {
  formatTimestamp,
  msOfTimestamp,
  timestampOfMs,
  tryTimestamp,
} from '../format/timestamp.ts';

/** The maximum length of an idempotency key. */
export const idempotencyKeyBytesMax = 1024;

/**
 * Caches recent results of `idempotencySuffix`, because each write needs its result four times: for lookup,
 * buffering, validation and encoding.
 */
const recentSuffixes = new Map<string, Uint8Array>();
const recentSuffixesMax = 512;

/**
 * Returns the last part of an idempotency record's storage key: a ring token, which determines the shard,
 * followed by the idempotency key. With this layout, a range move carries the records along.
 * @throws INVALID_FIELD
 */
export function idempotencySuffix(key: string): Uint8Array {
  const known = recentSuffixes.get(key);
  if (known !== undefined) return known;
  const name = utf8Encode(key);
  if (name.length > 0 && name.length <= idempotencyKeyBytesMax) {
    if (recentSuffixes.size === recentSuffixesMax) recentSuffixes.clear();
    const suffix = suffixOfName(name);
    recentSuffixes.set(key, suffix);
    return suffix;
  }
  throw themisError('INVALID_FIELD', {
    message: `an idempotency key must have 1 to ${idempotencyKeyBytesMax} bytes, but has ${name.length}`,
  });
}

/**
 * Returns the ring token that determines which shard stores an idempotency key. If the key ends in `@`
 * followed by a uuid or a ring token, the record is stored with that entity or at that token. A write and its
 * idempotency record can thus share a shard, which avoids a two-phase commit.
 */
function tokenOfName(name: Uint8Array): bigint {
  if (name[name.length - uuidLength - 1] === atSign)
    return tokenOfBytes(name.subarray(-uuidLength));
  if (name[name.length - tokenLength - 1] === atSign) {
    const digits = latin1Decode(name.subarray(-tokenLength));
    if (/^[0-9a-f]+$/.test(digits)) return BigInt(`0x${digits}`);
  }
  return tokenOfBytes(name);
}

const uuidLength = 36;
const tokenLength = 16;
const atSign = 0x40;

export function suffixOfName(name: Uint8Array): Uint8Array {
  const suffix = pooledBytes(8 + name.length);
  setU64(suffix, 0, tokenOfName(name));
  suffix.set(name, 8);
  return suffix;
}

export interface StoredIdempotencyRecord extends IdempotencyRecord {
  readonly timestamp: Timestamp;
  readonly expires: Timestamp;
}

export function encodeIdempotencyRecord(idempotencyRecord: StoredIdempotencyRecord): Uint8Array {
  const { fingerprint, body, timestamp, expires } = idempotencyRecord;
  assert(expires >= timestamp, 'an idempotency record expires after it was written');
  const stored = makeObject();
  stored['fingerprint'] = fingerprint;
  stored['body'] = body;
  stored['version'] = formatTimestamp(timestamp);
  stored['expiresMs'] = msOfTimestamp(expires);
  return sealValue(stored);
}

export function decodeIdempotencyRecord(bytes: Uint8Array): StoredIdempotencyRecord {
  const stored = openValue(bytes, 'an idempotency record') as ValueObject;
  return {
    fingerprint: stored['fingerprint'] as string,
    body: stored['body']!,
    timestamp: tryTimestamp(stored['version'] as string)!,
    expires: timestampOfMs(stored['expiresMs'] as number),
  };
}

/** Returns the ring token at which the record of an idempotency key is stored. @throws INVALID_FIELD */
export function idempotencyToken(key: string): bigint {
  return getU64(idempotencySuffix(key), 0);
}
