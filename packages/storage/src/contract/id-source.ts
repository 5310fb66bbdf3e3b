/**
 * Allocates ids for collections and indexes. All shards share one source, so a collection has the same
 * id on each.
 */
export interface IdSource {
  /**
   * Allocates `count` consecutive, unique ids and resolves with the first. Ids start at 1, and those
   * of collections and indexes stay below 2^32. Failed operations may leave gaps.
   */
  take(of: IdCounter, count: number): Promise<number>;
}

/** The last two count oids; see `takeOids`. */
export type IdCounter = 'collection' | 'index' | 'permanent' | 'temporary';
