import type { Awaitable, Value } from '@themisdb/base';
import type { CodeCaller, Transaction } from '@themisdb/storage';
import type { CatalogReader, CollectionInfo, IndexInfo } from '@themisdb/catalog';
import type { Bucketing, SqlAggregate } from '@themisdb/expression';
import type { Expression } from './expression.ts';
import type { AnalysisNode } from './graph/analysis.ts';
import type { PathSearchNode, TraversalNode } from './graph/graph-node.ts';
import type * as relational from './relational.ts';

/**
 * A node of the logical plan. Each query or subquery is a pipeline of nodes in execution order. The binder builds the
 * plan, optimizer rules rewrite it, and `exec/lower.ts` turns it into operators. Nodes are immutable plain data, so
 * rules build new ones.
 *
 * All names in a plan's expressions are resolved. A `Reference` names a variable that is unique in the whole query
 * (`x~2` is the second variable called `x`), a bind parameter (`@name`) or a temporary variable (`#3`).
 * A subquery is a separate node that runs first and stores its result in a temporary variable, so
 * expressions are always synchronous.
 */
export type PlanNode =
  | ScanNode
  | GatherNode
  | EnumerateNode
  | TraversalNode
  | PathSearchNode
  | AnalysisNode
  | FilterNode
  | LetNode
  | SubqueryNode
  | LookupNode
  | MaterializeNode
  | CountNode
  | SortNode
  | LimitNode
  | CollectNode
  | WindowNode
  | DerivedNode
  | JoinNode
  | relational.FunctionScanNode
  | relational.AnalyticNode
  | ModifyNode
  | UpsertNode
  | ReturnNode;

interface Estimated {
  /** The estimated output rows for each input row. That of a loop includes the filters after it, which have 1. */
  readonly fanOut?: number | undefined;
}

export type Pipeline = readonly PlanNode[];

export interface DerivedNode extends relational.DerivedNode<Pipeline>, Estimated {}
export interface JoinNode extends relational.JoinNode<Pipeline>, Estimated {}

interface NodeBase extends Estimated {
  /** Unique in the plan; kept by rewrites that keep the node's meaning. */
  readonly id: number;
}

/** `FOR variable IN collection`, with its access path and filters. */
export interface ScanNode extends NodeBase {
  readonly type: 'scan';
  readonly variable: string;
  readonly collection: CollectionInfo;
  readonly access: Access;
  /** Evaluated on every row before the rest of the record is decoded. */
  readonly filters: readonly Expression[];
  /** Conditions that the access path guarantees, and that need no evaluation. */
  readonly covered: readonly Expression[];
  readonly output: ScanOutput;
  /** The total number of rows needed, from a following LIMIT. */
  readonly limit: Expression | undefined;
  readonly hint: IndexHint | undefined;
  /**
   * Conditions that restrict the scan to certain shard key values, most selective first. The filters are
   * still rechecked.
   */
  readonly routes?: readonly Route[] | undefined;
  /** The cost that the join search has estimated for each input row, unless the rows come from a hash table. */
  readonly cost?: number | undefined;
  /** Set if probably only this many rows are read before the query ends. The scan then starts with small batches. */
  readonly firstRows?: number | undefined;
  /** Set if the collection is too small for a scan on another node to be worth a round trip. */
  readonly isSmall?: boolean | undefined;
  /** The estimated size of a joined collection. */
  readonly collectionRows?: number | undefined;
  /** For a join, the estimated number of rows that one lookup reads. */
  readonly lookupRows?: number | undefined;
  /** Whether one row for each input row is enough, as in a semi-join. */
  readonly isFirstMatch?: boolean | undefined;
  /** Set if the adjacency lists can stand for the lookup in an index, because only the two ends of a link are used. */
  readonly followsLink?: boolean | undefined;
}

/** An equality or IN condition from which the shard key value of every matching row can be derived. */
export interface Route extends EqualBound {
  readonly attribute: string;
}

/**
 * Runs the first part of a query (`body`) on the nodes that lead the shards. The body starts with a scan,
 * which joins may follow. It may end with a top-k sort, or with a COLLECT that computes only partial aggregates
 * for a later node to merge. Otherwise the rows arrive in the order of their shards.
 */
