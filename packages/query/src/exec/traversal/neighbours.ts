import type { Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo, StoredRecord } from '@themisdb/storage';

/** An edge as seen from one of its ends. */
export interface Edge {
  readonly collection: CollectionInfo;
  /** May be a getter, which a spread does not copy. */
  readonly uuid: Uuid;
  /** `_id` of the vertex at the other end. */
  readonly target: string;
  /** Value of the weight attribute, where the index tells it. */
  readonly weight: Value | undefined;
  /** Read only when something of the edge is looked at: see `EntityReader`. */
  record: StoredRecord | undefined;
}

/** Some edges of one vertex. */
export interface EdgePage {
  readonly edges: readonly Edge[];
  /** Undefined after the last page. A page that is not asked for is not read. */
  readonly next: (() => Promise<EdgePage>) | undefined;
}

/**
 * Finds the neighbours of vertices. A whole frontier of vertices is asked for at once, so that whoever answers (the
 * store, with one call to each shard) reads for all of them together.
 *
 * - `read` gives the first page of each vertex, in the order of `vertices`; a vertex without edges, or
 *   one that does not exist, has an empty page.
 * - Pages hold about `pageEdges` edges at most: a vertex with a million of them is read as far as the
 *   walk goes on.
 * - The order of the edges of one vertex is the same in every run and on every replica.
 * - `close` gives up pages that were begun; whoever walks calls it in `finally`.
 */
export interface Neighbours {
  read(vertices: readonly string[]): Promise<readonly EdgePage[]>;
  close(): Promise<void>;
}

export const pageEdges = 1000;

export function sameEdge(a: Edge, b: Edge): boolean {
  return a.uuid === b.uuid && a.collection === b.collection;
}
