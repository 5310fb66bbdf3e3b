import type { Value, ValueObject } from '@themisdb/base';
import type { Uuid } from '@themisdb/protocol';
import type {
  Catalog,
  AlterableSpec,
  CollectionInfo,
  CollectionSpec,
  AnalyzerInfo,
  GraphInfo,
  GraphSpec,
  IndexInfo,
  IndexSpec,
  IndexStatistics,
} from './catalog.ts';
import type { FragmentRunner } from './shard.ts';
import type {
  RememberedAnswer,
  RowEncoder,
  RowEncoderOptions,
  StoredRecord,
  Timestamp,
  Transaction,
  TransactionOptions,
  Turn,
} from './transaction.ts';

export interface RefreshOptions extends Pick<TransactionOptions, 'asOf'> {
  /**
   * By the monotonic clock. A moment that was sought since will do, because nothing that the caller must see was
   * acknowledged later. Default: now.
   */
  readonly sinceMs?: number | undefined;
}

/**
 * One shard's data: catalog, entities, indexes, transactions, change log, over one kv engine and one
 * log. Acknowledged means on disk. All names are looked up by the caller in `catalog()`.
 */
export interface Store {
  /** The current catalog; immutable. */
  catalog(): Catalog;
  begin(options?: TransactionOptions): Transaction;
  /**
   * Await this before `begin`, and before each repetition, where it gives something to wait for. A store over several
   * shards asks them for a moment at which all can be read; what begins then sees every commit that was
   * acknowledged before this was called. On one shard there is nothing to wait for.
   */
  refresh(options?: RefreshOptions): Promise<void> | undefined;
  /**
   * Begins transactions that are likely to concern these entities alone, which ask their shard alone; undefined
   * unless one shard has them all. Only a store over several shards has it.
   */
  near?(uuids: Iterable<Uuid>): Pick<Store, 'begin' | 'refresh' | 'awaitTurn'> | undefined;
  /** Parts of queries that run on each shard. Only a store over several shards has it; the query engine sets the runner. */
  readonly fragments?: { readonly shards: number; runner: FragmentRunner | undefined };
  /**
   * Right of way for the next attempt of a transaction that ended in WRITE_CONFLICT, over everything its
   * attempts so far read and wrote. Give the result to `begin`, and back when that one conflicts as well; call
   * `end` when all is over. Rejects with the reason of the signal when that aborts while others are first.
   */
  awaitTurn(
    conflicted: Transaction,
    before?: Turn,
    signal?: () => AbortSignal | undefined,
  ): Promise<Turn>;

  createCollection(namespace: string, spec: CollectionSpec): Promise<CollectionInfo>;
  /** Changes schema, columns, foreign keys; existing data is not validated again unless stated. */
  alterCollection(collection: CollectionInfo, change: AlterableSpec): Promise<CollectionInfo>;
  dropCollection(collection: CollectionInfo): Promise<void>;
  truncateCollection(collection: CollectionInfo): Promise<void>;
  /** Idempotent: an equal definition returns the index there is. Builds it over existing data. */
  createIndex(
    collection: CollectionInfo,
    spec: IndexSpec,
    onProgress?: (done: number, total: number) => void,
  ): Promise<IndexInfo>;
  dropIndex(collection: CollectionInfo, index: IndexInfo): Promise<void>;

  /** Idempotent: an equal definition returns the graph there is. INVALID_GRAPH, GRAPH_EXISTS. */
  createGraph(namespace: string, spec: GraphSpec): Promise<GraphInfo>;
  /** The collections stay. GRAPH_NOT_FOUND. */
  dropGraph(namespace: string, name: string): Promise<void>;
  /** Idempotent: an equal definition returns the analyzer there is. INVALID_NAME, ANALYZER_EXISTS. */
  createAnalyzer(namespace: string, name: string, definition: ValueObject): Promise<AnalyzerInfo>;
  /** Indexes made with it keep its definition. ANALYZER_NOT_FOUND. */
  dropAnalyzer(namespace: string, name: string): Promise<void>;

  /**
   * For `Transaction.insertRows`. Undefined where documents have to be seen as values: edges,
   * collections with rules, unique indexes or those that check documents; `insertMany` is for those.
   */
  rowEncoder(collection: CollectionInfo, options?: RowEncoderOptions): RowEncoder | undefined;

