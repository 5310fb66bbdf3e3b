/**
 * Allocates ids for collections and indexes. All shards share one source, so a collection has the same
 * id on each.
 */
export interface IdSource {
  /**
   * Allocates `count` consecutive, unique ids and resolves with the first. Ids start at 1 and stay below
   * 2^32. Failed operations may leave gaps.
   */
  take(of: 'collection' | 'index', count: number): Promise<number>;
}