export interface GatherNode extends NodeBase {
  readonly type: 'gather';
  /** The scanned collection. */
  readonly collection: CollectionInfo;
  readonly shards: number;
  readonly body: Pipeline;
  /** The variable that holds the position, in ring order, of the shard that a row was scanned on. */
  readonly position: string;
  /** The variables that later nodes need. Projected attributes have their own registers. */
  readonly variables: readonly string[];
  readonly projections: readonly { readonly variable: string; readonly steps: readonly string[] }[];
}

/** The parts of each row that the filters and later nodes need. */
export interface ScanOutput {
  /**
   * When the whole document is decoded: never, before the filters (`early`), after them (`late`), or in a later
   * MaterializeNode. That node receives the encoded `record`, or fetches it by its `uuid`.
   */
  readonly document: 'none' | 'early' | 'late' | 'record' | 'uuid';
  /** Whether an index entry stands for its `uuid`. Only a LIMIT may see it, because it cannot be spilled or sent. */
  readonly keepsEntry?: boolean;
  /** These attributes go into registers of their own. */
  readonly projections: readonly Projection[];
}
export interface Projection {
  readonly steps: readonly string[];
  /** Whether the filters need the attribute. Other attributes are only read for rows that pass. */
  readonly early: boolean;
  /** See `AttributePath`. */
  readonly acceptsReals?: boolean;
}

export interface IndexHint {
  readonly names: readonly string[];
  readonly force: boolean;
  readonly disable: boolean;
}

export type Access =
  | FullAccess
  | PrimaryAccess
  | IndexAccess
  | GinAccess
  | SearchAccess
  | UnionAccess
  | PointsAccess
  | HashAccess;

export interface FullAccess {
  readonly type: 'full';
}

/** A lookup by `_key`, `_id` or `_urn`, with one read per distinct value. */
export interface PrimaryAccess {
  readonly type: 'primary';
  readonly attribute: '_key' | '_id' | '_urn';
  readonly value: Expression;
  /** Whether `value` is an array of keys, from an IN condition. */
  readonly many: boolean;
}

/** A scan of one or more index ranges. For an OR condition, the ranges may belong to different indexes. */
export interface IndexAccess {
  readonly type: 'index';
  readonly ranges: readonly IndexRangePlan[];
  /** If later nodes rely on the order: that of the first fields of the index. A field with one value has any. */
  readonly order: readonly FieldOrder[] | undefined;
  /** An index-only scan: the index has all required attributes, so no records are read. */
  readonly covering: boolean;
  /** Whether an entity can be found twice and must be deduplicated. */
  readonly deduplicate: boolean;
  readonly top?: TopRows | undefined;
}

/**
 * Lets a scan leave out rows that the following sort would drop. If it finds many entries, it looks for the first of them in
 * the index of the order, and fetches only those. An executor may ignore this.
 */
export interface TopRows {
  /** The rows that the sort keeps. */
  readonly count: Expression;
  /** All entries of an index, in the order of the first sort key. */
  readonly along: IndexAccess;
  /** The estimated size of the collection. */
  readonly tableRows: number;
}

export interface FieldOrder {
  readonly descending: boolean;
  /** Null is the smallest value in an index and in AQL, but by default the largest in SQL. */
  readonly isNullLargest: boolean;
  /** For an enum type: its values in ascending order. The range must list those that it reads. */
  readonly labels?: readonly string[] | undefined;
}

export interface IndexRangePlan {
  readonly index: IndexInfo;
  readonly equal: readonly EqualBound[];
  /** For a skip scan: the position in `equal` of a field without a condition, whose distinct values are all tried. */
  readonly skipped?: number | undefined;
  readonly lower: RangeBound | undefined;
  readonly upper: RangeBound | undefined;
  /** Set for the index of an exclusion constraint. The range then also has the last entry before `lower`. */
  readonly isOverlap?: boolean | undefined;
}
export interface EqualBound {
  readonly value: Expression;
  /**
   * Whether `value` is an array, from an IN condition. Its distinct elements are looked up in index
   * order.
   */
  readonly many: boolean;
}
export interface RangeBound {
  readonly value: Expression;
  readonly inclusive: boolean;
}

