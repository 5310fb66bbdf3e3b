import type { Value, ValueObject } from '@themisdb/base';
import type {
  DocumentInput,
  Entity,
  PatchInput,
  SeriesAggregateResponse,
  SeriesAggregateRequest,
  SeriesPutResponse,
  SeriesPutRequest,
  SeriesQueryResponse,
  SeriesQueryRequest,
  SqlResponse,
} from '@themisdb/protocol';
import type { Change, ResumeToken, Isolation } from '@themisdb/storage';
import type {
  CollectionInfo,
  CollectionSpec,
  GraphInfo,
  GraphSpec,
  IndexInfo,
  IndexSpec,
} from '@themisdb/catalog';
import type { Explanation } from '@themisdb/planner';
import type { QueryOptions, QueryRun } from '@themisdb/query';
import type { CollectionChange } from '../collections/collection-change.ts';
import type { CreateOptions } from '../collections/collections.ts';

/** A query with its bind parameters, as the `aql` tag creates it. */
export interface AqlText {
  readonly query: string;
  readonly params: Readonly<Record<string, unknown>>;
}

/**
 * An embedded database: the engine of the server, without HTTP. Names refer to one namespace. Every
 * operation outside `transaction` is a transaction of its own, and is on disk when its promise
 * resolves. Errors are ThemisErrors with a code from the error catalog.
 *
 * @example
 * const database = await open('./data');
 * const users = await database.createCollection({ name: 'users' }, { ifNotExists: true });
 * await users.put('ada', { born: 1815 });
 * const years = await database.query('FOR u IN users RETURN u.born').all();
 * await database.close();
 */
export interface Database {
  readonly namespace: string;
  /** Returns a handle for another namespace of the same database. Closing either handle closes both. */
  inNamespace(namespace: string): Database;

  /** Starts a query at once. Read the result with `for await` or `all()`, or `close()` it. */
  query<Row extends Value = Value>(
    query: string | AqlText,
    params?: Readonly<Record<string, unknown>>,
    options?: QueryOptions,
  ): QueryResult<Row>;
  /** Runs an SQL statement with `params` as `$1`, `$2` and so on, or a script atomically, and returns the last result. */
  sql<Row = Record<string, Value>>(
    text: string,
    params?: readonly unknown[],
  ): Promise<SqlResponse<Row>>;
  /** Returns the plan of a query without running it. */
  explain(query: string | AqlText, params?: Readonly<Record<string, unknown>>): Explanation;

  /** `T` is the type of the documents. The collection is looked up at the first operation, not here. */
  collection<T extends object = ValueObject>(name: string): Collection<T>;
  collections(): readonly CollectionInfo[];
  /** @throws COLLECTION_EXISTS unless `ifNotExists` is set. */
  createCollection<T extends object = ValueObject>(
    spec: CollectionSpec,
    options?: CreateOptions,
  ): Promise<Collection<T>>;

  /** Keeps all data of this namespace on one shard. @throws MOVE_REFUSED if a collection has a shard key. */
  colocate(): Promise<void>;

  /** Drops all collections, graphs and analyzers of this namespace. */
  dropNamespace(): Promise<void>;

  /** All graphs, sorted by name. */
  graphs(): readonly GraphInfo[];
  /**
   * Creates a named graph and any missing collections that it names.
   *
   * @throws INVALID_GRAPH or GRAPH_EXISTS.
   */
  createGraph(spec: GraphSpec): Promise<GraphInfo>;
  /** Drops the graph but keeps its collections. @throws GRAPH_NOT_FOUND */
  dropGraph(name: string): Promise<void>;

  /** Writes time series points in one transaction. @throws INVALID_POINT */
  tsPut(request: SeriesPutRequest): Promise<SeriesPutResponse>;
  /** Returns the points of each series that has the given tags. */
  tsQuery(request: SeriesQueryRequest): Promise<SeriesQueryResponse['series']>;
  /** Aggregates points into time buckets, and returns one column of numbers per function. */
  tsAggregate(request: SeriesAggregateRequest): Promise<SeriesAggregateResponse['series']>;

  /**
   * Runs `work` in one transaction and commits it. If another transaction changed what this one read or
   * wrote, everything is rolled back and `work` runs again, so it must have no effects outside the
   * transaction. An error thrown by `work` rolls the transaction back and is rethrown.
   */
  transaction<Result>(
    work: (transaction: DatabaseTransaction) => Promise<Result>,
    options?: TransactOptions,
  ): Promise<Result>;

  /**
   * Yields past changes in order and then new ones as they happen, until the signal aborts or the
   * database closes.
   */
  changes(options?: ChangesOptions): AsyncIterableIterator<Change>;
  /**
   * Yields the result of a read-only AQL or SQL query, and a new one whenever a commit changes it, until the signal
   * aborts or the database closes. By default, the first words of the query decide its language.
   */
  live<Row = Value>(
    query: string | AqlText,
    params?: Readonly<Record<string, unknown>> | readonly unknown[],
    options?: {
      readonly language?: 'aql' | 'sql' | undefined;
      /** Applies the privileges and policies of an SQL role. Undefined is an error. */
      readonly role?: string;
      /** Also runs the query again at this interval, and lets it read the clock, as with `now()`. */
      readonly refreshMs?: number | undefined;
      /** For the drivers of ORMs. The first row holds the columns, and the others are arrays of texts. */
      readonly notation?: 'text' | undefined;
      /** For the drivers of ORMs. The settings of the SQL session in which the query runs. */
      readonly settings?: Readonly<Record<string, string>> | undefined;
      readonly signal?: AbortSignal | undefined;
    },
  ): AsyncIterableIterator<Row[]>;

