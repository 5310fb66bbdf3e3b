import type { EncryptedSearch } from './encrypted-value.ts';
import type { TextPosition, Value, ValueObject } from '@themisdb/base';
import type { Model } from './names.ts';

// The bodies of the HTTP API. Envelope members are snake_case; declarations (collections, indexes),
// query options and statistics keep the camelCase names that users of ArangoDB know. Timestamps of
// versions are 16 hexadecimal digits (`_rev`); durations end in _ms.

/** Names an entity in a body: a URN, or `collection/key`. */
export type EntityReference = string;

/** RFC 9457 problem document: every answer of status 400 and above. */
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

/** System attributes of the version a write made, or removed. */
export interface EntityMeta {
  readonly _key: string;
  readonly _id: string;
  readonly _rev: string;
  readonly _urn: string;
}

/**
 * Answer to PUT, PATCH, DELETE and POST of one entity. `new` and `old` are there when the query
 * parameters `return_new`, `return_old` ask for them.
 */
export interface WriteAnswer extends EntityMeta {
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

/** In the order of the request. */
export interface BatchGetAnswer {
  readonly results: readonly BatchGetResult[];
  readonly found: number;
  readonly failed: number;
}

export interface BatchPutItem {
  /** The entity to write; or `collection` alone, and the key is that of `entity`, or made. */
  readonly ref?: EntityReference;
  readonly collection?: string;
  readonly entity: ValueObject;
  /** put: create or replace (default); insert: KEY_EXISTS when there; replace, update: ENTITY_NOT_FOUND when not. */
  readonly mode?: 'put' | 'insert' | 'replace' | 'update';
  /** The current `_rev`, else PRECONDITION_FAILED. */
  readonly if_match?: string;
}

export interface BatchPutRequest {
  readonly items: readonly BatchPutItem[];
  /** True: one failure and nothing is written. False (default): what can be written is. */
  readonly atomic?: boolean;
}

export interface BatchDeleteRequest {
  readonly items: readonly (
    EntityReference | { readonly ref: EntityReference; readonly if_match?: string }
  )[];
  readonly atomic?: boolean;
}

/** `created` is set where a write made a new entity. */
export type BatchWriteResult =
  | (EntityMeta & { readonly _old_rev?: string; readonly created?: boolean })
  | { readonly ref?: string; readonly error: ErrorBody };

/** One transaction for all that did not fail; `results` in the order of the request. */
export interface BatchWriteAnswer {
  readonly results: readonly BatchWriteResult[];
  readonly written: number;
  readonly failed: number;
}

export interface QueryRequestBody {
  readonly query: string;
  /** Values of `@name` under `name`, collections of `@@name` under `@name`. */
  readonly params?: Readonly<Record<string, Value>>;
  readonly options?: QueryOptionsBody;
}

export interface QueryOptionsBody {
  readonly batchSize?: number;
  readonly fullCount?: boolean;
  /** Seconds. */
  readonly maxRuntime?: number;
  readonly maxRuntimeMs?: number;
  /** Bytes. */
  readonly memoryLimit?: number;
  readonly maxRows?: number;
  readonly failOnWarning?: boolean;
  readonly maxWarningCount?: number;
  readonly profile?: boolean;
  /** Keep the result, and use a kept one while nothing that it was computed from has changed. */
  readonly cache?: boolean;
  /** A version timestamp (16 hexadecimal digits), milliseconds since 1970, or an ISO 8601 date. */
  readonly asOf?: string | number;
  readonly isolation?: 'serializable' | 'snapshot';
  /** strong, bounded, bounded=<ms>, eventual, at-least=<token>; in place of X-Themis-Consistency. */
  readonly consistency?: string;
  readonly optimizer?: { readonly rules?: readonly string[] };
}

/** Answer to POST /query/aql and POST /cursor/{id}. `cursor` is present while `has_more` is true. */
export interface QueryAnswer {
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
  readonly planCached: boolean;
  /** Only where the option `cache` was given. `bypass`: this result cannot be kept. */
  readonly resultCache?: 'hit' | 'miss' | 'bypass';
  readonly fullCount?: number;
}

export interface QueryWarningBody {
  readonly code: string;
  readonly message: string;
  readonly arangoErrorNum?: number;
}

/**
 * A line of an answer asked for with `Accept: application/x-ndjson`: any number of rows, then one
 * `end` or `error`. An answer without either was cut off.
 */
export type QueryStreamLine =
  | { readonly row: Value }
  | { readonly end: Omit<QueryAnswer, 'results' | 'has_more' | 'cursor'> }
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
  readonly state: 'running' | 'killed';
}

