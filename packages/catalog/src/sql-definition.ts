import type { StoredSql } from './stored-sql.ts';

/**
 * The parts of a collection's definition that only SQL can declare. An expression is stored twice: as SQL, for display
 * and for later schema changes, and as a row expression, which every writer evaluates without an SQL parser.
 */
export type SqlDefinition = SqlObject & SqlProperties;

/** The kind of object that an entry stands for, and the definition that belongs to that kind. See `objectKinds`. */
type SqlObject = Exclusive<
  // A table stores no kind, so that it is like a collection without an `SqlDefinition`.
  | { readonly kind?: undefined }
  | { readonly kind: 'view' | 'materialized view'; readonly view: SqlView }
  // The only entity of a sequence holds the last value that was handed out.
  | { readonly kind: 'sequence'; readonly sequence: SqlSequence }
  | { readonly kind: 'enum'; readonly enum: SqlEnum }
  // The columns describe the type. A domain has the one column `value`.
  | { readonly kind: 'composite' | 'domain' }
  // Each overload has its own entry.
  | { readonly kind: 'function'; readonly routine: SqlRoutine }
  | { readonly kind: 'collation'; readonly collation: SqlCollation }
  // The name of a schema's entry is empty. That of `pg_catalog` has the properties of its database.
  | { readonly kind: 'schema'; readonly database?: SqlDatabase | undefined }
>;

/** Forbids in each member of a union the fields that only other members have. */
type Exclusive<
  Member,
  Field extends PropertyKey = Member extends unknown ? keyof Member : never,
> = Member extends unknown
  ? Member & { readonly [Other in Exclude<Field, keyof Member>]?: undefined }
  : never;

interface SqlProperties {
  /** The name in SQL, if it differs from the name of the collection. */
  readonly name?: string | undefined;
  /** Undefined for the schema `public`. */
  readonly schema?: string | undefined;
  /** The values of these columns make the `_key` of a row. */
  readonly primaryKey?: { readonly name: string; readonly columns: readonly string[] } | undefined;
  readonly checks?: readonly SqlCheck[] | undefined;
  readonly indexes?: readonly SqlIndex[] | undefined;
  /** Set for a partitioned table, which has no rows of its own. */
  readonly partitioning?: SqlPartitioning | undefined;
  /** For a partition: the collection of its parent. */
  readonly partitionOf?: string | undefined;
  /** In the order of their names, in which they fire. */
  readonly triggers?: readonly SqlTrigger[] | undefined;
  /** For edges: the named graphs to which they belong. Such a graph exists for as long as a table declares it. */
  readonly graphs?: readonly SqlGraph[] | undefined;
  /** Set by DISABLE TRIGGER ALL: writes to this table neither check foreign keys nor run their actions. */
  readonly skipsForeignKeys?: boolean | undefined;
  /** Set while REFRESH replaces the rows of a materialized view. It is never committed. */
  readonly isRefreshing?: boolean | undefined;
  readonly tuning?: SqlTuning | undefined;
  /** For a temporary table: the action at the end of each transaction. */
  readonly onCommit?: 'drop' | 'delete rows' | undefined;
  readonly comment?: string | undefined;
  readonly indexComments?: readonly SqlComment[] | undefined;
  readonly constraintComments?: readonly SqlComment[] | undefined;
}

export interface SqlPartitioning {
  readonly strategy: 'list' | 'range' | 'hash';
  readonly keys: readonly Pick<SqlIndexKey, 'column' | 'text'>[];
  /** By the names of their collections. */
  readonly partitions: readonly { readonly name: string; readonly bound: PartitionBound }[];
}

/** Values are in text form. In a range, -1 is MINVALUE and 1 is MAXVALUE. */
export type PartitionBound =
  | { readonly kind: 'default' }
  | { readonly kind: 'list'; readonly values: readonly (string | null)[] }
  | {
      readonly kind: 'range';
      readonly from: readonly (string | number)[];
      readonly to: readonly (string | number)[];
    }
  | { readonly kind: 'hash'; readonly modulus: number; readonly remainder: number };

