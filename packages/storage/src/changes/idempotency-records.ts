import { assert, latin1Decode, pooledBytes, utf8Encode, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { tokenOfBytes } from '@themisdb/sharding';
import type { IdempotencyRecord, Timestamp } from '../contract/transaction.ts';
import { getU32, getU64, setU32, setU64 } from '../format/codec/integers.ts';
import { openValue, sealValue } from '../format/sealed-value.ts';
import { msOfTimestamp, timestampOfMs } from '../format/timestamp.ts';
import { periodOfName, tagOfPeriod } from '../format/timed-keys.ts';
import { idempotencyTag, type KeySpace } from '../format/keys.ts';

/** The maximum length of an idempotency key. */
const idempotencyKeyBytesMax = 1024;

/**
 * Caches recent results of `idempotencySuffix`, because each write needs its result four times: for lookup,
 * buffering, validation and encoding.
 */
const recentSuffixes = new Map<string, Uint8Array>();
const recentSuffixesMax = 512;

/**
 * Returns the last part of an idempotency record's storage key: a tag, the ring token that determines the shard,
 * the period of a timed key, and the key. With this layout, a range move carries the records along.
 * @throws INVALID_FIELD
 */
export function idempotencySuffix(key: string): Uint8Array {
  const known = recentSuffixes.get(key);
  if (known !== undefined) return known;
  const name = pooledUtf8(key);
  if (name.length > 0 && name.length <= idempotencyKeyBytesMax) {
    if (recentSuffixes.size === recentSuffixesMax) recentSuffixes.clear();
    const suffix = suffixOfName(name, periodOfName(key));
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

function suffixOfName(name: Uint8Array, period: number | undefined): Uint8Array {
  const suffix = pooledBytes((period === undefined ? 9 : 13) + name.length);
  suffix[0] = period === undefined ? idempotencyTag.record : tagOfPeriod(period);
  setU64(suffix, 1, tokenOfName(name));
  if (period !== undefined) setU32(suffix, 9, period);
  suffix.set(name, suffix.length - name.length);
  return suffix;
}

/** Keys are almost always ASCII, and too long for V8 to allocate their bytes cheaply. */
function pooledUtf8(text: string): Uint8Array {
  const out = pooledBytes(text.length);
  for (let i = 0; i < text.length; i++)
    if ((out[i] = text.charCodeAt(i)) > 0x7f) return utf8Encode(text);
  return out;
}

/** Returns the period of a timed key, and undefined for any other. @throws INVALID_FIELD */
export function idempotencyPeriod(key: string): number | undefined {
  const suffix = idempotencySuffix(key);
  return suffix[0] === idempotencyTag.record ? undefined : getU32(suffix, 9);
}

/** Returns the expiry entry of a stored record on the shard of `keys`. The record of a timed key has none. */
export function expiryEntryOf(
  keys: KeySpace,
  key: Uint8Array,
  value: Uint8Array,
): Uint8Array | undefined {
  const suffix = key.subarray(5);
  return suffix[0] === idempotencyTag.record
    ? keys.idempotencyExpiry(decodeIdempotencyRecord(value).expires, suffix)
    : undefined;
}

export interface StoredIdempotencyRecord extends IdempotencyRecord {
  readonly timestamp: Timestamp;
  readonly expires: Timestamp;
}

export function encodeIdempotencyRecord(idempotencyRecord: StoredIdempotencyRecord): Uint8Array {
  const { fingerprint, body, timestamp, expires } = idempotencyRecord;
  assert(expires >= timestamp, 'an idempotency record expires after it was written');
  const ms = msOfTimestamp(timestamp);
  return sealValue([
    fingerprint,
    body,
    ms,
    Number(timestamp - timestampOfMs(ms)),
    msOfTimestamp(expires) - ms,
  ]);
}

export function decodeIdempotencyRecord(bytes: Uint8Array): StoredIdempotencyRecord {
  const [fingerprint, body, ms, counter, lifeMs] = openValue(bytes, 'an idempotency record') as [
    string,
    Value,
    number,
    number,
    number,
  ];
  return {
    fingerprint,
    body,
    timestamp: timestampOfMs(ms) + BigInt(counter),
    expires: timestampOfMs(ms + lifeMs),
  };
}

/** Returns the ring token at which the record of an idempotency key is stored. @throws INVALID_FIELD */
export function idempotencyToken(key: string): bigint {
  return getU64(idempotencySuffix(key), 1);
}