/** As declared: the body of POST /collections. */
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
}

export interface EncryptionBody {
  /**
   * By the name of an attribute, how it can be searched by index: for equal values, beginnings or ranges. `*` stands for all
   * attributes that are not named.
   */
  readonly fields: Readonly<Record<string, readonly EncryptedSearch[]>>;
  /** With `client` the server has no key, and refuses plaintext. Default `server`. */
  readonly keys?: 'server' | 'client' | undefined;
}

/** What a collection of model `vector` holds. */
export interface VectorSpecBody {
  /** The attribute with the vectors; default `embedding`. */
  readonly field?: string;
  /** How many numbers each vector has. */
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
}

export interface ForeignKeyBody {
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
  /** Estimated, cheap; `?count=exact` on GET /collections/{name} counts. */
  readonly count: number;
  readonly schemaVersion: number;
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

/** Where and how far a walk or search over a graph may go. */
export interface GraphPlaceBody {
  /** A named graph; without it the edge collections of `edges`, or all there are. */
  readonly graph?: string;
  readonly edges?: readonly string[];
  /** An edge collection, or a value of the attribute `type` of edges: only such edges are followed. */
  readonly edge_type?: string;
  /** Default `outbound`. */
  readonly direction?: 'outbound' | 'inbound' | 'any';
}

export interface TraverseRequest extends GraphPlaceBody {
  readonly start: EntityReference;
  /** Edges from the start; default 3. */
  readonly max_depth?: number;
  /** `entities`: the documents of the nodes; `paths`: a shortest way to each. */
  readonly include?: readonly ('entities' | 'paths')[];
  /** Nodes in one answer; default 1000. */
  readonly limit?: number;
}

/** Each node once, near ones first, without the start. `entities` and `paths` are in their order. */
export interface TraverseAnswer {
  readonly nodes: readonly string[];
  /** There are more nodes than `limit`. */
  readonly has_more: boolean;
  readonly entities?: readonly ValueObject[];
  readonly paths?: readonly GraphPathBody[];
  readonly warnings: readonly QueryWarningBody[];
}

export interface ShortestPathRequest extends GraphPlaceBody {
  readonly start: EntityReference;
  readonly target: EntityReference;
  /** Attribute with the weight of an edge; without it every edge counts 1. */
  readonly weight?: string;
  /** Paths wanted at most, by rising weight; default 1. */
  readonly k?: number;
}

export interface ShortestPathAnswer {
  readonly paths: readonly (GraphPathBody & { readonly weight: number })[];
  readonly warnings: readonly QueryWarningBody[];
}

/** URNs, from the start on. */
export interface GraphPathBody {
  readonly nodes: readonly string[];
  readonly edges: readonly string[];
}

/** A search for the entities whose vectors are nearest to one. */
export interface VectorSearchRequest {
  readonly embedding: readonly number[];
  /** May be left out where only one vector index fits. */
  readonly collection?: string;
  /** The attribute with the vectors; may be left out where only one vector index fits. */
  readonly field?: string;
  /** How many entities; default 10. */
  readonly k?: number;
  /** What entities must have: `{"lang": "de", "year": {"gte": 2020}}`, with eq, ne, gt, gte, lt, lte, in. */
  readonly filter?: ValueObject;
  /** The share of the true nearest to be found on average; 1 compares all vectors. Default 0.95. */
  readonly recall?: number;
}

export interface VectorSearchAnswer {
  /** Nearest first. */
  readonly results: readonly VectorHitBody[];
  readonly warnings: readonly QueryWarningBody[];
}

export interface VectorHitBody {
  readonly urn: string;
  /** Higher is nearer: the cosine, the inner product, or for l2 1 / (1 + distance). */
  readonly score: number;
  readonly entity: ValueObject;
}

/** An analyzer of texts with a name: `{"name": "bigram", "type": "ngram", "properties": {"min": 2, "max": 2}}`. */
export interface AnalyzerBody {
  readonly name: string;
  readonly type: string;
  readonly properties?: ValueObject;
}

/** A search for the entities whose texts fit some words best. */
export interface FulltextSearchRequest {
  /** Words as people type them: `solar "flat roof" panel* -wind`. */
  readonly query: string;
  /** May be left out where only one collection has text indexes. */
  readonly collection?: string;
  /** The attributes to search; default: those with a text index. */
  readonly fields?: readonly string[];
  /** Whether an attribute must have all words (default) or any of them. */
  readonly match?: 'all' | 'any';
  /** How many entities; default 10. */
  readonly limit?: number;
  /** What entities must have: `{"lang": "de", "year": {"gte": 2020}}`, with eq, ne, gt, gte, lt, lte, in. */
  readonly filter?: ValueObject;
  /** Whether hits show what was found between `<em>` and `</em>`; default true. */
  readonly highlight?: boolean;
}

export interface FulltextSearchAnswer {
  /** Best first. */
  readonly results: readonly FulltextHitBody[];
  readonly warnings: readonly QueryWarningBody[];
}

export interface FulltextHitBody {
  readonly urn: string;
  /** BM25; higher is better. */
  readonly score: number;
  readonly entity: ValueObject;
  /** For each attribute searched, the part of its text with the most marks. */
  readonly highlights?: Readonly<Record<string, Value>>;
}

/** A search by words and by meaning at once. */
export interface HybridSearchRequest {
  /** Words as people type them. */
  readonly query: string;
  /** The vector of the same question. */
  readonly embedding: readonly number[];
  readonly collection?: string;
  /** The attributes with texts; default: those with a text index. */
  readonly fields?: readonly string[];
  /** The attribute with the vectors; may be left out where only one vector index fits. */
  readonly field?: string;
  /** Whether a text must have all words or any of them (default). */
  readonly match?: 'all' | 'any';
  /** How many entities; default 10. */
  readonly k?: number;
  /** As in `VectorSearchRequest`. */
  readonly filter?: ValueObject;
  /** How rankings are joined: by ranks (default), or by scores scaled to 0…1. */
  readonly method?: 'rrf' | 'weighted';
  /** How much words and vectors count; default [1, 1]. */
  readonly weights?: readonly [words: number, vectors: number];
}

export interface HybridSearchAnswer {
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
  readonly storedValues?: readonly string[];
  readonly deduplicate?: boolean;
  /**
   * Only for a geo index. True with one field, which holds GeoJSON or [longitude, latitude]; false with two,
   * latitude and longitude.
   */
  readonly geoJson?: boolean;
  /** Only for a text index: a name such as `text_de`, or a definition with `type` and `properties`. Default `text_en`. */
  readonly analyzer?: string | ValueObject;
  /** Settings of one type. A vector index has `dimension`, and `metric`: `cosine`, `l2` or `innerProduct`. */
  readonly params?: ValueObject;
}

export interface IndexBody extends IndexSpecBody {
  readonly id: number;
  readonly name: string;
  readonly type: string;
  readonly state: 'building' | 'ready';
  readonly entries: number;
  /** Distinct keys divided by entries; 1 is unique. */
  readonly selectivity: number;
  /** How an index in memory (vector) stands at the node that answers. */
  readonly resident?: ResidentIndexBody;
}

export interface ResidentIndexBody {
  /** Searches wait ten seconds at most while it is `loading`, and end with INDEX_OVER_MEMORY when it is `over-memory`. */
  readonly state: 'loading' | 'ready' | 'over-memory';
  readonly entities: number;
  /** How many there will be once it is loaded, roughly. */
  readonly expected: number;
  /** Entities that searches compare one by one, until the index has taken them in. */
  readonly waiting: number;
  readonly bytes: number;
}

export interface TransactionBeginRequest {
  readonly isolation?: 'serializable' | 'snapshot';
  readonly read_only?: boolean;
  /** Idle time after which it is rolled back. */
  readonly timeout_ms?: number;
  /** Id of an attempt that ended in WRITE_CONFLICT: the new one gets right of way. */
  readonly retry_of?: string;
}

export interface TransactionAnswer {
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

export interface ChangefeedAnswer {
  readonly changes: readonly ChangeBody[];
  /** Pass it as `after` to continue, even if `changes` is empty. */
  readonly next: string;
  /** True if more changes may follow `next` already; false if the answer is up to date. */
  readonly has_more: boolean;
}

export interface ChangeBody {
  readonly token: string;
  readonly timestamp: string;
  readonly operation: 'insert' | 'update' | 'remove' | 'truncate' | 'drop';
  readonly namespace: string;
  readonly collection: string;
  readonly urn?: string;
  readonly document?: ValueObject;
  readonly previous_rev?: string;
}

/** Answer to POST /collections/{name}/import. */
export interface ImportAnswer {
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

/** Points of one series in columns of the same length. */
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

export interface SeriesPutAnswer {
  readonly written: number;
  /** Points older than the collection keeps them. `series` is absent where `points` were sent. */
  readonly refused: readonly {
    readonly series?: number;
    readonly point: number;
    readonly error: ErrorBody;
  }[];
}

/** Which points a request is about. */
export interface SeriesPlaceBody {
  readonly collection: string;
  /** Series with these tags, whatever others they have; a list means any of its values. */
  readonly tags?: Readonly<Record<string, TagValue | readonly TagValue[]>>;
  readonly from?: TimeBody;
  /** The first time after the range. */
  readonly to?: TimeBody;
}

export interface SeriesQueryRequest extends SeriesPlaceBody {
  /** Points of each series; default 1000. */
  readonly limit?: number;
  /** Which points `limit` keeps. Default `first`. */
  readonly keep?: 'first' | 'last';
}

export interface SeriesQueryAnswer {
  readonly series: readonly {
    readonly tags: Readonly<Record<string, TagValue>>;
    readonly times: readonly number[];
    readonly values: readonly number[];
    /** The series has more points in the range than `limit`. */
    readonly has_more: boolean;
  }[];
}

export interface SeriesAggregateRequest extends SeriesPlaceBody {
  /** The size of a bucket: an ISO 8601 duration, or milliseconds. Default: one bucket for all. */
  readonly every?: string | number;
  /** avg, min, max, sum, count, first, last, stddev, increase, rate, median, or p and a number, as in p99. */
  readonly functions: readonly string[];
  /** Tags that make groups of series. Default: each series for itself. */
  readonly by?: readonly string[];
  /** What stands in buckets without points. Default `none`: they are left out. */
  readonly fill?: 'none' | 'null' | 'previous' | 'linear' | number;
}

/** For each group its tags, the starts of its buckets, and a column for each function. */
export interface SeriesAggregateAnswer {
  readonly series: readonly {
    readonly tags: Readonly<Record<string, TagValue>>;
    readonly times: readonly number[];
    readonly columns: Readonly<Record<string, readonly (number | null)[]>>;
  }[];
}

/** Which node leads the shard of each token. */
export interface ShardMapAnswer {
  /** Equal to the header X-Themis-Shard-Map for as long as the map holds. */
  readonly version: string;
  /** In ascending order; a range ends where the next begins. */
  readonly ranges: readonly {
    /** The first token, as 16 hexadecimal digits. */
    readonly first: string;
    readonly shard_id: string;
    readonly leader_url?: string | undefined;
  }[];
}
