import type { EncryptedSearch } from './encrypted-value.ts';
import type { TextPosition, Value, ValueObject } from '@themisdb/base';
import type { Model } from './names.ts';
import type { SqlColumnBody } from './sql.ts';

// The request and response bodies of the HTTP API. Envelope members use snake_case. Declarations (of
// collections and indexes), query options and statistics keep ArangoDB's camelCase names. Version
// timestamps (`_rev`) are 16 hexadecimal digits, and the names of durations end in `_ms`.

/** Names an entity in a body: a URN, or `collection/key`. */
export type EntityReference = string;

/** RFC 9457 problem document: the body of every response with status 400 or above. */
export interface Problem {
  /** `urn:themis:error:CODE`. */
  readonly type: string;
  readonly title: string;
  readonly status: number;
  readonly detail: string;
  readonly error: ErrorBody;
  readonly retryable: boolean;
  readonly retry_after_ms?: number;
  readonly request_id: string;
  /** Path of the reference page that explains the code. */
  readonly doc: string;
}

export interface ErrorBody {
  readonly code: string;
  readonly message: string;
  readonly position?: TextPosition;
  readonly details?: Readonly<Record<string, unknown>>;
}

/** The system attributes of the version that a write created or removed. */
export interface EntityMeta {
  readonly _key: string;
  readonly _id: string;
  readonly _rev: string;
  readonly _urn: string;
}

/**
 * The response to PUT, PATCH, DELETE and POST of one entity. `new` and `old` are present if the query
 * parameters `return_new` and `return_old` request them.
 */
export interface WriteResponse extends EntityMeta {
  readonly _old_rev?: string;
  readonly new?: ValueObject;
  readonly old?: ValueObject;
}

export interface BatchGetRequest {
  readonly items: readonly EntityReference[];
}

export type BatchGetResult =
  | { readonly ref: EntityReference; readonly entity: ValueObject }
  | { readonly ref: EntityReference; readonly error: ErrorBody };

/** The results are in the order of the request. */
export interface BatchGetResponse {
  readonly results: readonly BatchGetResult[];
  readonly found: number;
  readonly failed: number;
}

export interface BatchPutItem {
  /** The entity to write. If only `collection` is given, the key is taken from `entity` or generated. */
  readonly ref?: EntityReference;
  readonly collection?: string;
  readonly entity: ValueObject;
  /**
   * `put` (default) creates or replaces. `insert` fails with KEY_EXISTS if the entity exists; `replace`
   * and `update` fail with ENTITY_NOT_FOUND if it does not.
   */
  readonly mode?: 'put' | 'insert' | 'replace' | 'update';
  /** The expected `_rev`. The item fails with PRECONDITION_FAILED if the current one differs. */
  readonly if_match?: string;
}

export interface BatchPutRequest {
  readonly items: readonly BatchPutItem[];
  /** If true, any failure rejects the whole batch. By default, the valid items are written. */
  readonly atomic?: boolean;
}

export interface BatchDeleteRequest {
  readonly items: readonly (
    EntityReference | { readonly ref: EntityReference; readonly if_match?: string }
  )[];
  readonly atomic?: boolean;
}

/** `created` is set if the write created a new entity. */
export type BatchWriteResult =
  | (EntityMeta & { readonly _old_rev?: string; readonly created?: boolean })
  | { readonly ref?: string; readonly error: ErrorBody };

/** All successful items are committed in one transaction. `results` is in the order of the request. */
export interface BatchWriteResponse {
  readonly results: readonly BatchWriteResult[];
  readonly written: number;
  readonly failed: number;
}

export interface QueryRequestBody {
  readonly query: string;
  /** Bind parameters: the key `name` binds `@name`, and the key `@name` binds the collection `@@name`. */
  readonly params?: Readonly<Record<string, Value>>;
  readonly options?: QueryOptionsBody;
}

