import type { Value, ValueObject } from '@themisdb/base';
import type { QueryWarningBody } from './queries.ts';

/** A nearest-neighbor search. */
export interface VectorSearchRequest {
  readonly embedding: readonly number[];
  /** Optional if only one vector index matches. */
  readonly collection?: string;
  /** The vector attribute. Optional if only one vector index matches. */
  readonly field?: string;
  /** Number of results; default 10. */
  readonly k?: number;
  /**
   * Conditions on attributes, such as `{"tags": "red", "year": {"gte": 2020}}`. Operators: eq, ne, gt,
   * gte, lt, lte, in, nin, all, exists. A condition on an array holds if it holds for an element.
   */
  readonly filter?: ValueObject;
  /** The top-level attributes of each hit, besides the system attributes. Default: all. */
  readonly select?: readonly string[];
  /**
   * Target recall: the average fraction of the true nearest neighbors to find. 1 compares all vectors.
   * Default 0.95.
   */
  readonly recall?: number;
}

export interface VectorSearchResponse {
  /** Nearest first. */
  readonly results: readonly VectorHitBody[];
  readonly warnings: readonly QueryWarningBody[];
}

export interface VectorHitBody {
  readonly urn: string;
  /** The last part of the URN. */
  readonly uuid: string;
  /** Higher is more similar: the cosine, the inner product or, for l2, 1 / (1 + distance). */
  readonly score: number;
  readonly entity: ValueObject;
}

/** A named text analyzer: `{"name": "bigram", "type": "ngram", "properties": {"min": 2, "max": 2}}`. */
export interface AnalyzerBody {
  readonly name: string;
  readonly type: string;
  readonly properties?: ValueObject;
}

/** A full-text search. */
export interface FulltextSearchRequest {
  /** The search text, with optional phrases, prefixes and exclusions: `solar "flat roof" panel* -wind`. */
  readonly query: string;
  /** Optional if only one collection has text indexes. */
  readonly collection?: string;
  /** The attributes to search together, with optional boosts such as `title^3`; default: those with a text index. */
  readonly fields?: readonly string[];
  /** Whether an entity must have all words (default) or any of them. */
  readonly match?: 'all' | 'any';
  /**
   * The number of typos allowed per word. `true` allows one in words of 4 to 7 characters, and two in
   * longer words.
   */
  readonly fuzzy?: boolean | 0 | 1 | 2;
  /** Maximum number of results; default 10. */
  readonly limit?: number;
  /** The number of results to skip; default 0. */
  readonly offset?: number;
  /** Conditions on attributes, as in `VectorSearchRequest`. */
  readonly filter?: ValueObject;
  /** The top-level attributes of each hit, besides the system attributes. Default: all. */
  readonly select?: readonly string[];
  /** Whether to count all matches; default false, unless there are facets. */
  readonly total?: boolean;
  /** Attributes by whose values to count the matches. */
  readonly facets?: readonly string[];
  /** Maximum number of values per facet; default 10. */
  readonly facetLimit?: number;
  /** Whether and how to highlight matches; default true, which gives escaped HTML with `<em>` and `</em>`. */
  readonly highlight?: boolean | HighlightOptions;
}

export interface HighlightOptions {
  /** `html` (default) escapes the text, `text` does not, and `positions` gives `{start, end}` in code points. */
  readonly format?: 'html' | 'text' | 'positions';
  /** Default `<em>`. */
  readonly before?: string;
  /** Default `</em>`. */
  readonly after?: string;
  /** The approximate length of an excerpt in characters; default 200. */
  readonly length?: number;
}

export interface FulltextSearchResponse {
  /** Best first. */
  readonly results: readonly FulltextHitBody[];
  /** The number of all matches, if `total` or `facets` was given. */
  readonly total?: number;
  /** For each of `facets`, its most frequent values among all matches. */
  readonly facets?: Readonly<Record<string, readonly FacetCountBody[]>>;
  readonly warnings: readonly QueryWarningBody[];
}

export interface FacetCountBody {
  readonly value: Value;
  readonly count: number;
}

export interface FulltextHitBody {
  readonly urn: string;
  /** BM25; higher is better. */
  readonly score: number;
  readonly entity: ValueObject;
  /** For each searched attribute, the excerpt with the most matches. */
  readonly highlights?: Readonly<Record<string, Value>>;
}

/** A hybrid search, which combines full-text and vector search. */
export interface HybridSearchRequest {
  /** The search text. */
  readonly query: string;
  /** The embedding of the search text. */
  readonly embedding: readonly number[];
  readonly collection?: string;
  /** The text attributes to search, as in `FulltextSearchRequest`. */
  readonly fields?: readonly string[];
  /** The vector attribute. Optional if only one vector index matches. */
  readonly field?: string;
  /** Whether an entity must have all words or any of them (default). */
  readonly match?: 'all' | 'any';
  /** As in `FulltextSearchRequest`. */
  readonly fuzzy?: boolean | 0 | 1 | 2;
  /** Number of results; default 10. */
  readonly k?: number;
  /** As in `VectorSearchRequest`. */
  readonly filter?: ValueObject;
  /** The top-level attributes of each hit, besides the system attributes. Default: all. */
  readonly select?: readonly string[];
  /** How the rankings are fused: by rank (default), or by scores normalized to 0…1. */
  readonly method?: 'rrf' | 'weighted';
  /** The weights of the text and vector rankings; default [1, 1]. */
  readonly weights?: readonly [words: number, vectors: number];
}

export interface HybridSearchResponse {
  /** Best first. */
  readonly results: readonly VectorHitBody[];
  readonly warnings: readonly QueryWarningBody[];
}