/** The rows that have some keys in a GIN index. The filters from which it was derived are still evaluated on each row. */
export interface GinAccess {
  readonly type: 'gin';
  readonly index: IndexInfo;
  /** A `KeyQuery`. */
  readonly query: Expression;
  /** The estimated share of the collection that is read, from 0 to 1. */
  readonly share: number;
  /** What EXPLAIN prints after the name of the index. */
  readonly text: string;
}

/** An access that can supply the relevance of its rows. */
export interface Scored {
  /** The variable that gets the score of each hit; 0 for other rows. */
  readonly score?: string | undefined;
  /** The call that the variable has replaced, if any. */
  readonly scoreCall?: Expression | undefined;
}

/** The hits of a search index, best first. The filters are still rechecked. */
export interface SearchAccess extends Scored {
  readonly type: 'search';
  readonly index: IndexInfo;
  /** The query in the format of the index kind (`SearchRequest.query`). */
  readonly query: Expression;
  /** The number of result rows needed. */
  readonly wanted: Expression | undefined;
  /** Whether the non-matching rows follow the hits. This is needed if the query sorts by score without filtering. */
  readonly rest?: boolean;
  /** Whether the query may be a null or zero vector. All rows then tie, and the collection is scanned. */
  readonly acceptsAnyTarget?: boolean;
  /** Whether the hits are only candidates in no order, so that each shard can test its own. */
  readonly hasCandidates?: boolean;
  /** The filter that a settled hit passes, and the distance that is its negative score. `settleByIndex` replaces this. */
  readonly settles?: Settles | undefined;
  /**
   * The variable that gets the negative score of a settled hit (`SearchHit.isSettled`), and null for any other. If the
   * search is `covering`, the indexed attributes of a settled hit may be read as null.
   */
  readonly settled?: string | undefined;
  /** The estimated number of hits, if known. */
  readonly rows?: number | undefined;
  /** The filters that the index can evaluate (`SearchRequest.where`). */
  readonly where?: Expression | undefined;
  /** Other filters, which the index can test on its columns (`SearchRequest.filters`). */
  readonly filters?: readonly IndexFilter[] | undefined;
  /** Filters on the distance. Once a hit fails one of them, so do all later hits. */
  readonly bounds?: readonly Expression[] | undefined;
  /** Whether the index may return the projected attributes from its columns, instead of records. */
  readonly covering?: boolean | undefined;
  /**
   * A scan of another index that finds every row that can pass the filters. The search can be restricted
   * to those rows.
   */
  readonly within?: SearchLimits | undefined;
  /** A scan of another index, whose entries the search only tests. The hits have the order of that scan. */
  readonly along?: IndexAccess | undefined;
  /** The description in EXPLAIN, such as "nearest to @q by cosine". */
  readonly text: string;
}

export interface Settles {
  readonly filter: Expression | undefined;
  readonly distance: Expression | undefined;
}

export interface IndexFilter {
  readonly condition: Expression;
  /** See `SearchFilter`. */
  readonly isSelective: boolean;
}

/** The candidate set that a search is restricted to if too many hits fail the filters. */
export interface SearchLimits {
  readonly access: IndexAccess;
  /** Whether the set is small enough to restrict the search from the start. */
  readonly isNarrow: boolean;
}

/** The rows that satisfy an OR, each once. There is one part for each alternative, in their order. */
export interface UnionAccess extends Scored {
  readonly type: 'union';
  readonly parts: readonly (PrimaryAccess | IndexAccess | GinAccess | SearchAccess)[];
  /** For each part, the conditions that its rows still have to pass. */
  readonly rechecks: readonly (readonly Expression[])[];
}