export interface QueryOptionsBody {
  readonly batchSize?: number;
  readonly fullCount?: boolean;
  /** The timeout in seconds. */
  readonly maxRuntime?: number;
  readonly maxRuntimeMs?: number;
  /** The memory limit in bytes. */
  readonly memoryLimit?: number;
  readonly maxRows?: number;
  readonly failOnWarning?: boolean;
  /** Returns negative zero as `-0.0` instead of `0`. */
  readonly signedZeros?: boolean;
  readonly maxWarningCount?: number;
  readonly profile?: boolean;
  /** Cache the result, and reuse a cached result as long as its source data is unchanged. */
  readonly cache?: boolean;
  /** A version timestamp (16 hexadecimal digits), milliseconds since 1970, or an ISO 8601 date. */
  readonly asOf?: string | number;
  readonly isolation?: 'serializable' | 'snapshot';
  /**
   * The read consistency: strong, bounded, bounded=<ms>, eventual or at-least=<token>. An alternative to
   * the header X-Themis-Consistency.
   */
  readonly consistency?: string;
  /**
   * Routes the query to the leader of the shard with this shard key value. This is only a hint, and does
   * not filter rows.
   */
  readonly shardKey?: string | number;
  readonly optimizer?: { readonly rules?: readonly string[] };
}

/** The response to POST /query/aql and POST /cursor/{id}. `cursor` is present while `has_more` is true. */
export interface QueryResponse {
  readonly results: readonly Value[];
  readonly has_more: boolean;
  readonly cursor?: string;
  /** Id for GET /queries and DELETE /queries/{id}. */
  readonly query_id: string;
  readonly stats: QueryStatsBody;
  readonly warnings: readonly QueryWarningBody[];
  readonly profile?: Value;
}

export interface QueryStatsBody {
  readonly scannedFull: number;
  readonly scannedIndex: number;
  readonly filtered: number;
  readonly documentLookups: number;
  readonly writesExecuted: number;
  readonly writesIgnored: number;
  readonly conflictRetries: number;
  readonly rowsReturned: number;
  readonly executionTimeMs: number;
  readonly peakMemoryUsage: number;
  /** The bytes written to temporary files on all nodes. Present only if the query spilled. */
  readonly spilledBytes?: number;
  readonly planCached: boolean;
  /** Present only if the option `cache` was set. `bypass` means that the result is not cacheable. */
  readonly resultCache?: 'hit' | 'miss' | 'bypass';
  readonly fullCount?: number;
}

export interface QueryWarningBody {
  readonly code: string;
  readonly message: string;
  readonly arangoErrorNum?: number;
}

/**
 * A line of a response to `Accept: application/x-ndjson`: any number of rows, then one
 * `end` or `error`. A response that has neither is incomplete.
 */
export type QueryStreamLine =
  | { readonly row: Value }
  | { readonly end: Omit<QueryResponse, 'results' | 'has_more' | 'cursor'> }
  | { readonly error: Problem };

export interface RunningQueryBody {
  readonly id: string;
  readonly namespace: string;
  readonly query: string;
  readonly started: string;
  readonly runtime_ms: number;
  readonly memory_bytes: number;
  readonly rows: number;
  readonly modifies: boolean;
  readonly state: 'running' | 'waiting' | 'killed';
  /** While it is waiting for a lock, the process IDs of the SQL sessions in the way. */
  readonly blocked_by?: readonly number[] | undefined;
}

/**
 * The body of PATCH /collections/{name}. Omitted properties are left unchanged. Columns are dropped,
 * renamed, replaced, altered and added in that order, so the later steps refer to columns by their new
 * names.
 */
export interface CollectionChangeBody {
  readonly name?: string;
  readonly dropColumns?: readonly string[];
  /** Maps old column names to new ones. */
  readonly renameColumns?: Readonly<Record<string, string>>;
  /** Replaces all columns. Those that are missing from the list are dropped with their values. */
  readonly columns?: readonly ColumnBody[];
  /** The properties to change in each named column. `default: null` removes the default. */
  readonly alterColumns?: readonly ColumnChangeBody[];
  readonly addColumns?: readonly ColumnBody[];
  /** Replaces all foreign keys. */
  readonly foreignKeys?: readonly ForeignKeyBody[];
  readonly addForeignKeys?: readonly ForeignKeyBody[];
  readonly schema?: SchemaBody | null;
  readonly retention?: string | null;
}