export interface SqlGraph {
  readonly name: string;
  /** The names of the collections that the edges connect. */
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** With `cascade`, removing a vertex removes its edges too. */
  readonly onDelete?: 'cascade' | undefined;
  /** Further collections of vertices, which no edges connect. */
  readonly orphans?: readonly string[] | undefined;
}

export interface SqlPublication {
  readonly id: number;
  readonly name: string;
  readonly hasAllTables: boolean;
  /** Some of `insert`, `update`, `delete` and `truncate`. */
  readonly operations: readonly string[];
  /** `publish_via_partition_root`. */
  readonly isViaRoot?: boolean | undefined;
  /** The end of the change feed while the publication was being created. */
  readonly createdAfter: string;
}

/** Its connection string is a secret, and so is not in the catalog. */
export interface SqlSubscription {
  readonly id: number;
  readonly name: string;
  readonly publications: readonly string[];
  readonly slot?: string | undefined;
  readonly isEnabled: boolean;
  /** The commit LSN of a transaction that is not to be applied. */
  readonly skippedLsn?: string | undefined;
  /** Counts the changes of the subscription. */
  readonly revision: number;
}

/** The settings with which the sessions of a role start, each as `name=value`. */
export interface RoleSettings {
  readonly settings: readonly string[];
  /** Those for one database, by its oid. They take precedence. */
  readonly settingsIn?: Readonly<Record<number, readonly string[]>>;
}

export interface SqlDatabase {
  readonly publications?: readonly SqlPublication[] | undefined;
  readonly subscriptions?: readonly SqlSubscription[] | undefined;
  readonly extensions?: readonly SqlExtension[] | undefined;
  /** The settings with which sessions start, each as `name=value`. */
  readonly settings?: readonly string[] | undefined;
  /** Only in the default database: `ALTER ROLE … SET` for the names under which clients connect without being users. */
  readonly trustedRoles?: readonly (RoleSettings & { readonly name: string })[] | undefined;
  readonly isTemplate?: boolean | undefined;
  readonly refusesConnections?: boolean | undefined;
  readonly limits?: NamespaceLimits | undefined;
  readonly comment?: string | undefined;
}

/** The limits of a tenant, for the whole cluster. Only a superuser can change them. */
export interface NamespaceLimits {
  readonly connectionsMax?: number | undefined;
  readonly diskBytesMax?: number | undefined;
  readonly requestsPerSecond?: number | undefined;
  /** For one statement or query. */
  readonly runtimeMsMax?: number | undefined;
}

export interface SqlExtension {
  readonly name: string;
  readonly schema: string;
  readonly comment?: string | undefined;
}

/** The clauses that tune PostgreSQL's storage and planner. They are kept only for the system tables and for dumps. */
export interface SqlTuning {
  /** The parameters of a table, view, index or column, each as `name=value`. */
  readonly options?: readonly string[] | undefined;
  readonly isUnlogged?: boolean | undefined;
  /** The parameters of a table's vector indexes, which are not among its `indexes`. */
  readonly ofIndexes?: readonly (SqlTuning & { readonly name: string })[] | undefined;
  /** Whether a vector index was declared on the cast of its column to `halfvec`. */
  readonly castsToHalf?: boolean | undefined;
  /** `pg_class.relreplident`. An index has `i` if it is the replica identity of its table. */
  readonly replicaIdentity?: string | undefined;
  readonly isClustered?: boolean | undefined;
  /** For a column: `attstattarget`, `attstorage` and `attcompression` of `pg_attribute`. */
  readonly statistics?: number | undefined;
  readonly storage?: string | undefined;
  readonly compression?: string | undefined;
  /** The declared dimensions of an array column, which PostgreSQL does not enforce. Default 1. */
  readonly dimensions?: number | undefined;
}

/** The initial mode of a deferrable constraint. */
export type Deferrable = 'immediate' | 'deferred';

export interface SqlComment {
  readonly name: string;
  readonly text: string;
}

export interface SqlEnum {
  readonly oid: number;
  readonly schema: string;
  readonly name: string;
  readonly labels: readonly string[];
  /** In the order of `labels`. The copies in columns may lack them. */
  readonly labelOids?: readonly number[] | undefined;
}

