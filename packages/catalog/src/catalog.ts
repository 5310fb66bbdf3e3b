import type { columnTypeNames, EncryptionBody, Model } from '@themisdb/protocol';
import type { Value, ValueObject } from '@themisdb/base';
import type { ObjectAccess } from './access.ts';
import type { Deferrable, SqlColumn, SqlDefinition } from './sql-definition.ts';
import type { CatalogReads } from './catalog-reads.ts';

/** The declaration of a collection. */
export interface CollectionSpec {
  readonly name: string;
  /** Default `document`. */
  readonly model?: Model | undefined;
  /** Edge collections require `_from` and `_to`, and get an index on each. Default `document`. */
  readonly type?: 'document' | 'edge' | undefined;
  /** JSON Schema validation; see `models`. */
  readonly schema?: SchemaSpec | undefined;
  /** Declared columns; only for model `relational`. Without them, rows may have any attributes. */
  readonly columns?: readonly ColumnSpec[] | undefined;
  readonly foreignKeys?: readonly ForeignKeySpec[] | undefined;
  /** Declares the vector attribute. Required for the model `vector`, and rejected for other models. */
  readonly vector?: VectorSpec | undefined;
  /** How long points are kept, for model `timeseries`: an ISO 8601 duration. Default: forever. */
  readonly retention?: string | undefined;
  /**
   * The attributes that are encrypted before they are stored. After creation, only the keyring can
   * change.
   */
  readonly encryption?: EncryptionSpec | undefined;
  /**
   * The attribute whose value determines an entity's shard; see `EntityPlacement`. It cannot be changed.
   */
  readonly shardKey?: string | undefined;
  /**
   * For edges with a shard key: whether `_to` must have the same shard key prefix as the edge. `_from`
   * always must.
   */
  readonly disjoint?: boolean | undefined;
  /** Whether the collection gets a `home`, together with the other whole tables of its namespace. */
  readonly isWhole?: boolean | undefined;
  /** Set if the collection is a table, view or sequence that SQL has defined or altered. */
  readonly sql?: SqlDefinition | undefined;
  readonly access?: ObjectAccess | undefined;
  /** Default: a new one. See `oidRanges`. */
  readonly oid?: number | undefined;
  /** The oids of indexes, constraints and the like; see `partsOf`. A part that is not listed gets a new one. */
  readonly partOids?: Readonly<Record<string, number>> | undefined;
}

export interface EncryptionSpec extends EncryptionBody {
  /** Absent if clients hold the keys. */
  readonly keyring?: Keyring | undefined;
}

/** The keys of one collection. */
export interface Keyring {
  /** Stable across key rotations. A later collection with the same name gets a different id. */
  readonly id: string;
  /** All keys that the collection has had, encrypted with a root key. */
  readonly wrapped: string;
  /** In a copy of another namespace: the original, whose root key it uses, and with whose keys it is destroyed. */
  readonly owner?: string | undefined;
  readonly version: number;
  /**
   * The versions of the encryption keys whose search tokens may still be in indexes. A search token is a
   * keyed hash that makes an encrypted value searchable. New tokens use the last key. Default: only the first
   * key.
   */
  readonly tokenKeys?: readonly number[];
  /** `rewriting`: some entities may still be encrypted with an older key. */
  readonly state: 'ready' | 'rewriting' | 'destroyed';
  /** Set from the encryption of existing values until the nodes have purged them from their files. */
  readonly needsPurge?: true | undefined;
}

/** Returns the id of a collection's keyring if that asks for a purge. A copy that was never published has replaced no plaintext. */
export function awaitedPurgeOf({ encryption, state }: CollectionInfo): string | undefined {
  const keyring = encryption?.keyring;
  return keyring?.needsPurge === true && state !== 'hidden' ? keyring.id : undefined;
}

/** The properties of a collection that can be altered. */
export type AlterableSpec = Pick<
  CollectionSpec,
  'schema' | 'columns' | 'foreignKeys' | 'retention' | 'encryption' | 'sql' | 'access' | 'partOids'