/** A scan of time series points, one series after another, each in time order. */
export interface PointsAccess {
  readonly type: 'points';
  /** The access path for the series, which are the collection's entities. */
  readonly series: FullAccess | IndexAccess;
  /** Conditions on tags only, evaluated once per series. */
  readonly seriesFilters: readonly Expression[];
  readonly times: readonly TimeBound[];
  /** Limits each series to `count` points at these ends. A point that is at both ends comes twice. */
  readonly ends: { readonly count: Expression; readonly sides: readonly SeriesEnd[] } | undefined;
  /**
   * If set, the scan yields only the first of the points that share a bucket of each of these functions, together with
   * their totals. It may divide a bucket. The next COLLECT reads the totals; see `PlanAggregate.total`.
   */
  readonly buckets?: readonly Bucketing[] | undefined;
}

export type SeriesEnd = 'earliest' | 'latest';

export interface TimeBound extends RangeBound {
  readonly kind: 'lower' | 'upper' | 'equal';
}

/** The inner side of an equality join, read once into a hash table. */
export interface HashAccess {
  readonly type: 'hash';
  /** How the build side is read; does not depend on outer rows. */
  readonly build: FullAccess | IndexAccess;
  /** Conditions on the inner variable only, evaluated while building the table. With `lookup`, also those that `build` serves. */
  readonly buildFilters: readonly Expression[];
  readonly keys: readonly { readonly inner: Expression; readonly outer: Expression }[];

  /** If there turn out to be at most `rowsMax` outer rows, each is looked up by this path, and no table is built. */
  readonly lookup?:
    { readonly access: PrimaryAccess | IndexAccess; readonly rowsMax: number } | undefined;
}

/** `FOR variable IN expression`. */
export interface EnumerateNode extends NodeBase {
  readonly type: 'enumerate';
  readonly variable: string;
  readonly list: Expression;
  /** Set if `list` can give the number of a spool instead of an array. See `Execution.spools`. */
  readonly isSpooled?: boolean | undefined;
}

export interface FilterNode extends NodeBase {
  readonly type: 'filter';
  readonly condition: Expression;
}

export interface LetNode extends NodeBase {
  readonly type: 'let';
  readonly variable: string;
  readonly value: Expression;
  /** Whether the value is a volatile typed call that returns a promise, such as `nextval`. */
  readonly awaits?: boolean;
  /** Set for a call whose result or effect depends on the order of such calls: one of a `session`, or `code` that can use tables. */
  readonly effect?: 'session' | 'code' | undefined;
  /** Set if `through` only applies the rules of a table, so that it can take a batch before the next node does. */
  readonly isPure?: boolean | undefined;
  /** Passes the value, unless it is null, through stored code. */
  readonly through?: (
    value: Value,
    transaction: Transaction,
    caller: CodeCaller,
  ) => Awaitable<Value>;
  /** Whether the number of its evaluations may change, although the value cannot move. */
  readonly isCrossable?: boolean;
  /**
   * Set if `through` is declared to have the same result for identical arguments, as long as snapshot, role and settings
   * stay. It is the id of the first node that calls the same function with the same types.
   */
  readonly stableCall?: number | undefined;
  /** Whether such results are remembered. */
  readonly reusesResults?: boolean;
  /** Set for a call that is made in advance, although its function seems to make ids or random values. */
  readonly drawsValues?: boolean;
}

/** The array of a subquery's results. */
export interface SubqueryNode extends NodeBase {
  readonly type: 'subquery';
  readonly variable: string;
  readonly body: Pipeline;
  /** A guard. If it is false, the subquery does not run and its result is empty. */
  readonly when: Expression | undefined;
  /** Whether the subquery is uncorrelated, and therefore computed once per execution on first use. */
  readonly once: boolean;
  /** The values of the outer row that determine the result. Rows of a batch in which they are equal share it. */
  readonly determinedBy?: readonly Expression[] | undefined;
  readonly modifies: boolean;
  /** Set if the variable receives the number of a spool that holds the results. Such a subquery must run once. */
  readonly isSpooled?: boolean | undefined;
  /** Set if the statement has another plan that does not need the array. See `SubqueryTooLarge`. */
  readonly isJoinable?: boolean | undefined;
}

/** DOCUMENT(): entities fetched by id. */
export interface LookupNode extends NodeBase {
  readonly type: 'lookup';
  readonly variable: string;
  /** An expression that gives the collection's name, in the form with two arguments. */
  readonly collection: Expression | undefined;
  readonly ids: Expression;
}

