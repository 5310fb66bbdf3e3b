import type { CollectionInfo } from './catalog.ts';

/** Each collection has a block of oids. It begins with its own, and ends with those of its row type and of that type's arrays. */
export const oidBlocks = { first: 16_384, size: 512, rowTypeAt: 510 } as const;

export function oidOfCollection({ id, originId = id }: CollectionInfo): number {
  return oidBlocks.first + (originId % 4_000_000) * oidBlocks.size;
}
