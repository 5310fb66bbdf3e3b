import { ByteReader, ByteWriter, crc32c } from '@themisdb/base';
import { getU32, setU32 } from '../../format/codec/integers.ts';
import { ownedPrefixBytes, ownerBytes } from '../../format/keys.ts';
import type { OwnerRange, RecordWrite } from '../memory/record-writes.ts';

/** The version of the manifest, the journal and the sections that storage itself adds to a segment. */
const format = 2;

/** Appends a checksum, which also covers the key, so that a misplaced value is detected. */
export function withChecksum(key: Uint8Array, bytes: Uint8Array): Uint8Array {
  const value = new Uint8Array(bytes.length + 4);
  value.set(bytes);
  setU32(value, bytes.length, crc32c(bytes, 0, bytes.length, crc32c(key)));
  return value;
}

/** The inverse of `withChecksum`. Returns a copy, or undefined if the value is missing or damaged. */
export function checked(key: Uint8Array, value: Uint8Array | undefined): Uint8Array | undefined {
  if (value === undefined || value.length < 4) return undefined;
  const end = value.length - 4;
  const isIntact = getU32(value, end) === crc32c(value, 0, end, crc32c(key));
  return isIntact ? new Uint8Array(value.subarray(0, end)) : undefined;
}

export interface SegmentInfo {
  readonly id: number;
  /** The number of slots. */
  readonly count: number;
  readonly bytes: number;
  /** Bounds of the rounded versions of the entities. */
  readonly versionMin: number;
  readonly versionMax: number;
}

/** The durable state of a search index. */
export interface Manifest {
  /** The segments include all writes up to this log index. The journal lists the later ones. */
  readonly upTo: number;
  /** While the index is being built: the first owner that has not been read yet. */
  readonly position: Uint8Array | undefined;
  readonly segments: readonly (SegmentInfo & { readonly deleted: number })[];
}

export function encodeManifest(manifest: Manifest, kindVersion: number): Uint8Array {
  const out = new ByteWriter();
  for (const each of [format, kindVersion, manifest.upTo]) out.varint(each);
  out.optional(manifest.position);
  for (const { id, count, bytes, deleted, versionMin, versionMax } of manifest.segments) {
    for (const each of [id, count, bytes, deleted]) out.varint(each);
    out.f64(versionMin);
    out.f64(versionMax);
  }
  return out.subarray();
}

/** Returns undefined if the index has another format. */
export function decodeManifest(bytes: Uint8Array, kindVersion: number): Manifest | undefined {
  const from = new ByteReader(bytes);
  if (from.varint() !== format || from.varint() !== kindVersion) return undefined;
  const upTo = from.varint();
  const position = from.optional();
  const segments = [];
  while (!from.isAtEnd)
    segments.push({
      id: from.varint(),
      count: from.varint(),
      bytes: from.varint(),
      deleted: from.varint(),
      versionMin: from.f64(),
      versionMax: from.f64(),
    });
  return { upTo, position, segments };
}

/** A write as the journal lists it: without the value, which the records hold. */
export type JournalWrite = { readonly owner: Uint8Array; readonly previous: number } | OwnerRange;

export function encodeJournal(writes: readonly RecordWrite[]): Uint8Array {
  const out = new ByteWriter(writes.length * (9 + ownerBytes));
  for (const write of writes) {
    out.u8('key' in write ? 0 : 1);
    if ('key' in write) {
      out.raw(write.key.subarray(ownedPrefixBytes));
      out.f64(write.previous);
    } else {
      out.sized(write.gte);
      out.optional(write.lt);
    }
  }
  return out.subarray();
}

export function* decodeJournal(bytes: Uint8Array): Generator<JournalWrite, void> {
  for (const from = new ByteReader(bytes); !from.isAtEnd;)
    yield from.u8() === 0
      ? { owner: from.raw(ownerBytes), previous: from.f64() }
      : { gte: from.sized(), lt: from.optional() };
}
