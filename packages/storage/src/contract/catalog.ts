import type { EncryptionBody, Model, Uuid } from '@themisdb/protocol';
import type { Value, ValueObject } from '@themisdb/base';
import type { IndexDefinition } from './index-kind.ts';

/** What a user declares of a collection. Absent fields take the defaults named here. */
export interface CollectionSpec {
  readonly name: string;
  /** Default `document`. */
  readonly model?: Model | undefined;
  /** Edge collections demand `_from` and `_to` and get an index on each. Default `document`. */
  readonly type?: 'document' | 'edge' | undefined;
  /** JSON Schema validation; see `models`. */
  readonly schema?: SchemaSpec | undefined;
  /** Declared columns; required for model `relational`, refused for others. */
  readonly columns?: readonly ColumnSpec[] | undefined;
  readonly foreignKeys?: readonly ForeignKeySpec[] | undefined;
  /** The attribute with the vectors; required for model `vector`, refused for others. */
  readonly vector?: VectorSpec | undefined;
  /** How long points are kept, for model `timeseries`: an ISO 8601 duration. Default: forever. */
  readonly retention?: string | undefined;
  /** Which attributes are encrypted before they are stored. Only its keyring changes later. */
  readonly encryption?: EncryptionSpec | undefined;
}

export interface EncryptionSpec extends EncryptionBody {
  /** Absent where clients have the keys, and in collections from before there were keyrings. */
  readonly keyring?: Keyring | undefined;
}

/** The keys of one collection. */
export interface Keyring {
  /** Stays the same through rotations, and differs from that of a later collection of the same name. */
  readonly id: string;
  /** All keys that the collection has had, encrypted with a root key. */
  readonly wrapped: string;
  readonly version: number;
  /** The versions of the keys whose tokens may be in indexes; the last makes new tokens. Default: the first key alone. */
  readonly tokenKeys?: readonly number[];
  /** `rewriting`: some entities may still be encrypted with an older key. */
  readonly state: 'ready' | 'rewriting' | 'destroyed';
}

/** What can be changed of a collection later. */
export type AlterableSpec = Pick<
  CollectionSpec,
  'schema' | 'columns' | 'foreignKeys' | 'retention' | 'encryption'
>;

/** A vector index that comes with its collection and goes with it. */
export interface VectorSpec {
  /** Default `embedding`. */
  readonly field?: string | undefined;
  /** How many numbers each vector has. */
  readonly dimension: number;
  /** Default `cosine`. */
  readonly metric?: string | undefined;
}

export interface SchemaSpec {
  /** A JSON Schema (2020-12 subset; unsupported keywords are refused with INVALID_SCHEMA). */
  readonly rule: ValueObject;
  /** none: off; new: inserts only; moderate: also updates of documents that were valid; strict: all. */
  readonly level: 'none' | 'new' | 'moderate' | 'strict';
  readonly message?: string | undefined;
}

export type ColumnType =
  'string' | 'int' | 'float' | 'bool' | 'timestamp' | 'date' | 'uuid' | 'json' | 'array' | 'object';

export interface ColumnSpec {
  readonly name: string;
  readonly type: ColumnType;
  readonly notNull?: boolean | undefined;
  /** A unique index on this column is made with the collection. */
  readonly unique?: boolean | undefined;
  readonly default?: Value | undefined;
}

export interface ForeignKeySpec {
  /** One column of this collection, holding the `_key` (or value of `references.column`). */
  readonly column: string;
  readonly references: { readonly collection: string; readonly column?: string | undefined };
  readonly onDelete?: 'restrict' | 'cascade' | 'set null' | undefined;
}

export interface CollectionInfo {
  /** u32, never reused. */
  readonly id: number;
  readonly namespace: string;
  readonly name: string;
  readonly model: Model;
  readonly type: 'document' | 'edge';
  readonly schema?: SchemaSpec | undefined;
  readonly columns?: readonly ColumnSpec[] | undefined;
  readonly foreignKeys?: readonly ForeignKeySpec[] | undefined;
  readonly retention?: string | undefined;
  readonly encryption?: EncryptionSpec | undefined;
  readonly indexes: readonly IndexInfo[];
  /** For `uuidOfKey` of protocol. */
  readonly uuidNamespace: Uint8Array;
  /** Rises with every change of this entry: part of plan cache keys. */
  readonly schemaVersion: number;
}

