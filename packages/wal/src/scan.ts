import { crc32c } from '@themisdb/base';
import {
  frameBytes,
  frameHeaderBytes,
  headerBlockBytes,
  tryDecodeHeader,
  viewOf,
  type FrameHeader,
} from './format.ts';
import type { Segment } from './segment.ts';

const windowBytes: number = 1024 * 1024;

export interface ScannedFrame {
  readonly header: FrameHeader;
  readonly offset: number;
  readonly bytes: number;
  /** A view that is only valid during the visit. */
  readonly payload: Uint8Array;
}

/**
 * Visits a segment's frames in order, awaiting each visit. Returns the offset of the first bytes that
 * are not an intact, consecutive frame.
 */
export async function scanFrames(
  segment: Segment,
  visit: (frame: ScannedFrame) => Promise<void> | void,
): Promise<number> {
  let offset = headerBlockBytes;
  let batchStart = 0;
  let wanted = windowBytes;
  for (;;) {
    const bytes = await segment.file.read(offset, wanted);
    const view = viewOf(bytes);
    const isLast = bytes.length < wanted;
    wanted = windowBytes;
    let at = 0;
    for (;;) {
      const header = tryDecodeHeader(bytes, view, at, segment.salt, offset + at);
      if (header === undefined) {
        if (isLast || at + frameHeaderBytes <= bytes.length) return offset + at;
        break;
      }
      const size = frameBytes(header.payloadBytes);
      const from = at + frameHeaderBytes;
      const to = from + header.payloadBytes;
      if (to > bytes.length) {
        if (isLast) return offset + at;
        wanted = Math.max(windowBytes, size);
        break;
      }
      const follows = header.batchStart === offset + at || header.batchStart === batchStart;
      if (!follows || crc32c(bytes, from, to) !== header.payloadCrc) return offset + at;
      const payload = bytes.subarray(from, to);
      const waited = visit({ header, offset: offset + at, bytes: size, payload });
      if (waited !== undefined) await waited;
      batchStart = header.batchStart;
      at += size;
    }
    offset += at;
  }
}

export interface Remainder {
  /** An offset after the last non-zero byte, or `from` if all remaining bytes are zero. */
  readonly end: number;
  /**
   * Whether there is a frame from a batch that began after `from`, which proves that the data before it
   * was synced.
   */
  readonly hasLaterBatch: boolean;
}

/** Inspects the bytes after the last intact frame, which ends at `from`. */
export async function inspectRemainder(segment: Segment, from: number): Promise<Remainder> {
  let end = from;
  for (let start = from; ; start += windowBytes) {
    // Consecutive read windows overlap by the size of a frame header, so that a header on a boundary is
    // not missed.
    const bytes = await segment.file.read(start, windowBytes + frameHeaderBytes);
    const used = usedLength(bytes);
    if (used > 0) {
      end = start + used;
      if (holdsLaterBatch(bytes, start, from, segment.salt)) return { end, hasLaterBatch: true };
    }
    if (bytes.length < windowBytes + frameHeaderBytes) return { end, hasLaterBatch: false };
  }
}

/** Whether all bytes from the offset `from` on are zero. */
export async function isZeroFrom(segment: Segment, from: number): Promise<boolean> {
  for (let start = from; ; start += windowBytes) {
    const bytes = await segment.file.read(start, windowBytes);
    if (usedLength(bytes) > 0) return false;
    if (bytes.length < windowBytes) return true;
  }
}

function holdsLaterBatch(bytes: Uint8Array, start: number, from: number, salt: number): boolean {
  const view = viewOf(bytes);
  for (let at = 0; at + frameHeaderBytes <= bytes.length; at += 8) {
    const header = tryDecodeHeader(bytes, view, at, salt, start + at);
    if (header !== undefined && header.batchStart > from) return true;
  }
  return false;
}

/** Length without the zeros at the end. */
function usedLength(bytes: Uint8Array): number {
  const view = viewOf(bytes);
  let length = bytes.length;
  while (length >= 8 && (view.getInt32(length - 8) | view.getInt32(length - 4)) === 0) length -= 8;
  while (length > 0 && bytes[length - 1] === 0) length--;
  return length;
}