>;

/** A change of a collection's definition that may depend on its rows. See `Migrations`. */
export interface Migration {
  /** The new definition. */
  readonly spec: CollectionSpec;
  /**
   * All indexes that the collection has after the migration, including those that the definition
   * implies.
   */
  readonly indexes: readonly IndexSpec[];
  /** Maps the old name of each column that keeps its values to its new name. */
  readonly keptColumns: ReadonlyMap<string, string>;
  /** The old names of the columns whose values the migration may change or remove. */
  readonly changedColumns: ReadonlySet<string>;
  /** For a change in place: the stored value that the existing rows have in each new column. Default: none. */
  readonly missingValues?: ReadonlyMap<string, Value> | undefined;
  /**
   * For a change in place: the indexes whose entries stay valid, by id, with the new names of their columns.
   * Default: all, unchanged.
   */
  readonly keptIndexes?: ReadonlyMap<number, IndexSpec> | undefined;
  /** Whether the rows move into a new collection, which `prepare` fills. */
  readonly rewrites: boolean;
  /** Whether `prepare` can copy the rows while they are written. */
  readonly canFollow?: boolean | undefined;
  /** Whether the change only validates constraints that all writers already obey, so that they need not wait. */
  readonly isValidation?: boolean | undefined;
  /**
   * Copies or checks the rows. Throws to refuse the change.
   * @param follow Given if writers continue. It takes over the copy, and keeps it up to date until the switch.
   */
  readonly prepare:
    ((target: CollectionInfo, follow?: (copy: TrailingCopy) => void) => Promise<void>) | undefined;
}

/** A copy of a table as it was at some earlier time. */
export interface TrailingCopy {
  /** Applies the writes since then, and resolves with their number. */
  catchUp(): Promise<number>;
  /** Catches up for the last time, while the table has no writers. */
  finish(): Promise<void>;
  close(): void;
}

/** A vector index that is created and dropped with its collection. */
export interface VectorSpec {
  /** Default `embedding`. */
  readonly field?: string | undefined;
  /** The number of components in each vector. */
  readonly dimension: number;
  /** Default `cosine`. */
  readonly metric?: string | undefined;
}

export interface SchemaSpec {
  /** A JSON Schema (2020-12 subset; unsupported keywords are refused with INVALID_SCHEMA). */
  readonly rule: ValueObject;
  /**
   * Which writes are validated: `none` validates nothing, `new` only inserts, `moderate` also updates of
   * documents that were valid, and `strict` all writes.
   */
  readonly level: 'none' | 'new' | 'moderate' | 'strict';
  readonly message?: string | undefined;
}

export type ColumnType = (typeof columnTypeNames)[number];

export interface ColumnSpec {
  readonly name: string;
  readonly type: ColumnType;
  readonly notNull?: boolean | undefined;
  /** Whether to create a unique index on this column. */
  readonly unique?: boolean | undefined;
  readonly default?: Value | undefined;
  /**
   * For `decimal` columns, the total number of digits. `scale` counts those after the decimal point. By
   * default both are unlimited.
   */
  readonly precision?: number | undefined;
  readonly scale?: number | undefined;
  /** An AQL expression that computes the default of each row, such as `NOW()`. */
  readonly defaultExpression?: string | undefined;
  /** An AQL expression that computes the value from other columns at every write. */
  readonly generated?: string | undefined;
  readonly sql?: SqlColumn | undefined;
}

export type ReferentialAction = 'restrict' | 'cascade' | 'set null' | 'set default';