/** Decodes or fetches the documents that a scan has left for later. */
export interface MaterializeNode extends NodeBase {
  readonly type: 'materialize';
  readonly variable: string;
  /** Set if the scan produced uuids instead, whose records are fetched from this collection. */
  readonly collection?: CollectionInfo | undefined;
}

/**
 * Counts the entities of a collection, as in COUNT(collection). If `words` is not empty, the node instead computes
 * the term statistics that a relevance score needs.
 */
export interface CountNode extends NodeBase {
  readonly type: 'count';
  readonly variable: string;
  readonly collection: CollectionInfo;
  readonly words: readonly CountedWords[];
}

/**
 * Term statistics for one attribute: the number of documents with tokens, the total number of tokens, and the document
 * frequency of each term in the pattern.
 */
export interface CountedWords {
  readonly steps: readonly string[];
  readonly analyzer: Value;
  readonly pattern: Expression;
  /** The index that provides the statistics. Without one, all texts are scanned. */
  readonly index?: IndexInfo | undefined;
}

export interface SortNode extends NodeBase {
  readonly type: 'sort';
  readonly keys: readonly PlanSortKey[];
  /** Makes this a top-k sort. The value is offset + count of a following LIMIT. */
  readonly top: Expression | undefined;
  /** The number of leading keys by which the input is sorted already. A top-k sort then ends early. */
  readonly presorted?: number | undefined;
  /** A variable that orders rows with equal keys. See `GatherNode.position`. */
  readonly tieBreaker?: string | undefined;
}
export interface PlanSortKey {
  readonly expression: Expression;
  readonly descending: boolean;
}

export interface LimitNode extends NodeBase {
  readonly type: 'limit';
  readonly offset: Expression | undefined;
  readonly count: Expression;
  /** Whether to keep reading after the limit to count all rows. */
  readonly fullCount: boolean;
}

export interface CollectNode extends NodeBase {
  readonly type: 'collect';
  readonly groups: readonly NamedExpression[];
  readonly aggregates: readonly PlanAggregate[];
  /** The values of groups that exist even without rows, as the totals of grouping sets do. */
  readonly fixedGroups?: readonly (readonly Value[])[] | undefined;
  /** For each row of a group, `value` goes into the array `variable`. */
  readonly into: NamedExpression | undefined;
  readonly count: string | undefined;
  /** `hash` accepts any input order, `sorted` needs grouped input, and `count` only counts rows. */
  readonly method: 'hash' | 'sorted' | 'count';
  /** Whether to emit the groups in ascending order. */
  readonly ordered: boolean;
  /**
   * For two-stage aggregation: `partial` emits accumulator states, and `whole` merges them. Undefined for a single
   * stage.
   */
  readonly stage?: 'partial' | 'whole';
}
export interface NamedExpression {
  readonly variable: string;
  readonly value: Expression;
}
export interface PlanAggregate {
  readonly variable: string;
  /** The name of the aggregate function. Those of AQL are in upper case. */
  readonly function: string;
  /** Set for an aggregate of SQL. */
  readonly sql?: SqlAggregate | undefined;
  readonly argument: Expression;
  /** For `min` and `max` of SQL: the order in which the deciding row is the first whose key is not null. */
  readonly extreme?: PlanSortKey | undefined;
  /** Over `PointsAccess.buckets`: the total that stands for the argument in all points of a bucket. */
  readonly total?: 'count' | 'sum' | 'min' | 'max' | 'last' | undefined;
}

export interface WindowNode extends NodeBase {
  readonly type: 'window';
  /** The value on which range-based frames are defined. If undefined, frames are row-based. */
  readonly range: Expression | undefined;
  readonly preceding: Expression;
  readonly following: Expression;
  readonly aggregates: readonly PlanAggregate[];
}

export interface ModifyNode extends NodeBase {
  readonly type: 'modify';
  readonly operation: 'insert' | 'update' | 'replace' | 'remove';
  readonly collection: CollectionInfo;
  /** For update, replace and remove: a key, or a document with a key. */
  readonly key: Expression | undefined;
  readonly document: Expression | undefined;
  readonly options: ModifyOptions;
  readonly old: string;
  readonly new: string;
  /** Whether later nodes use OLD. `newUsed` is the same for NEW. */
  readonly oldUsed: boolean;
  readonly newUsed: boolean;
}

