/** What a mirror asks of its owner, which alone writes the segments of search indexes. */
export interface IndexOwner {
  /** Resolves when the owner has stored a column of the index, or has given up. */
  loadColumn(indexId: number, name: string): Promise<void>;
  /** Has the owner rebuild the index. */
  reportDamage(indexId: number, what: string): void;
}
