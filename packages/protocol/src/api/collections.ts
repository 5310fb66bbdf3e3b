import type { Value, ValueObject } from '@themisdb/base';
import type { EncryptedSearch } from '../encrypted-value.ts';
import type { Model } from '../names.ts';
import type { SqlColumnBody } from '../sql.ts';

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
  /** The attributes that the server is to encrypt, beside those that it does already. */
  readonly encryption?: EncryptionBody;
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
  /** In a response, the further columns of a composite key that SQL has declared. */
  readonly moreColumns?: readonly { readonly column: string; readonly references: string }[];
  readonly onDelete?: 'restrict' | 'cascade' | 'set null';
}

/** Where the rows of a collection lie: on one shard, on all shards, or on their way from one placement to another. */
export interface TablePlacement {
  readonly type: 'whole' | 'divided' | 'moving';
  /** Only for a whole one. */
  readonly shard?: string;
}

export interface CollectionBody extends CollectionSpecBody {
  readonly id: number;
  readonly namespace: string;
  readonly model: Model;
  readonly type: 'document' | 'edge';
  readonly indexes: readonly IndexBody[];
  /** An estimate, or 0 under row-level security. GET /collections/{name}?count=exact returns the exact count. */
  readonly count: number;
  readonly schemaVersion: number;
  /** A view has none. */
  readonly placement?: TablePlacement;
  /** Set if SQL has defined it. `kind` is `table`, `view` or `materialized view`. */
  readonly sql?: {
    readonly kind: string;
    readonly schema: string;
    readonly name: string;
    readonly primaryKey?: readonly string[];
  };
  readonly access?: AccessBody;
  /** For a partitioned table. */
  readonly partitioning?: { readonly by: string; readonly partitions: readonly string[] };
}

/** The owner, grants and policies that SQL has given a collection. Privileges have the letters that psql shows. */
interface AccessBody {
  readonly owner?: string;
  readonly grants?: readonly { readonly role: string; readonly privileges: string }[];
  readonly hasRowSecurity?: boolean;
  readonly forcesRowSecurity?: boolean;
  readonly policies?: readonly {
    readonly name: string;
    readonly command: string;
    readonly isPermissive: boolean;
    readonly roles: readonly string[];
    readonly using?: string;
    readonly check?: string;
  }[];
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
  /** The name in SQL, if it differs. */
  readonly sqlName?: string;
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
