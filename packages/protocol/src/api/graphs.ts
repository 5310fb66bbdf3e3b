import type { ValueObject } from '@themisdb/base';
import type { EntityReference } from './entities.ts';
import type { QueryWarningBody } from './queries.ts';

/** A named graph: edge collections that belong together, each with the collections it connects. */
export interface GraphSpecBody {
  readonly name: string;
  readonly edgeDefinitions: readonly EdgeDefinitionBody[];
  /** Vertex collections that no edge definition names. */
  readonly orphanCollections?: readonly string[];
}

export interface EdgeDefinitionBody {
  readonly collection: string;
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** With `cascade`, removing a vertex removes its edges too. */
  readonly onDelete?: 'cascade' | undefined;
}

export interface GraphBody extends GraphSpecBody {
  readonly namespace: string;
  readonly orphanCollections: readonly string[];
}

/** The edges that a traversal or path search may follow. */
export interface GraphVisitBody {
  /** A named graph. Default: the edge collections in `edges`, or else all edge collections. */
  readonly graph?: string;
  readonly edges?: readonly string[];
  /** Follow only the edges in this edge collection, or those whose attribute `type` has this value. */
  readonly edge_type?: string | null;
  /** Default `outbound`. */
  readonly direction?: 'outbound' | 'inbound' | 'any';
}

export interface TraverseRequest extends GraphVisitBody {
  readonly start: EntityReference;
  /** Maximum number of edges from the start; default 3. */
  readonly max_depth?: number;
  /** `entities` adds the document of each node; `paths` adds a shortest path to each. */
  readonly include?: readonly ('entities' | 'paths')[];
  /** Maximum number of nodes to return; default 1000. */
  readonly limit?: number;
}

/** Lists each node once, nearest first, excluding the start. `entities` and `paths` have the same order. */
export interface TraverseResponse {
  readonly nodes: readonly string[];
  /** Whether `limit` cut off further nodes. */
  readonly has_more: boolean;
  readonly entities?: readonly ValueObject[];
  readonly paths?: readonly GraphPathBody[];
  readonly warnings: readonly QueryWarningBody[];
}

export interface ShortestPathRequest extends GraphVisitBody {
  readonly start: EntityReference;
  readonly target: EntityReference;
  /** The attribute that holds the weight of an edge. By default, every edge has weight 1. */
  readonly weight?: string;
  /**
   * The weight of edges whose weight attribute is not a number. By default they have weight 1, and raise
   * a warning.
   */
  readonly default_weight?: number;
  /** Maximum number of paths, in order of increasing weight; default 1. */
  readonly k?: number;
}

export interface ShortestPathResponse {
  readonly paths: readonly (GraphPathBody & { readonly weight: number })[];
  readonly warnings: readonly QueryWarningBody[];
}

/** A path as URNs, beginning at the start node. */
export interface GraphPathBody {
  readonly nodes: readonly string[];
  readonly edges: readonly string[];
}