  /** Writes a checkpoint, so that the next start has less of the log to replay. */
  checkpoint(): Promise<void>;
  /** Waits for running operations to end. Every later call fails with SHUTTING_DOWN. */
  close(): Promise<void>;
}

export interface TransactOptions {
  readonly isolation?: Isolation | undefined;
  readonly readOnly?: boolean | undefined;
  /** The maximum number of times `work` runs before WRITE_CONFLICT is thrown. Default 20. */
  readonly attemptsMax?: number | undefined;
  /** Rolls the transaction back at once, unless its commit has begun. The call then rejects with the reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface ChangesOptions {
  /** The token of the last change seen, or `now`. Default: start at the oldest change that is kept. */
  readonly after?: ResumeToken | undefined;
  readonly collection?: string | undefined;
  /** Whether updates and removals have the document as it was before, in `previous`. */
  readonly previous?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The operations inside `Database.transaction`. They run one after the other. */
export interface DatabaseTransaction {
  collection<T extends object = ValueObject>(name: string): EntityOperations<T>;
  query<Row extends Value = Value>(
    query: string | AqlText,
    params?: Readonly<Record<string, unknown>>,
    options?: QueryOptions,
  ): QueryResult<Row>;
  /**
   * All statements share a session, whose role, settings and savepoints also apply to the other calls. A statement that
   * fails aborts the transaction, unless it returns to a savepoint.
   */
  sql<Row = Record<string, Value>>(
    text: string,
    params?: readonly unknown[],
  ): Promise<SqlResponse<Row>>;
}

export interface QueryResult<Row extends Value = Value> extends AsyncIterable<Row> {
  all(): Promise<Row[]>;
  /** The first row, or undefined if there is none; the other rows are not computed. */
  first(): Promise<Row | undefined>;
  /**
   * The running query, with its statistics, warnings and batches. Rejects if the query could not be
   * started.
   */
  run(): Promise<RunningQuery>;
  close(): Promise<void>;
}

export type RunningQuery = Pick<
  QueryRun,
  | 'next'
  | 'batches'
  | 'all'
  | 'kill'
  | 'close'
  | 'state'
  | 'stats'
  | 'warnings'
  | 'fullCount'
  | 'profile'
  | 'commitTimestamp'
>;

export type QueryFacts = Omit<RunningQuery, 'next' | 'batches' | 'all' | 'kill' | 'close'>;

/** The entities of one collection. A `key` is the `_key` of a document. */
export interface EntityOperations<T extends object = ValueObject> {
  get(key: string): Promise<Entity<T> | undefined>;
  getMany(keys: readonly string[]): Promise<(Entity<T> | undefined)[]>;
  /** Creates an entity, generating a `_key` if it has none. @throws KEY_EXISTS */
  insert(document: DocumentInput<T>): Promise<Entity<T>>;
  /** Creates the entity, or replaces it if it exists. */
  put(key: string, document: DocumentInput<T>, options?: VersionOptions): Promise<Entity<T>>;
  /** Replaces an existing entity. @throws ENTITY_NOT_FOUND */
  replace(key: string, document: DocumentInput<T>, options?: VersionOptions): Promise<Entity<T>>;
  /** Merges the patch into the existing document. @throws ENTITY_NOT_FOUND */
  patch(key: string, patch: PatchInput<T>, options?: PatchOptions): Promise<Entity<T>>;
  /** Removes an entity and returns it. @throws ENTITY_NOT_FOUND */
  delete(key: string, options?: VersionOptions): Promise<Entity<T>>;
  count(): Promise<number>;
}

export interface VersionOptions {
  /** The write fails with PRECONDITION_FAILED unless the entity's current `_rev` equals this value. */
  readonly ifRev?: string | undefined;
}

export interface PatchOptions extends VersionOptions {
  /** Attributes that are null in the patch are removed rather than set to null. Default false. */
  readonly removeNulls?: boolean | undefined;
  /** Nested objects are merged rather than replaced. Default true. */
  readonly mergeObjects?: boolean | undefined;
}

export interface Collection<T extends object = ValueObject> extends EntityOperations<T> {
  readonly name: string;
  /** Returns the collection's current definition. @throws COLLECTION_NOT_FOUND */
  info(): CollectionInfo;
  /**
   * Inserts all documents in one transaction. Returns an entity or an error for each, in the same
   * order.
   */
  insertMany(
    documents: readonly DocumentInput<T>[],
  ): Promise<(Entity<T> | { readonly error: unknown })[]>;
  /** Creates an index and builds it from the existing entities. */
  createIndex(spec: IndexSpec): Promise<IndexInfo>;
  /** Drops an index by name or id. @throws INDEX_NOT_FOUND */
  dropIndex(nameOrId: string | number): Promise<void>;
  /** Changes the declaration atomically, converting and validating the existing entities. */
  alter(change: CollectionChange): Promise<CollectionInfo>;
  truncate(): Promise<void>;
  drop(): Promise<void>;
}
