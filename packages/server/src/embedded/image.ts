// An image has the keys and values of a memory engine: a header with the version of ThemisDB, each key and value with
// its length in 32 bits, and a CRC-32 of all that. Only the same version reads it.
import { crc32 } from 'node:zlib';
import { makeMemoryEngine, type KvEngine, type KvWrite } from '@themisdb/kv';
import { themisError, version } from '@themisdb/protocol';

const header = Buffer.from(`ThemisDB image ${version}\n`);

export async function imageOf(engine: KvEngine): Promise<Uint8Array> {
  const parts: Uint8Array[] = [];
  for await (const entries of engine.scan({}))
    for (const { key, value } of entries) parts.push(key, value);
  const image = Buffer.alloc(
    parts.reduce((sum, { length }) => sum + 4 + length, header.length + 4),
  );
  let at = header.copy(image);
  for (const part of parts) {
    at = image.writeUInt32LE(part.length, at);
    image.set(part, at);
    at += part.length;
  }
  image.writeUInt32LE(crc32(image.subarray(0, at)), at);
  return image;
}

/** @throws FORMAT_UNKNOWN, DATA_CORRUPT */
export async function engineOf(given: Uint8Array): Promise<KvEngine> {
  if (!ArrayBuffer.isView(given) || !header.equals(given.subarray(0, header.length)))
    throw themisError('FORMAT_UNKNOWN', {
      message: `the option image must be the bytes that saveImage() of ThemisDB ${version} has returned`,
    });
  // The engine keeps these bytes, and the caller may change its own.
  const image = new Uint8Array(given);
  const view = new DataView(image.buffer);
  const end = image.length - 4;
  if (view.getUint32(end, true) !== crc32(image.subarray(0, end)))
    throw themisError('DATA_CORRUPT', {
      message: 'the image is damaged or incomplete; save it again',
    });
  let at = header.length;
  const next = (): Uint8Array => {
    const start = at + 4;
    at = start + view.getUint32(at, true);
    return image.subarray(start, at);
  };
  const writes: KvWrite[] = [];
  while (at < end) writes.push({ type: 'put', key: next(), value: next() });
  const engine = makeMemoryEngine();
  await engine.write(writes);
  return engine;
}