export interface IndexSpec {
  readonly name?: string | undefined;
  /** The kind of index, `persistent` for one; see `IndexKind`. */
  readonly type: string;
  /** Dotted attribute paths; `[*]` after the last or a middle step expands an array. */
  readonly fields: readonly string[];
  readonly unique?: boolean | undefined;
  /** Entities in which any indexed attribute is null or absent are left out. */
  readonly sparse?: boolean | undefined;
  /** Attribute paths kept in the index entry, for covering reads. */
  readonly storedValues?: readonly string[] | undefined;
  /** With array expansion: whether equal elements of one entity make one entry. Default true. */
  readonly deduplicate?: boolean | undefined;
  /** Settings that only this kind has. */
  readonly params?: ValueObject | undefined;
}

export interface IndexInfo extends IndexDefinition {
  /** u32, never reused. */
  readonly id: number;
  readonly collectionId: number;
  readonly name: string;
  /** May be a kind this program does not know: ask before reading its entries. */
  readonly type: string;
  /** `fields` parsed: one list of steps per field. */
  readonly paths: readonly AttributePath[];
  readonly storedPaths: readonly AttributePath[];
  /**
   * The number under which the values of a unique index are claimed: its id, until the collection is
   * truncated. That takes a new number, so the claims before are void at once, wherever they stand.
   */
  readonly claimsId: number;
  /** Only `ready` indexes answer queries; writes maintain both. */
  readonly state: 'building' | 'ready';
}

export interface AttributePath {
  readonly steps: readonly string[];
  /** Number of steps before the `[*]`, or undefined: `tags[*].name` has steps [tags, name], 1. */
  readonly expandAfter?: number | undefined;
}

export interface IndexStatistics {
  /** Estimated entries, and distinct keys divided by entries (1 = unique). */
  readonly entries: number;
  readonly selectivity: number;
  /** Only resident indexes have it; it tells how the index stands at this replica. */
  readonly resident?: ResidentStatistics | undefined;
}

export interface ResidentStatistics {
  /** While it is `loading`, searches wait; with `over-memory` they end with INDEX_OVER_MEMORY. */
  readonly state: 'loading' | 'ready' | 'over-memory';
  readonly entities: number;
  /** How many there will be once it is loaded, roughly. */
  readonly expected: number;
  /** Entities that are searched in a slower way until the index has taken them in. */
  readonly waiting: number;
  /** Memory taken, roughly; with `over-memory` what it would take. */
  readonly bytes: number;
}

/** A named graph: edge collections that belong together, each with the collections it connects. */
export interface GraphSpec {
  readonly name: string;
  /** At least one; no edge collection twice. */
  readonly edgeDefinitions: readonly EdgeDefinition[];
  /** Vertex collections that belong to the graph although no edge collection names them. */
  readonly orphanCollections?: readonly string[] | undefined;
}

export interface EdgeDefinition {
  /** An edge collection. */
  readonly collection: string;
  readonly from: readonly string[];
  readonly to: readonly string[];
}

export interface GraphInfo extends GraphSpec {
  readonly namespace: string;
  readonly orphanCollections: readonly string[];
}

/** A name for an analyzer of texts. What is defined stands in `@themisdb/models`; storage only remembers it. */
export interface AnalyzerInfo {
  readonly namespace: string;
  readonly name: string;
  readonly definition: ValueObject;
}

/** An immutable view; a schema change makes a new one. */
export interface Catalog {
  readonly version: number;
  /** True when it lacks collections that its reader may not see: what is made of it is for him alone. */
  readonly isPartial?: boolean;
  namespaces(): readonly string[];
  collections(namespace: string): readonly CollectionInfo[];
  find(namespace: string, name: string): CollectionInfo | undefined;
  byId(id: number): CollectionInfo | undefined;
  /** By name. */
  graphs(namespace: string): readonly GraphInfo[];
  findGraph(namespace: string, name: string): GraphInfo | undefined;
  analyzers(namespace: string): readonly AnalyzerInfo[];
  findAnalyzer(namespace: string, name: string): AnalyzerInfo | undefined;
}

/** Where an entity is: everything but the shard, which follows from the uuid. */
export interface EntityId {
  readonly collection: CollectionInfo;
  readonly uuid: Uuid;
}
