import { ByteWriter, crc32c, pooledBytes, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { decodeValue } from './codec/decode.ts';
import { encodeValue } from './codec/encode.ts';
import { getU32, setU32 } from './codec/integers.ts';
import { defaultLimits } from './limits.ts';

/** Encodes a value as msgpack with a checksum, the format of catalog entries and other metadata. */
export function sealValue(value: Value): Uint8Array {
  const writer = new ByteWriter(scratch);
  writer.u32(0);
  encodeValue(writer, value, sealedLimits);
  const { bytes, length } = writer;
  setU32(bytes, 0, crc32c(bytes, 4, length));
  const out = pooledBytes(length);
  out.set(writer.subarray());
  return out;
}

const scratch = new Uint8Array(4096);

const sealedLimits = { ...defaultLimits, depthMax: 1000 };

/** Reverses `sealValue`. @throws DATA_CORRUPT, naming `what`, if the checksum is wrong. */
export function openValue(sealed: Uint8Array, what: string): Value {
  if (sealed.length > 4 && getU32(sealed, 0) === crc32c(sealed, 4)) return decodeValue(sealed, 4);
  throw themisError('DATA_CORRUPT', { message: `${what} failed its checksum` });
}