/** A collection definition: the body of POST /collections. */
export interface CollectionSpecBody {
  readonly name: string;
  readonly model?: Model;
  readonly type?: 'document' | 'edge';
  readonly schema?: SchemaBody;
  readonly columns?: readonly ColumnBody[];
  readonly foreignKeys?: readonly ForeignKeyBody[];
  readonly vector?: VectorSpecBody;
  /** How long points are kept, for model `timeseries`: an ISO 8601 duration such as `P90D`. Default: forever. */
  readonly retention?: string;
  /** Which attributes are encrypted before they are stored. */
  readonly encryption?: EncryptionBody;
  /**
   * The attribute that determines an entity's shard. Entities with equal values share a shard, even
   * across collections.
   */
  readonly shardKey?: string;
  /**
   * For an edge collection with a shard key: whether both endpoints must have the edge's shard key
   * value. By default only `_from` must.
   */
  readonly disjoint?: boolean;
}

export interface EncryptionBody {
  /**
   * The kinds of index search that each encrypted attribute supports: equality, prefix or range. `*`
   * matches all other attributes.
   */
  readonly fields: Readonly<Record<string, readonly EncryptedSearch[]>>;
  /** Who holds the keys. With `client`, the server has no key and rejects plaintext. Default `server`. */
  readonly keys?: 'server' | 'client' | undefined;
}

/** The vector attribute of a collection with model `vector`. */
export interface VectorSpecBody {
  /** The attribute with the vectors; default `embedding`. */
  readonly field?: string;
  /** The length of each vector. */
  readonly dimension: number;
  /** `cosine` (default), `l2` or `innerProduct`. */
  readonly metric?: string;
}

export interface SchemaBody {
  readonly rule: ValueObject;
  readonly level?: 'none' | 'new' | 'moderate' | 'strict';
  readonly message?: string;
}

export interface ColumnBody {
  readonly name: string;
  readonly type: string;
  readonly notNull?: boolean;
  readonly unique?: boolean;
  readonly default?: Value;
  /**
   * For `decimal`: the total number of digits. With up to 15 digits the values are numbers, and with
   * more they are strings.
   */
  readonly precision?: number;
  /** For `decimal` with a precision: the digits after the point. Default 0. */
  readonly scale?: number;
  /** An AQL expression that computes the default of each row, such as `NOW()` or `UUID()`. */
  readonly defaultExpression?: string;
  /** An AQL expression that computes the value from other columns at every write, such as `price * quantity`. */
  readonly generated?: string;
  /** In a response, for a column that SQL has declared. Its expressions are then in SQL. */
  readonly sql?: SqlColumnBody;
}

type Removable = 'precision' | 'scale' | 'defaultExpression' | 'generated';

/**
 * The properties to change in a column. Null removes a property. A new type also replaces the precision
 * and the scale.
 */
export type ColumnChangeBody = Pick<ColumnBody, 'name'> &
  Partial<Omit<ColumnBody, Removable>> & { readonly [Name in Removable]?: ColumnBody[Name] | null };

export interface ForeignKeyBody {
  /**
   * Whether the referenced entity must have the same shard key value, so that the foreign key can be
   * checked on one shard.
   */
  readonly includesShardKey?: boolean;
  readonly column: string;
  readonly references: { readonly collection: string; readonly column?: string };
  readonly onDelete?: 'restrict' | 'cascade' | 'set null';
}

export interface CollectionBody extends CollectionSpecBody {
  readonly id: number;
  readonly namespace: string;
  readonly model: Model;
  readonly type: 'document' | 'edge';
  readonly indexes: readonly IndexBody[];
  /** An estimate. GET /collections/{name}?count=exact returns the exact count. */
  readonly count: number;
  readonly schemaVersion: number;
  /** Set if SQL has defined it. `kind` is `table`, `view` or `materialized view`. */
  readonly sql?: { readonly kind: string; readonly schema: string; readonly name: string };
}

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

