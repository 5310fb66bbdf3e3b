import { crc32c, equalBytes, utf8Encode } from '@themisdb/base';

/**
 * The file format, version 1. All integers are big-endian.
 *
 * Segments are named `segment-NNNNNNNNNN.wal` and numbered consecutively from 1. Unwritten space is zero.
 * A segment starts with a 4096-byte header block, of which the first 48 bytes are used. The magic,
 * version and checksum will keep their offsets in all future versions:
 *
 * | offset | bytes | field |
 * |---|---|---|
 * | 0 | 8 | magic `THEMWAL` and a zero byte |
 * | 8 | 4 | format version |
 * | 12 | 4 | crc32c of bytes 16-47, seeded with the format version |
 * | 16 | 4 | segment number |
 * | 20 | 4 | salt, random per segment |
 * | 24 | 8 | zero |
 * | 32 | 16 | store id |
 *
 * Frames follow, each aligned to 8 bytes and padded with zeros:
 *
 * | offset | bytes | field |
 * |---|---|---|
 * | 0 | 4 | crc32c of bytes 4-39, seeded with salt xor file offset |
 * | 4 | 4 | payload bytes |
 * | 8 | 4 | crc32c of the payload |
 * | 12 | 4 | file offset of the first frame of the batch this frame was written with |
 * | 16 | 4 | group |
 * | 20 | 1 | frame type |
 * | 21 | 1 | kind |
 * | 22 | 2 | zero |
 * | 24 | 8 | term |
 * | 32 | 8 | index |
 *
 * The checksum includes the salt and the offset, so a frame is valid only at its own location. This
 * rejects leftovers of other files, misdirected writes and payloads that look like frames. The batch
 * offset records how far the log was synced when the frame was written, because a batch is written
 * only after all earlier ones are durable.
 */
export const formatVersion = 1;

export const headerBlockBytes = 4096;
const headerBytes = 48;
export const frameHeaderBytes = 40;
export const storeIdBytes = 16;
export const payloadBytesMax: number = 64 * 1024 * 1024;
/** Limit for the frames of one append together. */
export const appendBytesMax: number = 256 * 1024 * 1024;

export const frameType = {
  /** An appended record. It discards the group's later records. */
  record: 1,
  /** A record relocated from an older segment. It discards nothing. */
  relocated: 2,
  /** The group's records below `index` are not needed any more. */
  truncated: 3,
  /**
   * The first frame of a segment. `group` is the number of the previous non-empty segment, and `index`
   * is its end offset.
   */
  rolled: 4,
  /** The marker of a clean shutdown. All earlier frames were synced. */
  closed: 5,
} as const;

const frameTypeMax = 5;

export interface FrameHeader {
  readonly payloadBytes: number;
  readonly payloadCrc: number;
  readonly batchStart: number;
  readonly group: number;
  readonly type: number;
  readonly kind: number;
  readonly term: number;
  readonly index: number;
}

export function frameBytes(payloadBytes: number): number {
  return (frameHeaderBytes + payloadBytes + 7) & ~7;
}

export interface FrameFields {
  readonly type: number;
  readonly group: number;
  readonly index: number;
  readonly term: number;
  readonly kind: number;
  readonly payload: Uint8Array;
}

/** The location of a frame in its segment, which its checksum covers. */
export interface FrameLocation {
  readonly salt: number;
  readonly fileOffset: number;
  readonly batchStart: number;
}

/** Writes a frame at offset `at`, overwriting all `frameBytes` bytes, including the padding. */
export function encodeFrame(
  out: Uint8Array,
  view: DataView,
  at: number,
  frame: FrameFields,
  place: FrameLocation,
): void {
  const { payload } = frame;
  view.setUint32(at + 4, payload.length);
  view.setUint32(at + 8, crc32c(payload));
  view.setUint32(at + 12, place.batchStart);
  view.setUint32(at + 16, frame.group);
  view.setUint8(at + 20, frame.type);
  view.setUint8(at + 21, frame.kind);
  view.setUint16(at + 22, 0);
  setU53(view, at + 24, frame.term);
  setU53(view, at + 32, frame.index);
  view.setUint32(at, frameCrc(out, at, place.salt, place.fileOffset));
  const end = at + frameHeaderBytes + payload.length;
  out.set(payload, at + frameHeaderBytes);
  out.fill(0, end, at + frameBytes(payload.length));
}

/**
 * Decodes the frame header at `at`. Returns undefined if it is truncated or fails its checksum. The
 * payload is not checked.
 */
export function tryDecodeHeader(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  salt: number,
  fileOffset: number,
): FrameHeader | undefined {
  if (at + frameHeaderBytes > bytes.length) return undefined;
  const type = bytes[at + 20]!;
  if (type === 0 || type > frameTypeMax) return undefined;
  if (view.getUint32(at) !== frameCrc(bytes, at, salt, fileOffset)) return undefined;
  const payloadBytes = view.getUint32(at + 4);
  if (payloadBytes > payloadBytesMax) return undefined;
  return {
    payloadBytes,
    payloadCrc: view.getUint32(at + 8),
    batchStart: view.getUint32(at + 12),
    group: view.getUint32(at + 16),
    type,
    kind: bytes[at + 21]!,
    term: getU53(view, at + 24),
    index: getU53(view, at + 32),
  };
}

export interface SegmentHeader {
  readonly version: number;
  readonly number: number;
  readonly salt: number;
  readonly storeId: Uint8Array;
}

export function encodeSegmentHeader(header: Omit<SegmentHeader, 'version'>): Uint8Array {
  const out = new Uint8Array(headerBlockBytes);
  const view = viewOf(out);
  out.set(magic);
  view.setUint32(8, formatVersion);
  view.setUint32(16, header.number);
  view.setUint32(20, header.salt);
  out.set(header.storeId, 32);
  view.setUint32(12, crc32c(out, 16, headerBytes, formatVersion));
  return out;
}

/** Undefined when the bytes are not an intact header of any version. */
export function tryDecodeSegmentHeader(bytes: Uint8Array): SegmentHeader | undefined {
  if (bytes.length < headerBlockBytes || !equalBytes(bytes.subarray(0, 8), magic)) return undefined;
  const view = viewOf(bytes);
  const version = view.getUint32(8);
  if (view.getUint32(12) !== crc32c(bytes, 16, headerBytes, version)) return undefined;
  const [number, salt] = [view.getUint32(16), view.getUint32(20)];
  return { version, number, salt, storeId: bytes.slice(32, 32 + storeIdBytes) };
}

const magic: Uint8Array = utf8Encode('THEMWAL\0');

export function segmentName(number: number): string {
  return `segment-${String(number).padStart(10, '0')}.wal`;
}

export function trySegmentNumber(name: string): number | undefined {
  const match = /^segment-(\d{10})\.wal$/.exec(name);
  return match === null ? undefined : Number(match[1]);
}

export function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

function frameCrc(bytes: Uint8Array, at: number, salt: number, fileOffset: number): number {
  return crc32c(bytes, at + 4, at + frameHeaderBytes, salt ^ fileOffset);
}

function setU53(view: DataView, at: number, value: number): void {
  view.setUint32(at, Math.floor(value / 0x1_0000_0000));
  view.setUint32(at + 4, value >>> 0);
}

function getU53(view: DataView, at: number): number {
  return view.getUint32(at) * 0x1_0000_0000 + view.getUint32(at + 4);
}
