/** Asks for the edges that have one of some vertices at one of their ends. */
export interface EdgeRequest {
  readonly end: '_from' | '_to';
  /** Their `_id`s. */
  readonly vertices: readonly string[];
}

/** All edges of one vertex, in the order of the index on that end. */
export interface EdgeList {
  /** The `_id` at the other end of each edge. */
  readonly targets: readonly string[];
  /** Token and uuid of an edge, as they end its record key. */
  ownerAt(position: number): Uint8Array;
}

/** A list for each vertex of a request. Where one is missing, the caller has to read the index. */
export type EdgeLists = readonly (EdgeList | undefined)[];
