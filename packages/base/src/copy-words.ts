export function viewOf({ buffer, byteOffset, length }: Uint8Array): DataView {
  return new DataView(buffer, byteOffset, length);
}

/** Copies bytes without creating a view for each copy, and returns their end in `target`. The ranges must not overlap. */
export function copyWords(
  source: DataView,
  start: number,
  end: number,
  target: DataView,
  to: number,
): number {
  const length = end - start;
  if (length > 160) copyLong(source, start, length, target, to);
  else if (length < 4)
    for (let i = 0; i < length; i++) target.setUint8(to + i, source.getUint8(start + i));
  else {
    let i = 0;
    for (; i < length - 8; i += 8) {
      const word = source.getFloat64(start + i, true);
      // Every double but NaN keeps its bits.
      if (Number.isNaN(word)) break;
      target.setFloat64(to + i, word, true);
    }
    for (; i < length - 4; i += 4) target.setInt32(to + i, source.getInt32(start + i, true), true);
    target.setInt32(to + length - 4, source.getInt32(end - 4, true), true);
  }
  return to + length;
}

function copyLong(
  source: DataView,
  start: number,
  length: number,
  target: DataView,
  to: number,
): void {
  new Uint8Array(target.buffer, target.byteOffset + to, length).set(
    new Uint8Array(source.buffer, source.byteOffset + start, length),
  );
}
