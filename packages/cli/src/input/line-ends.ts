// A line ends in "\n", "\r\n" or a lone "\r". One file can have all three, for example after rows were appended on another system.

export const newline = 0x0a;
export const carriageReturn = 0x0d;

/** Returns the offset after the line that contains the offset `at`. */
export function endOfLine(bytes: Uint8Array, at: number): number {
  for (let i = at; i < bytes.length; i++)
    if (bytes[i] === newline || (bytes[i] === carriageReturn && bytes[i + 1] !== newline))
      return i + 1;
  return bytes.length;
}

/** Returns the offset after the last complete line of a piece, or 0. A final "\r" does not count, because "\n" may follow. */
export function endOfLastLine(bytes: Uint8Array): number {
  return (
    1 + Math.max(bytes.lastIndexOf(newline), bytes.subarray(0, -1).lastIndexOf(carriageReturn))
  );
}

/** Returns the byte offset of a 1-based line in a block that starts at line 1. */
export function startOfLine(bytes: Uint8Array, line: number): number {
  let at = 0;
  for (let n = 1; n < line; n++) at = endOfLine(bytes, at);
  return at;
}