export interface ModifyOptions {
  readonly ignoreErrors: boolean;
  readonly keepNull: boolean;
  readonly mergeObjects: boolean;
  readonly ignoreRevs: boolean;
  readonly overwriteMode: 'ignore' | 'replace' | 'update' | 'conflict';
  readonly versionAttribute: string | undefined;
  /** The number of documents per transaction, if the query commits in batches. */
  readonly commitEvery: number | undefined;
  /** Whether the write is an SQL statement, which writes each row at most once. See `Transaction.statement`. */
  readonly isStatement?: boolean;
  /** Set by ON CONFLICT on a time series. Without it, a statement refuses a point that exists. */
  readonly existingPoints?: 'skip' | 'replace';
  /** Set for a write in WITH, which the command tag leaves out. */
  readonly isUncounted?: boolean;
  /** In SQL: whether anything reads the rows that the write passes on. */
  readonly hasReturning?: boolean;
  /** The actions of MERGE. `document` is then a pair: the operation of a row's action, and its document. */
  readonly actions?: readonly MergeAction[];
  /** For a partitioned table: its partitions. In SQL, the key is then the `_id` of a row. */
  readonly partitions?: readonly CollectionInfo[] | undefined;
}

export interface MergeAction extends Pick<ModifyOptions, 'partitions'> {
  readonly operation: ModifyNode['operation'];
  /** The attributes that an update sets. */
  readonly columns: readonly string[] | undefined;
}

export interface UpsertNode extends NodeBase {
  readonly type: 'upsert';
  readonly collection: CollectionInfo;
  /**
   * Finds the matching documents. Only the first one is used. In ON CONFLICT DO UPDATE, a row that a policy hides comes
   * as `[row, isTestable]`. The statement then fails, unless `isTestable` and `modify` returns nothing for a null `old`.
   */
  readonly search: Pipeline;
  /** In SQL: the names of the constraints and indexes in which `search` looks. */
  readonly arbiters?: readonly string[];
  readonly insert: Expression;
  /** Computes the update for the matched document, which it sees as `old`. If it returns nothing, the row is dropped. */
  readonly modify: Pipeline;
  readonly modifyKind: 'update' | 'replace';
  readonly options: ModifyOptions;
  readonly old: string;
  readonly new: string;
}

export interface ReturnNode extends NodeBase {
  readonly type: 'return';
  readonly value: Expression;
  readonly distinct: boolean;
}

/** The logical plan of a query, with the metadata that the binder collected. */
export interface Plan {
  readonly root: Pipeline;
  readonly modifies: boolean;
  /** Set if the plan must be run in batches of this size (see `batch-steps.ts`). */
  readonly commitEvery?: number | undefined;
  /** Bind parameters read at run time: variables `@name`. */
  readonly parameters: readonly string[];
  readonly reads: readonly CollectionInfo[];
  readonly writes: readonly CollectionInfo[];
  /** The tables, views, functions and sequences whose definitions the plan relies on. AQL lists those of its SQL parts. */
  readonly definitions?: readonly CollectionInfo[];
  /** The reads whose privileges a statement of SQL needs even if it turns out not to make them. */
  readonly checkedReads?: readonly CollectionInfo[];
  readonly isSql?: boolean;
  /** By id, the collections whose values must not affect the plan. With `rows`, not even their number may. */
  readonly concealed?: ReadonlyMap<number, 'values' | 'rows'>;
  /** By id, what the policies of a collection do for each row that is read. */
  readonly policyWork?: ReadonlyMap<number, ReturnType<CatalogReader['policyWorkOn']>>;
  /** By id, the columns that those policies read. */
  readonly policyColumns?: ReadonlyMap<number, readonly string[]>;
  /** The ids of the collections whose policies must test a row only once, because they may be volatile. */
  readonly volatilePolicies?: ReadonlySet<number>;
  readonly warnings: readonly PlanWarning[];
}
export interface PlanWarning {
  readonly code: string;
  readonly message: string;
}
