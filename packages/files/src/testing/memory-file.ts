import type { InputFile } from '../options.ts';

/** @param pieceBytes The size of the pieces after the first four bytes. */
export function memoryFile(
  name: string,
  content: string | Uint8Array,
  pieceBytes: number = 65_536,
): InputFile {
  const all = typeof content === 'string' ? new TextEncoder().encode(content) : content;
  return {
    name,
    async *bytes() {
      if (all.length > 0) yield await Promise.resolve(all.subarray(0, 4));
      for (let at = 4; at < all.length; at += pieceBytes) yield all.subarray(at, at + pieceBytes);
    },
  };
}
