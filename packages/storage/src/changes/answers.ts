import { assert, objectFrom, pooledBytes, utf8Encode, type ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { RememberedAnswer, Timestamp } from '../contract/transaction.ts';
import { tokenOfBytes } from '@themisdb/sharding';
import { setU64 } from '../codec/integers.ts';
import { openValue, sealValue } from '../catalog/catalog-codec.ts';
import { formatTimestamp, msOfTimestamp, timestampOfMs, tryTimestamp } from '../timestamp.ts';

/** Bytes of an idempotency key. */
export const answerKeyBytesMax = 1024;

/** A write asks four times: to look for an answer, to remember, to validate and to write its own. */
const recentPlaces = new Map<string, Uint8Array>();
const recentPlacesMax = 512;

/**
 * Where the answer to a request stands: the token of its idempotency key, then the key. So answers
 * follow their range of tokens to another shard. INVALID_FIELD.
 */
export function answerPlace(key: string): Uint8Array {
  const known = recentPlaces.get(key);
  if (known !== undefined) return known;
  const name = utf8Encode(key);
  if (name.length > 0 && name.length <= answerKeyBytesMax) {
    if (recentPlaces.size === recentPlacesMax) recentPlaces.clear();
    const place = placeOfName(name);
    recentPlaces.set(key, place);
    return place;
  }
  throw themisError('INVALID_FIELD', {
    message: `an idempotency key must have 1 to ${answerKeyBytesMax} bytes; given were ${name.length}`,
  });
}

/**
 * A key that ends in `@` and the uuid of an entity has the token of that entity. A write and its answer then
 * stand on one shard, which commits them without asking another.
 */
function hashedPart(name: Uint8Array): Uint8Array {
  return name.length > uuidLength && name[name.length - uuidLength - 1] === atSign
    ? name.subarray(-uuidLength)
    : name;
}

const uuidLength = 36;
const atSign = 0x40;

export function placeOfName(name: Uint8Array): Uint8Array {
  const place = pooledBytes(8 + name.length);
  setU64(place, 0, tokenOfBytes(hashedPart(name)));
  place.set(name, 8);
  return place;
}

export interface StoredAnswer extends RememberedAnswer {
  readonly timestamp: Timestamp;
  readonly expires: Timestamp;
}

export function encodeAnswer(answer: StoredAnswer): Uint8Array {
  const { fingerprint, body, timestamp, expires } = answer;
  assert(expires >= timestamp, 'an answer does not expire before it is given');
  const version = formatTimestamp(timestamp);
  return sealValue(objectFrom({ fingerprint, body, version, expiresMs: msOfTimestamp(expires) }));
}

export function decodeAnswer(bytes: Uint8Array): StoredAnswer {
  const stored = openValue(bytes, 'a remembered answer') as ValueObject;
  return {
    fingerprint: stored['fingerprint'] as string,
    body: stored['body']!,
    timestamp: tryTimestamp(stored['version'] as string)!,
    expires: timestampOfMs(stored['expiresMs'] as number),
  };
}
