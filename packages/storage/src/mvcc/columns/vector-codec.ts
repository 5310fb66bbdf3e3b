// Vectors as bytes, for temporary files and for other nodes. Typed arrays are little-endian, like all supported machines.
import { ByteReader, ByteWriter, viewOf, type Value } from '@themisdb/base';
import { Coded, Constant, Encoded, Numbers, Struct, Values, type Vector } from '@themisdb/columnar';
import { encodeValue } from '../../format/codec/encode.ts';
import { unlimited } from '../../format/record.ts';
import { textCodec, valueCodec } from './decode-columns.ts';

const tag = { numbers: 0, constant: 1, struct: 2, coded: 3, texts: 4, values: 5 } as const;
const kinds = ['number', 'decimal', 'decimal key', 'date', 'timestamp'] as const;

export function encodeVectors(vectors: readonly Vector[], expectedBytes = 4096): Uint8Array {
  const out = new ByteWriter(expectedBytes);
  for (const vector of vectors) write(out, vector);
  return out.subarray();
}

/** Returns vectors with the same values, which keep `bytes` alive. */
export function decodeVectors(bytes: Uint8Array): Vector[] {
  const from = new ByteReader(new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length));
  const vectors: Vector[] = [];
  while (!from.isAtEnd) vectors.push(read(from));
  return vectors;
}

function write(out: ByteWriter, vector: Vector): void {
  out.varint(vector.length);
  if (vector instanceof Numbers) {
    out.u8(tag.numbers);
    out.u8(kinds.indexOf(vector.kind));
    out.varint(vector.scale);
    out.raw(bytesOf(vector.data));
  } else if (vector instanceof Constant) {
    out.u8(tag.constant);
    write(out, new Values([vector.value]));
  } else if (vector instanceof Struct) {
    out.u8(tag.struct);
    out.varint(vector.fields.length);
    for (const field of [...vector.fields, vector.presence]) write(out, field);
  } else if (vector instanceof Coded) writeCoded(out, vector);
  else writeEncoded(out, vector);
}

/** Leaves out the entries that no row uses. */
function writeCoded(out: ByteWriter, { codes, dictionary }: Coded): void {
  const used: Value[] = [];
  const numbers = new Int32Array(dictionary.length);
  const renumbered = new Uint16Array(codes.length);
  for (let i = 0; i < codes.length; i++)
    renumbered[i] = (numbers[codes[i]!] ||= used.push(dictionary[codes[i]!]!)) - 1;
  out.u8(tag.coded);
  out.raw(bytesOf(renumbered));
  write(out, new Values(used));
}

/** Writes the length of each value, which is -1 for null, and then their bytes. */
function writeEncoded(out: ByteWriter, vector: Vector): void {
  const lengths = new Int32Array(vector.length).fill(-1);
  const isText =
    vector instanceof Encoded
      ? vector.codec.isText
      : (vector as Values).values.every((each) => each === null || typeof each === 'string');
  out.u8(isText ? tag.texts : tag.values);
  const header = out.length;
  out.raw(bytesOf(lengths));
  if (vector instanceof Encoded) copyValues(out, vector, lengths);
  else
    for (let i = 0; i < lengths.length; i++) {
      const value = vector.at(i);
      if (value === null) continue;
      const start = out.length;
      if (isText) out.text(value as string);
      else encodeValue(out, value, unlimited);
      lengths[i] = out.length - start;
    }
  out.bytes.set(bytesOf(lengths), header);
}

function copyValues(out: ByteWriter, { data, bounds }: Encoded, lengths: Int32Array): void {
  const view = viewOf(data);
  for (let i = 0; i < lengths.length; i++) {
    if (bounds[2 * i]! < 0) continue;
    lengths[i] = bounds[2 * i + 1]! - bounds[2 * i]!;
    out.copy(view, bounds[2 * i]!, bounds[2 * i + 1]!);
  }
}

function read(from: ByteReader): Vector {
  const length = from.varint();
  const type = from.u8();
  const aligned = (width: number): ArrayBuffer => from.raw(width * length).slice().buffer;
  if (type === tag.numbers) {
    const [kind, scale] = [kinds[from.u8()], from.varint()];
    return new Numbers(new Float64Array(aligned(8)), kind, scale);
  }
  if (type === tag.constant) return new Constant(read(from).at(0), length);
  if (type === tag.struct)
    return new Struct(
      Array.from({ length: from.varint() }, () => read(from)),
      read(from),
    );
  if (type === tag.coded) {
    const [codes, entries] = [new Uint16Array(aligned(2)), read(from)];
    return new Coded(
      codes,
      Array.from({ length: entries.length }, (_, i) => entries.at(i)),
    );
  }
  const lengths = new Int32Array(aligned(4));
  const bounds = new Int32Array(2 * length).fill(-1);
  let end = 0;
  for (let i = 0; i < length; i++) {
    if (lengths[i]! < 0) continue;
    bounds[2 * i] = end;
    bounds[2 * i + 1] = end += lengths[i]!;
  }
  return new Encoded(from.raw(end), bounds, type === tag.texts ? textCodec : valueCodec);
}

function bytesOf({ buffer, byteOffset, byteLength }: ArrayBufferView): Uint8Array {
  return new Uint8Array(buffer, byteOffset, byteLength);
}