/** The result of CREATE COLLATION, which is another name for a built-in collation. Only that name can change. */
export interface SqlCollation {
  /** The name of the collection has a suffix, because a table can have the same name. */
  readonly name: string;
  readonly provider: 'icu' | 'libc';
  /** As it was written. */
  readonly locale: string;
  readonly builtIn: string;
}

/** The name of a built-in collation, or a user's collation together with the built-in one that it stands for. */
export type CollationRef = string | { readonly oid: number; readonly builtIn: string };

export interface SqlColumn {
  /** `pg_type.typname`. */
  readonly type: string;
  readonly typmod?: number | undefined;
  readonly collation?: CollationRef | undefined;
  /** For an enum or an array of one: a copy of the type's definition, so that every writer can check values. */
  readonly enum?: SqlEnum | undefined;
  /** Copies of the definitions of a composite type and of a domain, which the package `sql` interprets. */
  readonly composite?: SqlName | undefined;
  readonly domain?: SqlName | undefined;
  /** A row expression that throws if the value violates a domain. It is `true` if only stored code can check that. */
  readonly domainCheck?: string | true | undefined;
  /** The default, or the generation expression. */
  readonly expression?: StoredSql | undefined;
  /** Whether the default needs an SQL session. Unless it is a plain `nextval`, other writers must supply a value. */
  readonly needsSession?: true | undefined;
  readonly identity?: 'always' | 'by default' | undefined;
  /** The SQL name of the sequence that belongs to the column. It is in the schema of the table. */
  readonly sequence?: string | undefined;
  readonly tuning?: SqlTuning | undefined;
  readonly comment?: string | undefined;
}

export interface SqlCheck {
  readonly name: string;
  readonly text: StoredSql;
  /** A row expression. A row is refused if it evaluates to false. */
  readonly expression: string;
  /** NOT VALID: the rows that are older than the constraint may violate it. */
  readonly isNotValid?: boolean | undefined;
  readonly isNoInherit?: boolean | undefined;
  /** Marks the check that keeps a partition within its bounds. It has no name. */
  readonly isBound?: true;
  /** Whether the condition calls stored code. It is then checked before the AFTER triggers, and `expression` is `true`. */
  readonly callsCode?: boolean | undefined;
}

/** An index as SQL declared it. Indexes with equal `fields` and uniqueness share one index of the collection. */
export interface SqlIndex {
  readonly name: string;
  readonly keys: readonly SqlIndexKey[];
  /** The condition of a partial index. */
  readonly predicate?: StoredSql | undefined;
  readonly isUnique: boolean;
  readonly isGlobal?: boolean | undefined;
  readonly nullsNotDistinct?: boolean | undefined;
  /** The kind of constraint that the index belongs to. */
  readonly constraint?: 'primary' | 'unique' | 'exclusion' | undefined;
  readonly deferrable?: Deferrable | undefined;
  /** The access method, unless it is `btree`. */
  readonly method?: string | undefined;
  /** The columns of INCLUDE. */
  readonly included?: readonly string[] | undefined;
  readonly tuning?: SqlTuning | undefined;
  /**
   * A transaction can hold duplicates under a deferrable constraint, so queries must not rely on it. They use a plain
   * index on `fields`, while a unique index on these equivalent expressions enforces the constraint.
   */
  readonly claimFields?: readonly string[] | undefined;
  /** The fields and the uniqueness of the collection's index that implements this one. A key with `&&` has the last field. */
  readonly fields: readonly string[];
  readonly isEnforcing: boolean;
  /** Set if it is a text index: the configuration of its analyzer. */
  readonly textConfig?: string | undefined;
}

export interface SqlIndexKey {
  /** Undefined if the key is an expression. */
  readonly column?: string | undefined;
  readonly text: StoredSql;
  /** In an exclusion constraint: the operator by which two rows conflict. */
  readonly operator?: '=' | '&&' | undefined;
  /** Undefined for the default of the key's type. */
  readonly operatorClass?: string | undefined;
  /** The `siglen` of a GiST class, which only tunes PostgreSQL's storage. */
  readonly signatureBytes?: number | undefined;
  readonly collation?: CollationRef | undefined;
  readonly isDescending?: boolean | undefined;
  readonly nullsFirst?: boolean | undefined;
}

