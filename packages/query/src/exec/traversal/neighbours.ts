import { objectFrom, type Value } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type { CollectionInfo } from '@themisdb/catalog';
import type { StoredRecord } from '@themisdb/storage';
import { endOf, type Link } from '@themisdb/planner';

/** An edge as seen from one of its ends. */
export interface Edge {
  readonly collection: CollectionInfo;
  /** The edge's uuid. It may be a getter, so do not copy an edge with the spread operator. */
  readonly uuid: Uuid;
  /** `_id` of the vertex at the other end. */
  readonly target: string;
  /** The value of the weight attribute, if the adjacency list or the index has it. */
  readonly weight: Value | undefined;
  /** Loaded only if the query uses the edge's attributes (see `EntityReader`). */
  record: StoredRecord | undefined;
  /** Set for a row with two foreign keys. */
  readonly link?: Link | undefined;
}

/** The loaded edge as a query sees it. */
export function edgeDocument(edge: Edge | undefined): Value {
  if (edge?.record === undefined) return null;
  const { record, link } = edge;
  return link === undefined
    ? record.document()
    : objectFrom({
        _from: endOf(record, '_from', link),
        _to: endOf(record, '_to', link),
        ...record.document(),
      });
}

/** A page of one vertex's edges. */
export interface EdgePage {
  readonly edges: readonly Edge[];
  /** Reads the next page on demand. Undefined after the last page. */
  readonly next: (() => Promise<EdgePage>) | undefined;
}

/**
 * Reads the edges of vertices. It takes a whole frontier at once, so that the store needs only one call per shard.
 *
 * - `read` returns the first page of each vertex, in the order of `vertices`. A vertex that has no edges or does not
 *   exist gets an empty page.
 * - A page has at most about `pageEdges` edges, so a supernode is only read as far as the traversal needs.
 * - The edges of a vertex have the same order in every run and on every replica, unless `isUnordered` is set. A
 *   caller sets it if it reads all pages, and their order does not affect its result.
 * - `close` releases unfinished pages. Callers must call it in `finally`.
 */
export interface Neighbours {
  read(vertices: readonly string[], isUnordered?: boolean): Promise<readonly EdgePage[]>;
  close(): Promise<void>;
}

export const pageEdges = 1000;

export function sameEdge(a: Edge, b: Edge): boolean {
  return a.uuid === b.uuid && a.collection === b.collection;
}