export interface ForeignKeySpec {
  /**
   * The column of this collection that holds the target's `_key`, or the value of its
   * `references.column`.
   */
  readonly column: string;
  readonly references: { readonly collection: string; readonly column?: string | undefined };
  /** The further columns of a composite foreign key. Only SQL declares these, `name` and `onUpdate`. */
  readonly moreColumns?: readonly { readonly column: string; readonly references: string }[];
  readonly name?: string | undefined;
  /** Default `restrict`. */
  readonly onDelete?: ReferentialAction | undefined;
  readonly onUpdate?: ReferentialAction | undefined;
  readonly deferrable?: Deferrable | undefined;
  /** NOT VALID: the rows that are older than the constraint may violate it. */
  readonly isNotValid?: boolean | undefined;
  /** MATCH FULL: the columns of a composite key must be either all null or all set. */
  readonly isMatchFull?: boolean;
  /** The positions of the columns of a composite key that `onDelete` sets. By default, it sets all. */
  readonly deleteSets?: readonly number[];
  /** The index field of each column, if one of them is not compared as it is stored, such as a `citext`. */
  readonly fields?: readonly string[] | undefined;
  /**
   * Whether the foreign key also requires both rows to have the same shard key value, so that it can be
   * checked on a single shard.
   */
  readonly includesShardKey?: boolean | undefined;
}

export interface CollectionInfo {
  /** An unsigned 32-bit id that is never reused. */
  readonly id: number;
  /** A truncation or a rewrite replaces a collection by one with a new id. This is the id of the first. */
  readonly originId?: number | undefined;
  /** The id of the first collection of its namespace, which may be gone. See `namespaceIdOf`. */
  readonly namespaceId?: number | undefined;
  /** The identity of the object in SQL. Unlike the ids, it is the same in a copy of the namespace. */
  readonly oid: number;
  readonly partOids?: CollectionSpec['partOids'];
  readonly namespace: string;
  readonly name: string;
  readonly model: Model;
  readonly type: 'document' | 'edge';
  readonly schema?: SchemaSpec | undefined;
  readonly columns?: readonly ColumnSpec[] | undefined;
  readonly foreignKeys?: readonly ForeignKeySpec[] | undefined;
  readonly retention?: string | undefined;
  readonly encryption?: EncryptionSpec | undefined;
  readonly shardKey?: string | undefined;
  readonly disjoint?: boolean | undefined;
  readonly sql?: SqlDefinition | undefined;
  readonly access?: ObjectAccess | undefined;
  /**
   * The name of the namespace if it is co-located, and otherwise undefined; see `EntityPlacement`. The
   * value never changes.
   */
  readonly colocatedIn?: string | undefined;
  /** Set if the collection lies on one shard although its keys have tokens from the whole ring; see `Home`. */
  readonly home?: number | undefined;
  /** Set if the collection was created with columns. Its records are then packed rows. */
  readonly layout?: RowLayout | undefined;
  readonly indexes: readonly IndexInfo[];
  /** The UUID namespace in which `uuidOfKey` derives an entity's uuid from its `_key`. */
  readonly uuidNamespace: Uint8Array;
  /** Incremented by every change to this entry. Part of the plan cache key. */
  readonly schemaVersion: number;
  /**
   * The version that users see, if it differs from `schemaVersion`. It counts only the changes that took effect, and not
   * the steps that prepare or undo one. See `publicVersionOf`.
   */
  readonly publicVersion?: number | undefined;
  /**
   * Set during a migration. Writers wait for a `locked` collection. A `hidden` one receives the rewritten
   * rows, and can be found only by its id.
   */
  readonly state?: 'locked' | 'hidden' | undefined;
  /** Set only on the copy that a plan holds. */
  readonly use?: CollectionUse | undefined;
}

/** The purpose for which a part of a statement uses a collection. It determines the privileges and the policies. */
export interface CollectionUse {
  /** The entry of the catalog. */
  readonly collection: CollectionInfo;
  /** Default: those of each single operation. */
  readonly privileges?: string;
  /** For a partition: the table that the statement names, whose privileges and policies apply. */
  readonly parent?: CollectionInfo | undefined;
  /** Within a view: its owner, whose privileges apply. */
  readonly role?: string | undefined;
  /** Whether a definition names the table, which then needs no USAGE on its schema. */
  readonly isResolved?: boolean | undefined;
  /** Whether the statement writes only rows that it has read for the same purpose. */
  readonly isPrefiltered?: boolean | undefined;
  /** Whether a write outside SQL returns more of a row than its key. See `withReturnedRows`. */
  readonly returnsRows?: boolean | undefined;
  /** The attributes that the statement reads, inserts and updates, by the letter of the privilege. */
  readonly attributes?: Readonly<Record<string, ReadonlySet<string>>> | undefined;
}

