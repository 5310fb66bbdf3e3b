import type { Value } from '@themisdb/base';

/** A request for the outgoing (`_from`) or incoming (`_to`) edges of some vertices. */
export interface EdgeRequest {
  readonly end: '_from' | '_to';
  /** The `_id`s of the vertices. */
  readonly vertices: readonly string[];
  /** Set for a table whose rows link two others by foreign keys. */
  readonly link?: Readonly<Record<'_from' | '_to', LinkColumn>> | undefined;
  /** The attribute for `EdgeList.weights`. */
  readonly weight?: string | undefined;
  /** Whether the caller reads all edges of each vertex, in any order. It then gets longer lists too. */
  readonly isUnordered?: boolean | undefined;
  /** Whether the edge index lacks the far end, so that the caller needs a record for each edge of a missing list. */
  readonly needsRecords?: boolean | undefined;
  /** Selects the edges. It cannot be sent to another node, so only the replicas of this node then have lists. */
  readonly filter?: EdgeFilter | undefined;
}

/** A condition on some attributes of an edge, such as a policy. */
export interface EdgeFilter {
  readonly attributes: readonly string[];
  /** Gets the values of the attributes. If it returns undefined for an edge, its list is left out. */
  readonly test: (values: readonly Value[]) => boolean | undefined;
}

/** A foreign key whose value determines the `_id` of a vertex. */
export interface LinkColumn {
  readonly column: string;
  /** The name of the vertex collection, and a slash. */
  readonly idPrefix: string;
  /** See `keyOfPrimaryKey`. Undefined if the value is the `_key` itself. */
  readonly shardKeyAt: number | undefined;
}

/** Returns the value that a table of links stores for a vertex, or undefined if it is not known. */
export type LinkValueOf = (vertex: string) => Value | undefined;

/** All edges of one vertex, in the order of their record keys, unless the request is unordered. */
export interface EdgeList {
  /** The `_id` at the other end of each edge. */
  readonly targets: readonly string[];
  /** The requested weights, if they are loaded. NaN stands for null. If one is negative, only the record has the value. */
  readonly weights?: readonly number[] | undefined;
  /** Returns the ring token and uuid of an edge, which form the end of its record key. */
  ownerAt(position: number): Uint8Array;
}

/** One list per requested vertex. If a list is missing, the caller must read the edge index instead. */
export type EdgeLists = readonly (EdgeList | undefined)[];

/** A request for the vertices near a start. */
export interface ReachRequest extends Pick<EdgeRequest, 'link' | 'needsRecords' | 'filter'> {
  /** The `_id` of the start. */
  readonly start: string;
  /** The ends from which edges are followed: one, or both. */
  readonly ends: readonly EdgeRequest['end'][];
  readonly depthMax: number;
  /** The search gives up after this many edges, because it cannot pause. */
  readonly edgesMax: number;
}

/** The result of a breadth-first search. */
export interface Reached {
  /** Their `_id`s, beginning with the start. */
  readonly vertices: readonly string[];
  /** The least depth of each, in ascending order. */
  readonly depths: readonly number[];
  /** The length of the shortest cycle through the start that the search has found, or Infinity. */
  readonly cycleLength: number;
}

export interface CountedReach extends Reached {
  readonly edgesRead: number;
}
