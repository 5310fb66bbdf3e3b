/**
 * The unit of the block counts in a result of `statfs`. `bsize` is only the preferred size of a transfer, and is larger in
 * a folder that Docker shares from a Mac. Older versions of Node.js do not report `frsize`.
 */
export function blockBytesOf(space: { readonly bsize: number; readonly frsize?: number }): number {
  return space.frsize || space.bsize;
}