  /** For the planner; cheap, possibly stale. */
  approximateCount(collection: CollectionInfo): number;
  indexStatistics(index: IndexInfo): IndexStatistics;
  /** How many hits a search of a resident index will have, roughly; undefined where nobody knows. */
  estimateSearch(index: IndexInfo, query: Value): number | undefined;

  findAnswer(key: string): Promise<RememberedAnswer | undefined>;

  /**
   * The next changes in the order of their versions, those of one transaction together; empty when there are none
   * yet. CHANGES_TRIMMED; INVALID_FIELD for what is no token of this store.
   */
  readChanges(request: ChangesRequest): Promise<ChangesPage>;
  /** Resolves when there may be a change after `token`, or rejects with the signal's reason. */
  waitForChange(token: ChangeToken, signal: AbortSignal): Promise<void>;
  /** The token after all changes that a transaction sees which begins now. */
  changesEnd(): ChangeToken;
  /** Whether `readChanges` knows all changes up to the token; another node may be further ahead. INVALID_FIELD. */
  hasReached(token: ChangeToken): boolean;

  readonly lastCommit: Timestamp;
  stats(): StoreStats;
  /** Writes the engine's state out and drops log segments no longer needed. */
  checkpoint(): Promise<void>;
  close(): Promise<void>;
}

/** A position in the change feed. Only the store that made it knows what it means. */
export type ChangeToken = string;

export interface ChangesRequest {
  /** Exclusive; `now`: only changes to come. Default: the oldest that are kept. */
  readonly after?: ChangeToken | undefined;
  /** Inclusive; a token of `changesEnd`. Default: the end. */
  readonly upTo?: ChangeToken | undefined;
  readonly limit: number;
  readonly namespace?: string | undefined;
  readonly collection?: string | undefined;
}

export interface Change {
  readonly token: ChangeToken;
  readonly timestamp: Timestamp;
  readonly operation: 'insert' | 'update' | 'remove' | 'truncate' | 'drop';
  readonly namespace: string;
  readonly collection: string;
  readonly uuid?: Uuid | undefined;
  readonly urn?: string | undefined;
  /** The new value at that version; absent for removals, or when history no longer holds it. */
  readonly document?: ValueObject | undefined;
  readonly previousVersion?: Timestamp | undefined;
}

export interface ChangesPage {
  readonly changes: readonly Change[];
  /** The token to go on from: the last change read, or the end of what was searched. */
  readonly next: ChangeToken;
  /** Reading ended before the end of the log, so that `next` has changes behind it. */
  readonly hasMore: boolean;
}

export interface StoreStats {
  readonly commits: number;
  readonly conflicts: number;
  readonly transactionsOpen: number;
  readonly appliedIndex: number;
  readonly flushedIndex: number;
}

/**
 * What a data model adds to a plain entity. `models` makes them; storage calls them in the write
 * path, inside the transaction, before the effect is buffered. Throwing refuses that one write.
 */
export interface CollectionRules {
  /** Validates and completes (defaults) a document to be written. Pure. */
  prepare?(
    document: ValueObject,
    context: {
      readonly operation: 'insert' | 'replace' | 'update';
      readonly before?: ValueObject | undefined;
    },
  ): ValueObject;
  /**
   * Encrypts attributes of a document that is about to be stored. Index entries are made of the result. Pure, but for
   * random numbers.
   */
  encrypt?(document: ValueObject, uuid: Uuid): ValueObject;
  /** What `encrypt` was given. Changes to a document begin with it. */
  decrypt?(stored: ValueObject, uuid: Uuid): ValueObject;
  /** Reads related entities (foreign keys) and may write more (cascade). */
  afterWrite?(
    transaction: Transaction,
    write: {
      readonly operation: 'insert' | 'replace' | 'update' | 'remove';
      readonly before?: StoredRecord | undefined;
      readonly after?: StoredRecord | undefined;
    },
  ): Promise<void>;
}

/** Called once per collection and catalog version; undefined when a collection has no rules. */
export type RulesFactory = (
  collection: CollectionInfo,
  catalog: Catalog,
) => CollectionRules | undefined;

export type { Value };
