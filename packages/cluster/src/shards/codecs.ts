import {
  appended,
  ByteReader,
  ByteWriter,
  pooledBytes,
  utf8Decode,
  utf8Encode,
  type Value,
} from '@themisdb/base';
import { openValue, sealValue } from '@themisdb/storage';

/** Converts one kind of value to bytes and back. */
export interface Codec<T> {
  write(out: ByteWriter, value: T): void;
  read(from: ByteReader): T;
}

export function encode<T>(codec: Codec<T>, value: T): Uint8Array {
  const out = new ByteWriter(pooledBytes(256));
  codec.write(out, value);
  return out.subarray();
}

export function decode<T>(codec: Codec<T>, encoded: Uint8Array): T {
  return codec.read(new ByteReader(encoded));
}

/** Encodes a value by converting it to the type of another codec. */
export function via<T, Inner>(
  inner: Codec<Inner>,
  to: (value: T) => Inner,
  from: (inner: Inner) => T,
): Codec<T> {
  return {
    write: (out, value) => inner.write(out, to(value)),
    read: (reader) => from(inner.read(reader)),
  };
}

export const nothing: Codec<void> = { write() {}, read() {} };
export const count: Codec<number> = {
  write: (out, n) => out.varint(n),
  read: (from) => from.varint(),
};
export const float: Codec<number> = { write: (out, n) => out.f64(n), read: (from) => from.f64() };
export const bytes: Codec<Uint8Array> = {
  write: (out, b) => out.sized(b),
  read: (from) => from.sized(),
};
export const flag: Codec<boolean> = via(count, Number, (n) => n === 1);
export const text: Codec<string> = via(bytes, utf8Encode, utf8Decode);
export const u64: Codec<bigint> = {
  write: (out, n) => out.u64(n),
  read: (from) => (BigInt(from.u32()) << 32n) | BigInt(from.u32()),
};
export const value: Codec<Value> = via(bytes, sealValue, (b) =>
  openValue(b, 'a value from another node'),
);

export function list<T>(item: Codec<T>): Codec<readonly T[]> {
  return {
    write(out, items) {
      out.varint(items.length);
      for (const each of items) item.write(out, each);
    },
    read(from) {
      let items: T[] = [];
      for (let left = from.varint(); left > 0; left--) items = appended(items, item.read(from));
      return items;
    },
  };
}

export function optional<T>(inner: Codec<T>): Codec<T | undefined> {
  return {
    write(out, given) {
      out.u8(given === undefined ? 0 : 1);
      if (given !== undefined) inner.write(out, given);
    },
    read: (from) => (from.u8() === 0 ? undefined : inner.read(from)),
  };
}

/** Encodes the fields of an object in the order in which they are declared. */
export function struct<T>(fields: { readonly [Name in keyof T]-?: Codec<T[Name]> }): Codec<T> {
  const names = Object.keys(fields) as (keyof T)[];
  const codecs = Object.values<Codec<T[keyof T]>>(fields);
  return {
    write(out, object) {
      for (let i = 0; i < names.length; i++) codecs[i]!.write(out, object[names[i]!]);
    },
    read(from) {
      const object = {} as T;
      for (let i = 0; i < names.length; i++) object[names[i]!] = codecs[i]!.read(from);
      return object;
    },
  };
}