/**
 * Names a collection for a write whose caller gets the old or the new row. Like RETURNING, such a write also needs
 * SELECT, and the row must satisfy the policies for SELECT.
 */
export function withReturnedRows(collection: CollectionInfo, catalog: Catalog): CollectionInfo {
  if (catalog.reader === undefined) return collection;
  return { ...collection, use: { collection, ...collection.use, returnsRows: true } };
}

/** Returns the entry of the catalog, without the `use` that a statement has added. */
export function entryOf(collection: CollectionInfo): CollectionInfo {
  return collection.use?.collection ?? collection;
}

/** The restrictions of the principal for whom a catalog was filtered. */
export interface CatalogReader {
  /** Equal for readers who can share plans and descriptions. */
  readonly key: string;
  /** See `CollectionUse.role`. */
  readonly role: string | undefined;
  /** Whether row-level security hides rows of a collection, and therefore also its statistics. */
  isFiltered(collection: CollectionInfo): boolean;
  /** The costliest thing that those policies do for a row. */
  policyWorkOn(collection: CollectionInfo): 'comparison' | 'subquery' | 'call';
  /** The columns of the collection that those policies read. */
  policyColumnsOf(collection: CollectionInfo): readonly string[];
  /** Whether those policies are known to give a row the same result each time that a statement tests it. */
  hasStablePolicies(collection: CollectionInfo): boolean;
  /** Whether the reader may read every row. Otherwise no estimate or error may depend on the values. */
  readsAllOf(collection: CollectionInfo): boolean;
  /** @param isNamed Whether the client has named the function, and so also needs USAGE on its schema. */
  mayExecute(routine: CollectionInfo, isNamed: boolean): boolean;
  /** The catalog for the body of a security-definer function. The caller must have checked `mayExecute`. */
  ofDefiner(routine: CollectionInfo): Catalog;
  /** Refuses a view or a function that lends its owner's privileges, if it was replaced after the snapshot. @throws WRITE_CONFLICT */
  mustBeCurrent(object: CollectionInfo): void;
  /** A partitioned table gives access to partitions that are hidden. */
  readonly whole: Catalog;
  /** The whole catalog, if errors may tell the reader that a hidden object exists. */
  readonly disclosed: Catalog | undefined;
  /**
   * The catalog in which the query of a view is bound.
   * @throws PERMISSION_DENIED unless the reader may read the view, and also update it if its rows are to be locked.
   */
  within(view: CollectionInfo, locksRows: boolean): Catalog;
}

/** The positions of a table's values in its packed rows. A later layout of a table can read all its earlier rows. */
export interface RowLayout {
  /** A slot is never reused. That of a dropped column has no name. */
  readonly slots: readonly {
    readonly name?: string | undefined;
    /** The id of the column, unless it is one more than that of the previous slot. See `columnIdsOf`. */
    readonly id?: number | undefined;
    /** The value of the rows that were written before the column was added. */
    readonly missing?: Value | undefined;
  }[];
  /** The slots of the original primary key, from which a `_key` that is not stored follows by `keyOfPrimaryKey`. */
  readonly key?: { readonly slots: readonly number[]; readonly shardKeyAt: number } | undefined;
}

export interface IndexSpec {
  readonly name?: string | undefined;
  /** The kind of index, such as `persistent`; see `IndexKind`. */
  readonly type: string;
  /**
   * Dotted attribute paths; `[*]` after the last or a middle step expands an array. A persistent index
   * also takes expressions: a function call such as `LOWER(email)`, or anything in parentheses.
   */
  readonly fields: readonly string[];
  readonly unique?: boolean | undefined;
  /** Entities in which any indexed attribute is null or absent are left out. */
  readonly sparse?: boolean | undefined;
  /**
   * Makes a persistent index a global secondary index: each entry is also stored on the shard that owns the hash
   * of its first value, so that an equality lookup does not have to ask every shard.
   */
  readonly global?: boolean | undefined;
  /** Attribute paths kept in the index entry, for covering reads. */
  readonly storedValues?: readonly string[] | undefined;
  /**
   * For an index that expands an array, whether equal elements of one entity produce a single entry.
   * Default true.
   */
  readonly deduplicate?: boolean | undefined;
  /** Settings specific to the kind of index. */
  readonly params?: ValueObject | undefined;
}

