/** A request for the outgoing (`_from`) or incoming (`_to`) edges of some vertices. */
export interface EdgeRequest {
  readonly end: '_from' | '_to';
  /** The `_id`s of the vertices. */
  readonly vertices: readonly string[];
}

/** All edges of one vertex, in the order of the index on that end. */
export interface EdgeList {
  /** The `_id` at the other end of each edge. */
  readonly targets: readonly string[];
  /** Returns the ring token and uuid of an edge, which form the end of its record key. */
  ownerAt(position: number): Uint8Array;
}

/** One list per requested vertex. If a list is missing, the caller must read the edge index instead. */
export type EdgeLists = readonly (EdgeList | undefined)[];