export interface IndexSpecBody {
  readonly name?: string;
  /** Default `persistent`. */
  readonly type?: string;
  readonly fields: readonly string[];
  readonly unique?: boolean;
  readonly sparse?: boolean;
  /**
   * Distributes the entries of a persistent index over the shards by their first value, so that an equality
   * lookup need not ask every shard.
   */
  readonly global?: boolean;
  readonly storedValues?: readonly string[];
  readonly deduplicate?: boolean;
  /**
   * Only for a geo index. True with one field, which holds GeoJSON or [longitude, latitude]; false with two,
   * latitude and longitude.
   */
  readonly geoJson?: boolean;
  /** Only for a text index: a name such as `text_de`, or a definition with `type` and `properties`. Default `text_en`. */
  readonly analyzer?: string | ValueObject;
  /** Type-specific settings. A vector index has `dimension`, and `metric`: `cosine`, `l2` or `innerProduct`. */
  readonly params?: ValueObject;
}

export interface IndexBody extends IndexSpecBody {
  readonly id: number;
  readonly name: string;
  readonly type: string;
  readonly state: 'building' | 'ready';
  /** The entities indexed so far, and their estimated total. Only in the list of indexes, during a build. */
  readonly progress?: { readonly done: number; readonly total: number };
  readonly entries: number;
  /** The number of distinct keys divided by the number of entries. It is 1 if all keys are unique. */
  readonly selectivity: number;
  /** The state of a text index, a vector index or adjacency lists on the responding node. */
  readonly inMemory?: InMemoryIndexBody;
}

export interface InMemoryIndexBody {
  /** Searches wait up to ten seconds while the index is `loading`. */
  readonly state: 'loading' | 'ready';
  readonly entities: number;
  /** The estimated number of entities once the index is fully loaded. */
  readonly expected: number;
  /** Entities that are waiting to be indexed, written to disk or merged. Searches already find them. */
  readonly waiting: number;
  /** The memory for the latest writes, without the cache that all indexes share. */
  readonly bytes: number;
}

export interface TransactionBeginRequest {
  readonly isolation?: 'serializable' | 'snapshot';
  readonly read_only?: boolean;
  /** Idle time after which the transaction is rolled back. */
  readonly timeout_ms?: number;
  /** Id of an attempt that failed with WRITE_CONFLICT. The new attempt gets retry priority. */
  readonly retry_of?: string;
  /**
   * Routes the transaction to the leader of the shard with this shard key value. This is only a hint,
   * and does not filter rows.
   */
  readonly shard_key?: string | number;
}

export interface TransactionResponse {
  readonly id: string;
  /** `unknown`: a commit was started, and it is not known whether it succeeded. */
  readonly state: 'open' | 'committed' | 'rolled-back' | 'expired' | 'lost' | 'unknown';
  readonly read_only: boolean;
  readonly read_timestamp: string;
  readonly writes: number;
  /** ISO 8601. For an open transaction, the time at which it is rolled back if it stays idle. */
  readonly expires?: string;
  /** Only after a commit. */
  readonly commit_timestamp?: string;
}

export interface ChangefeedResponse {
  readonly changes: readonly ChangeBody[];
  /** The resume token. Pass it as `after` in the next request, even if `changes` is empty. */
  readonly next: string;
  /** True if more changes may already follow `next`; false if the client has caught up. */
  readonly has_more: boolean;
}

export interface ChangeBody {
  readonly token: string;
  readonly timestamp: string;
  readonly operation: 'insert' | 'update' | 'remove' | 'truncate' | 'drop' | 'rewrite' | 'alter';
  readonly namespace: string;
  readonly collection: string;
  readonly urn?: string;
  /** The `_key` of the entity. */
  readonly key?: string;
  /** For a table of SQL: the values of its primary key. */
  readonly primary_key?: ValueObject;
  readonly document?: ValueObject;
  /** On request: the entity before an update or a removal. */
  readonly previous?: ValueObject;
  readonly previous_rev?: string;
}