export interface IndexInfo extends IndexDefinition {
  /** An unsigned 32-bit id that is never reused. */
  readonly id: number;
  readonly collectionId: number;
  readonly name: string;
  /** The index kind. It may be unknown to this build, so check it before reading entries. */
  readonly type: string;
  /** `fields` parsed: one list of steps per field. */
  readonly paths: readonly AttributePath[];
  readonly storedPaths: readonly AttributePath[];
  /** The columns whose types apply to the expressions among `paths`. */
  readonly columns?: readonly ColumnSpec[] | undefined;
  /**
   * The position of the first indexed field that determines the shard key value, if any. A lookup by that
   * field needs only one shard.
   */
  readonly routingField?: number | undefined;
  /** A copy of the collection's `colocatedIn`. */
  readonly colocatedIn?: string | undefined;
  /** Set while the index is built for columns that a transaction has changed, but not committed. See `indexedAs`. */
  readonly rowFormat?: Pick<CollectionInfo, 'layout' | 'columns' | 'shardKey'> | undefined;
  /** Queries use only `ready` indexes. Writes maintain indexes in both states. */
  readonly state: 'building' | 'ready';
}

export interface AttributePath {
  readonly steps: readonly string[];
  /**
   * The number of steps before the `[*]`, if there is one. For example, `tags[*].name` has the steps
   * `tags` and `name`, and `expandAfter` is 1.
   */
  readonly expandAfter?: number | undefined;
  /** Whether a vector that is stored as 32-bit floats may be read with their exact values, which is faster than with their shortest digits. */
  readonly acceptsReals?: boolean;
  /**
   * The expression whose sort key is indexed instead of an attribute, in which case `steps` is empty.
   * High-precision decimal columns are also indexed this way, because their strings do not sort numerically.
   */
  readonly expression?: string | undefined;
}

export interface IndexBuildProgress {
  /** The number of entities that have been indexed. */
  readonly done: number;
  /** The estimated number of entities in the collection. */
  readonly total: number;
}

export interface IndexStatistics {
  /**
   * The estimated number of entries. `selectivity` is the number of distinct keys divided by the number
   * of entries, so it is 1 for a unique index.
   */
  readonly entries: number;
  readonly selectivity: number;
  /** The status of a search index or of adjacency lists on this replica. */
  readonly inMemory?: InMemoryStatistics | undefined;
}

export interface InMemoryStatistics {
  /** Searches wait while the index is `loading`. */
  readonly state: 'loading' | 'ready';
  readonly entities: number;
  /** The approximate number of entities once loading completes. */
  readonly expected: number;
  /** Entities that are waiting to be indexed, sealed or merged. Searches already find them. */
  readonly waiting: number;
  /** The approximate memory use, without the node's cache of blocks. */
  readonly bytes: number;
}

/** A named graph: edge collections that belong together, each with the collections it connects. */
export interface GraphSpec {
  readonly name: string;
  /** There must be at least one definition, and no edge collection may appear twice. */
  readonly edgeDefinitions: readonly EdgeDefinition[];
  /** Vertex collections that belong to the graph although no edge collection names them. */
  readonly orphanCollections?: readonly string[] | undefined;
}

export interface GraphOptions {
  /** Whether the graph comes from a backup, where it may name collections that had been dropped. */
  readonly isRestored?: boolean | undefined;
}

export interface EdgeDefinition {
  /** An edge collection. */
  readonly collection: string;
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** With `cascade`, removing a vertex removes its edges too. */
  readonly onDelete?: 'cascade' | undefined;
}