export interface SqlView {
  readonly text: StoredSql;
  /** The names that the query gives its columns, which can differ from those of the view. */
  readonly outputs: readonly string[];
  /** Set for a materialized view that cannot be read until it is refreshed. */
  readonly isUnpopulated?: boolean | undefined;
  /**
   * The oids of all that a materialized view has read when it was filled, also through views and as partitions. Its text may no longer
   * lead to them, since a view can be replaced and a partition detached. Version 0.1.0 did not record them.
   */
  readonly sources?: readonly number[] | undefined;
}

/** The numbers are in decimal notation, because they can have 64 bits. */
export interface SqlSequence {
  readonly type: string;
  readonly start: string;
  readonly increment: string;
  readonly min: string;
  readonly max: string;
  readonly cycles: boolean;
  /** The least number of values that a process leases at a time. Default 1. */
  readonly cache?: string | undefined;
}

export interface SqlName {
  readonly schema: string;
  readonly name: string;
}

/** A type or pseudo-type in a signature. */
export interface SqlTypeName extends SqlName {
  readonly isArray?: boolean | undefined;
}

export interface SqlParameter {
  readonly name?: string | undefined;
  readonly mode: 'in' | 'out' | 'inout' | 'variadic' | 'table';
  readonly type: SqlTypeName;
  readonly default?: StoredSql | undefined;
}

export interface SqlRoutine {
  /** The name of the collection also has the number of the overload. */
  readonly name: string;
  readonly kind: 'function' | 'procedure' | 'aggregate';
  readonly parameters: readonly SqlParameter[];
  readonly result: SqlTypeName;
  readonly returnsSet?: boolean | undefined;
  readonly language: 'sql' | 'plpgsql' | 'internal';
  readonly body: string;
  /** For RETURN and BEGIN ATOMIC, in place of `body`. */
  readonly statements?: readonly StoredSql[] | undefined;
  /** The schemas in which the names of `body` are looked up when it is compiled into the expressions of a table. */
  readonly searchPath?: readonly string[] | undefined;
  /** Whether the body has statements of SQL, and not only expressions. */
  readonly runsStatements?: boolean | undefined;
  readonly volatility: 'immutable' | 'stable' | 'volatile';
  readonly isStrict?: boolean | undefined;
  readonly isSecurityDefiner?: boolean | undefined;
  /** Each as `name=value`. */
  readonly settings?: readonly string[] | undefined;
  /** These four are kept only for the system tables. */
  readonly isLeakproof?: boolean | undefined;
  readonly parallel?: string | undefined;
  readonly cost?: number | undefined;
  readonly rows?: number | undefined;
  readonly aggregate?:
    | {
        /** The names of the transition function and of the final function. */
        readonly step: StoredSql;
        readonly final?: StoredSql | undefined;
        readonly state: SqlTypeName;
        readonly initial?: string | undefined;
        readonly isStrict?: boolean | undefined;
      }
    | undefined;
}

export type TriggerEvent = 'insert' | 'update' | 'delete' | 'truncate';

export interface SqlTrigger {
  readonly name: string;
  readonly timing: 'before' | 'after';
  readonly level: 'row' | 'statement';
  readonly events: readonly TriggerEvent[];
  /** The columns of UPDATE OF. */
  readonly columns?: readonly string[] | undefined;
  readonly condition?: StoredSql | undefined;
  readonly function: SqlName;
  readonly args: readonly string[];
  /** `pg_trigger.tgenabled`: in the origin role, disabled, in the replica role, or always. */
  readonly enabled: 'O' | 'D' | 'R' | 'A';
  readonly oldTable?: string | undefined;
  readonly newTable?: string | undefined;
  readonly isConstraint?: boolean | undefined;
  readonly deferrable?: Deferrable | undefined;
  readonly comment?: string | undefined;
}
