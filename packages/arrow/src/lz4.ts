// docs/dependencies.md says why no library does this.
import { damaged, integerAt, rangeOf } from './flatbuffer.ts';

const magic = 0x184d2204;
const flags = { blockChecksums: 0x10, contentSize: 0x08 };

/** Decodes one frame of LZ4 (lz4_Frame_format.md), which must have exactly `length` bytes. Checksums are skipped. */
export function decompressLz4(frame: Uint8Array, length: number): Uint8Array {
  const fault = (): Error => damaged('a buffer is not valid LZ4');
  // One byte stands for at most 255.
  if (integerAt(frame, 0, 4) !== magic || length < 0 || length > 255 * frame.length) throw fault();
  const options = integerAt(frame, 4, 1);
  const out = new Uint8Array(length);
  let at = options & flags.contentSize ? 15 : 7;
  let filled = 0;
  const byte = (): number => {
    if (at >= frame.length) throw fault();
    return frame[at++]!;
  };
  const count = (nibble: number): number => {
    let sum = nibble;
    for (let more = nibble === 15 ? 255 : 0; more === 255; sum += more) more = byte();
    return sum;
  };
  const copyLiterals = (bytes: number): void => {
    rangeOf(out, filled, bytes).set(rangeOf(frame, at, bytes));
    at += bytes;
    filled += bytes;
  };
  for (let head; (head = integerAt(frame, at, 4)) !== 0;) {
    at += 4;
    const end = at + (head & 0x7fff_ffff);
    // The highest bit marks a block that is not compressed.
    if (head < 0) copyLiterals(end - at);
    while (at < end) {
      const token = byte();
      copyLiterals(count(token >> 4));
      if (at >= end) break;
      const distance = byte() | (byte() << 8);
      const matchEnd = filled + 4 + count(token & 15);
      if (distance === 0 || distance > filled || matchEnd > length) throw fault();
      for (; filled < matchEnd; filled++) out[filled] = out[filled - distance]!;
    }
    if (at !== end) throw fault();
    if (options & flags.blockChecksums) at += 4;
  }
  if (filled !== length) throw fault();
  return out;
}