export interface GraphInfo extends GraphSpec {
  readonly namespace: string;
  readonly orphanCollections: readonly string[];
}

/** A named text analyzer. Storage only stores the definition; `@themisdb/models` interprets it. */
export interface AnalyzerInfo {
  readonly namespace: string;
  readonly name: string;
  readonly definition: ValueObject;
}

export type CatalogKey = string | number | boolean;

/**
 * A secondary index of the catalog, which each version maintains from its difference to another. Declare it as a
 * constant, with a function that depends only on the entry.
 */
export class CatalogIndex {
  readonly #keysOf: (entry: CollectionInfo) => readonly CatalogKey[] | undefined;

  constructor(keysOf: (entry: CollectionInfo) => readonly CatalogKey[] | undefined) {
    this.#keysOf = keysOf;
  }

  /** Lists the entries that pass a test under the key `true`, which is the default of all lookups. */
  static where(test: (entry: CollectionInfo) => boolean): CatalogIndex {
    return new CatalogIndex((entry) => (test(entry) ? [true] : undefined));
  }

  keysOf(entry: CollectionInfo): readonly CatalogKey[] {
    return this.#keysOf(entry) ?? [];
  }
}

/** The definitions that an id has in two catalogs. */
export interface CatalogChange {
  readonly before: CollectionInfo | undefined;
  readonly after: CollectionInfo | undefined;
}

/** An immutable snapshot of the schema. Every schema change creates a new one. */
export interface Catalog {
  readonly version: number;
  /**
   * True if collections that the reader may not see were filtered out. Anything derived from such a
   * catalog may be shared only with users who see the same collections.
   */
  readonly isPartial?: boolean;
  readonly reader?: CatalogReader | undefined;
  /** Set on the catalog of a watched transaction, which records all its reads. */
  readonly reads?: CatalogReads | undefined;
  namespaces(): readonly string[];
  /** Whether the namespace is co-located, which means that all its data is stored on one shard. */
  isColocated(namespace: string): boolean;
  /** Lists a whole namespace. Code that runs for each statement, after each schema change or periodically uses `lookup`. */
  collections(namespace: string): readonly CollectionInfo[];
  /** The collections that have a key, in the order of their names. */
  lookup(namespace: string, index: CatalogIndex, key?: CatalogKey): readonly CollectionInfo[];
  /** Like `lookup`, in all namespaces. */
  lookupEverywhere(index: CatalogIndex, key?: CatalogKey): readonly CollectionInfo[];
  /** Whether a collection has a key, and passes the test if there is one. */
  has(
    namespace: string,
    index: CatalogIndex,
    key?: CatalogKey,
    test?: (entry: CollectionInfo) => boolean,
  ): boolean;
  /** The keys that any collection has, in no particular order. */
  keys(namespace: string, index: CatalogIndex): readonly CatalogKey[];
  /** The collections of all namespaces that were created, changed or dropped, whether or not the reader sees them. */
  changesSince(earlier: Catalog): readonly CatalogChange[];
  find(namespace: string, name: string): CollectionInfo | undefined;
  byId(id: number): CollectionInfo | undefined;
  /** Returns the named graphs of a namespace. */
  graphs(namespace: string): readonly GraphInfo[];
  findGraph(namespace: string, name: string): GraphInfo | undefined;
  analyzers(namespace: string): readonly AnalyzerInfo[];
  findAnalyzer(namespace: string, name: string): AnalyzerInfo | undefined;
}

/** The normalized declaration of an index, as stored in the catalog. */
export interface IndexDefinition {
  /** Attribute paths, such as "name.last" or "items[*].sku". */
  readonly fields: readonly string[];
  readonly unique: boolean;
  readonly sparse: boolean;
  /** See `IndexSpec.global`. Absent on a local index. */
  readonly global?: true | undefined;
  readonly deduplicate: boolean;
  readonly storedValues: readonly string[];
  /** Settings specific to the kind of index; usually empty. */
  readonly params: ValueObject;
}