/** The response to POST /collections/{name}/import. */
export interface ImportResponse {
  readonly lines: number;
  readonly created: number;
  readonly updated: number;
  readonly ignored: number;
  readonly failed: number;
  /** The first errors, at most `errors_max`. */
  readonly errors: readonly { readonly line: number; readonly error: ErrorBody }[];
}

/** A time: milliseconds since 1970, or an ISO 8601 date. */
export type TimeBody = number | string;

export type TagValue = string | number | boolean;

/** The points of one series, as parallel arrays of the same length. */
export interface SeriesPointsBody {
  readonly tags?: Readonly<Record<string, TagValue>>;
  readonly times: readonly TimeBody[];
  readonly values: readonly number[];
}

export interface PointBody {
  readonly tags?: Readonly<Record<string, TagValue>>;
  readonly time: TimeBody;
  readonly value: number;
}

/** Either `series` or `points`. */
export interface SeriesPutRequest {
  readonly collection: string;
  readonly series?: readonly SeriesPointsBody[];
  readonly points?: readonly PointBody[];
}

export interface SeriesPutResponse {
  readonly written: number;
  /** Points that are older than the retention period. `series` is absent if the request used `points`. */
  readonly refused: readonly {
    readonly series?: number;
    readonly point: number;
    readonly error: ErrorBody;
  }[];
  /**
   * The points that overwrote another point because both fall into the same millisecond. A point is
   * listed if it overwrote an earlier point of this request, or if it overwrote a stored point after its
   * time was rounded. These points do not count as `written`. Absent if there are none.
   */
  readonly merged?: readonly { readonly series?: number; readonly point: number }[];
}

/** Selects the points that a request applies to. */
export interface SeriesPlaceBody {
  readonly collection: string;
  /** Selects the series that have at least these tags. A list matches any of its values. */
  readonly tags?: Readonly<Record<string, TagValue | readonly TagValue[]>>;
  readonly from?: TimeBody;
  /** The end of the range (exclusive). */
  readonly to?: TimeBody;
}

export interface SeriesQueryRequest extends SeriesPlaceBody {
  /** Maximum number of points per series; default 1000. */
  readonly limit?: number;
  /** Which points `limit` keeps. Default `first`. */
  readonly keep?: 'first' | 'last';
}

export interface SeriesQueryResponse {
  readonly series: readonly {
    readonly tags: Readonly<Record<string, TagValue>>;
    readonly times: readonly number[];
    readonly values: readonly number[];
    /** The series has more points in the range than `limit`. */
    readonly has_more: boolean;
  }[];
}

export interface SeriesAggregateRequest extends SeriesPlaceBody {
  /**
   * The size of a bucket, as an ISO 8601 duration or in milliseconds. By default, all points go into one
   * bucket.
   */
  readonly every?: string | number;
  /** The IANA time zone of the buckets, and of a `from` or `to` without an offset. Default: UTC. */
  readonly timezone?: string;
  /** avg, min, max, sum, count, first, last, stddev, increase, rate, median, or p and a number, as in p99. */
  readonly functions: readonly string[];
  /** The tags by which series are grouped. Default: one group per series. */
  readonly by?: readonly string[];
  /** How to fill buckets without points. Default `none`: they are omitted. */
  readonly fill?: 'none' | 'null' | 'previous' | 'linear' | number;
}

/**
 * The result of an aggregation. Each group has its tags, the start times of its buckets, and one column
 * per function.
 */
export interface SeriesAggregateResponse {
  readonly series: readonly {
    readonly tags: Readonly<Record<string, TagValue>>;
    readonly times: readonly number[];
    readonly columns: Readonly<Record<string, readonly (number | null)[]>>;
  }[];
}

/**
 * The shard map: for each range of the hash ring, the shard that owns the range and that shard's leader.
 */
export interface ShardMapResponse {
  /** Equals the header X-Themis-Shard-Map as long as the map is current. */
  readonly version: string;
  /** In ascending order; a range ends where the next begins. */
  readonly ranges: readonly {
    /** The first token, as 16 hexadecimal digits. */
    readonly first: string;
    readonly shard_id: string;
    readonly leader_url?: string | undefined;
  }[];
}
