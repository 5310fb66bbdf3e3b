import { thresholds, type Value } from '@themisdb/base';
import {
  sqlError,
  unsupported,
  type DomainDefinition,
  type ParsedStatement,
  type pg,
  type RecordField,
  type RoutineDefinition,
  type SqlContext,
  type SqlType,
} from '@themisdb/sql';
import type { Catalog, CollectionInfo, CollationRef } from '@themisdb/catalog';
import type { Statement } from '@themisdb/expression';
import type { LockMode, WaitPolicy } from '@themisdb/storage';
import type { Pruning } from '../plan/bound-plan.ts';
import type { Expression } from '../plan/expression.ts';
import type { PlanNode, SubqueryNode } from '../plan/node.ts';
import type { Column, Names, Scope as NameScope, Variables } from './scope.ts';
import {
  aqlCall,
  arrayOf,
  dependence,
  heldBy,
  isVolatile,
  literal,
  tooComplex,
  variable,
  type Typed,
} from './expressions/typed.ts';
import type { ModifiedType } from './tree.ts';
import { variablesOf } from '../plan/variables.ts';
import type { Resolutions } from './resolutions.ts';

/** The surroundings in which a statement is bound. */
export interface SqlSchema {
  readonly namespace: string;
  readonly catalog: Catalog;
  /** The schemas in which unqualified names are looked up, after `pg_catalog`. */
  readonly searchPath: readonly string[];
  /** The schemas that the path lists before `pg_catalog`. Their functions hide built-in ones. */
  readonly beforeCatalog?: readonly string[];
  /** The schema that `pg_temp` stands for. */
  readonly temporarySchema: string | undefined;
  /** Finds a type that is not built in. @throws 3F000 if the schema does not exist. */
  userType(name: string, schema: string | undefined, isStored?: boolean): ModifiedType | undefined;
  /** Finds the functions of users that have a name, in the order of the search path. */
  routines(name: string, schema: string | undefined): readonly CollectionInfo[];
  /** Parses the body of a function, whose names follow the search path. */
  parseBody(text: string): readonly ParsedStatement[];
  /** Makes `userType` and `routines` follow another search path, until the result is called. */
  overrideSearchPath?(searchPath: readonly string[]): () => void;
  /**
   * Calls `work` with the surroundings of the body of a security-definer function: the privileges of its owner, and its
   * search path. Returns undefined if a plan cannot keep what the names mean there.
   */
  asDefiner?<Result>(
    routine: CollectionInfo,
    work: (schema: SqlSchema) => Result | undefined,
  ): Result | undefined;
  /** Translates a function in PL/pgSQL. @throws 0A000 unless it only computes with its arguments. */
  compileBody?(call: RoutineCall, binder: CodeBinder): readonly Statement[];
  /** For a statement in stored code. */
  readonly variables?: CodeVariables | undefined;
  /** Whether the text is to be stored. Its dependencies must then be evident from its syntax. */
  readonly isDefinition?: boolean;
  /** Whether a schema has built-in functions, possibly those of an extension. @throws 3F000 */
  hasRoutines(schema: string): boolean;
  /** Called for each expression with its type. */
  readonly onExpression?: (node: pg.Node, type: ModifiedType) => void;
  /** Receives the meaning of names and literals. See `recordResolutions`. */
  readonly resolutions?: Resolutions | undefined;
  /** Reads one of `boundSettings`. */
  setting(name: string): string | undefined;
  /** The time zone that a browser has replaced, if it has. */
  trustedTimeZone?(): string | undefined;
  /** For the conversion of literals. */
  readonly context: SqlContext;
  /** The functions that need the session. They include `system_rows` and `system_values` (see system-lookups.ts), and `sequence_state(oid)`. */
  readonly functions: readonly RoutineDefinition[];
  /** The names of those functions that return a promise. */
  readonly awaitedFunctions: ReadonlySet<string>;
  /** The volatile functions of the session, whose calls must keep their order. */
  readonly orderedFunctions: ReadonlySet<string>;
  /** Set for a query in AQL. */
  readonly lacksSession?: boolean;
  /** Returns the columns of a system table. */
  systemTable(schema: string, name: string): readonly SystemColumn[] | undefined;
  oidOf(collection: CollectionInfo): number;
  collectionOf?(oid: number): CollectionInfo | undefined;
  /** Parses one statement. */
  parse(text: string): pg.Node;
}

/** The names by which a statement in stored code refers to its parameters. */
export interface CodeVariables {
  /** A path is a name, a label and a name, or a number such as `$1`. Longer paths come first. */
  readonly names: readonly {
    readonly path: readonly string[];
    readonly parameter: number;
    readonly domain?: DomainDefinition | undefined;
    readonly collation?: CollationRef | undefined;
    /** For a variable of the type `record`. */
    readonly fieldCollations?: readonly (CollationRef | undefined)[] | undefined;
  }[];
  /** The transition tables of a trigger, which are arrays of rows. */
  readonly tables?: readonly { readonly name: string; readonly parameter: number }[];
  readonly conflict: Variables['conflict'];
}

/** A function with the types of one call. */
export interface RoutineCall {
  readonly entry: CollectionInfo;
  /** The types of all parameters. The arguments are null for those that are only outputs. */
  readonly parameters: readonly ModifiedType[];
  /** For a set, the type of one row. The call then returns a list. */
  readonly result: ModifiedType;
  /** The input collation, which the parameters and local variables take. See `call-collation.ts`. */
  readonly collation?: CollationRef | undefined;
  /** For an aggregate, whose one argument is the list of its input rows. */
  readonly aggregate?: { readonly state: ModifiedType; readonly inputs: readonly SqlType[] };
  /** See `BindContext.isInOwnersView`. */
  readonly isInOwnersView?: boolean;
}

export interface SystemColumn extends RecordField {
  /** Whether the rows with given values, which are never null, can be computed without the others. */
  readonly isKey: boolean;
  /** Whether `*` leaves the column out. */
  readonly isHidden?: boolean;
}

export interface SystemScan {
  readonly table: string;
  readonly columns: readonly SystemColumn[];
  /** The calls of its plan node. */
  readonly calls: Expression[];
}

/** The nodes that produce some rows, and the names of their columns. */
export interface Relation extends Names {
  /** They work row by row, so they can follow those of another relation. */
  readonly nodes: readonly PlanNode[];
}

export interface Output {
  readonly name: string;
  readonly value: Typed;
}

/** A query without its final projection. Literals among its outputs may still have the type `unknown`. */
export interface BoundSelect {
  readonly nodes: PlanNode[];
  readonly outputs: readonly Output[];
  /** Whether the nodes work row by row, so that the query can be merged into an outer one. */
  readonly isRowByRow: boolean;
  /** For a query in FROM or WITH: the columns of outer rows that its text names. */
  readonly outerColumns?: readonly Column[] | undefined;
  /** The rows that the outer query has to lock. See bind-locking.ts. */
  readonly lockedRows?: readonly LockedRow[] | undefined;
}

/** The row of one table to which a clause such as FOR UPDATE applies. */
export interface LockedRow {
  /** The id of the table, or of the row's partition. */
  readonly table: Typed;
  readonly key: Typed;
  readonly mode: LockMode;
  readonly policy: WaitPolicy;
  /** Whether the table is read with the privileges of a view's owner. */
  readonly isOfViewOwner: boolean;
}

export function isVolatileQuery({ nodes, outputs }: BoundSelect): boolean {
  return isVolatile(
    nodes,
    outputs.map(({ value }) => value),
  );
}

/** A bound INSERT, UPDATE or DELETE. It has outputs only with RETURNING. */
export interface BoundWrite {
  readonly nodes: PlanNode[];
  readonly outputs: readonly Output[] | undefined;
}

/** A write in WITH. See write-queries.ts. */
export interface WriteQuery {
  /** Runs the write, and spools its results. */
  readonly node: SubqueryNode;
  /** Whether a query refers to these results. */
  isRead: boolean;
}

/** In the query that evaluates a policy: the item of FROM that stands for its table, whose rows are not filtered. */
export interface PolicySubject {
  readonly range: pg.RangeVar;
  readonly table: CollectionInfo;
  /** Whether the rows are the elements of the first parameter. */
  readonly isGiven: boolean;
  /** The paths of the stored attributes that the query returns instead of its own columns. */
  readonly paths?: readonly (readonly string[])[] | undefined;
  /** Whether the query returns the condition itself. See `policyFilterQuery`. */
  readonly asFilter?: 'plain' | 'with lists' | undefined;
}

/** A WITH query. It is inlined at each reference, unless it has to be materialized. */
export interface Cte {
  readonly query?: pg.Node;
  use(location: number | undefined): BoundSelect;
}

export type Scope = NameScope<Cte>;

/** The place of an expression in a statement. */
export interface Site {
  readonly context: BindContext;
  readonly scope: Scope;
  /** The name of the clause in messages. */
  readonly clause: string;
  /** Receives the nodes that have to run before the expression. Undefined in the definition of a table. */
  readonly nodes: PlanNode[] | undefined;
  /** The condition under which the expression is evaluated, inside CASE or COALESCE. */
  readonly guard?: Expression | undefined;
  /** See `namesSettingCall`. */
  readonly changesSettings?: boolean | undefined;
  /** In the shape of a packed list: the row that has its literals. */
  readonly packedRow?: Expression | undefined;
  /** Set where aggregates, window functions and set-returning functions are allowed. */
  readonly allowsAggregates?: boolean | undefined;
  /** Stands in for the query's aggregates where only a type is needed, before the query is grouped. */
  readonly aggregateType?: ((call: pg.FuncCall) => Typed) | undefined;
  readonly window?: ((call: pg.FuncCall, site: Site) => Typed) | undefined;
  /** Set in a query that is grouped by `time_bucket_gapfill()`. */
  readonly gapFilling?: ((name: string, call: pg.FuncCall, site: Site) => Typed) | undefined;
  readonly setCall?: ((call: Typed) => Typed) | undefined;
}

/** The entry points by which expressions and queries bind each other. */
export interface Binders {
  expression(node: pg.Node, site: Site): Typed;
  select(select: pg.SelectStmt, outer: Scope, context: BindContext): BoundSelect;
  write(tree: pg.Node, outer: Scope, context: BindContext): BoundWrite;
  assignment(value: Typed, target: AssignmentTarget, site: Site): Typed;
}

/** The place to which an expression is assigned. */
export interface AssignmentTarget extends ModifiedType {
  /** For an assignment to an element or a field: the whole value, and the steps to the part. */
  readonly part?: { readonly whole: pg.Node; readonly steps: readonly pg.Node[] };
}

/** Binds the expressions in the body of a `Program`. */
export interface CodeBinder {
  bind(node: pg.Node, variables: Variables): Typed;
  /** @param variables Those that `target.part` may use. */
  assign(value: Typed, target: AssignmentTarget, variables?: Variables): Typed;
  /** Calls a built-in function. */
  call(name: string, ...operands: readonly Typed[]): Typed;
}

/** The settings whose values become part of a plan, with their defaults. */
export const boundDefaults: Readonly<Record<string, string>> = {
  default_text_search_config: 'pg_catalog.english',
  'pg_trgm.similarity_threshold': '0.3',
  'pg_trgm.word_similarity_threshold': '0.6',
  'pg_trgm.strict_word_similarity_threshold': '0.5',
};
export const boundSettings: readonly string[] = Object.keys(boundDefaults);

/** The name of the parameter that holds the result of `clockOf`. */
export const clockParameter = 'clock';

export const parameterArray = 'all';
const parametersMax = 65_535;

/** Planning takes quadratic time in places, and views and WITH queries can multiply the nodes. */
const nodesMax = 10_000;
/** Binding cannot be interrupted, and this many characters take it about a second. */
const expandedMax = 2_000_000;
/** The same limits for a browser, which must not keep the others waiting for that long. */
const forBrowsers = { queriesMax: 1000, expandedMax: 400_000 };
/** A column of an item of FROM costs about as much as so many characters. */
export const columnWeight = 20;

/** The state shared while binding one statement. */
export class BindContext {
  /** Within a view, it has the catalog of the view's owner. */
  schema: SqlSchema;
  readonly binders: Binders;
  /** By the number of a parameter, less one. The binder fills in the types that the client left open. */
  readonly parameterTypes: (SqlType | undefined)[];
  /** The values of the parameters, unless the statement is only being described. */
  readonly values: readonly Value[] | undefined;
  /** See `BoundPlan`. */
  readonly nullTestedParams: Set<string> = new Set();
  readonly prunings: Pruning[] = [];
  /** Lists of parameters that all get the type that is inferred for the first. */
  readonly parametersOfOneType: (readonly number[])[] = [];
  /** See `BoundStatement`. */
  readonly unlikeLiterals: Set<number> = new Set();
  /** See `BoundStatement.typedLikeAttributes`. */
  readonly comparedWithAttributes: Set<number> = new Set();
  /** The numbers of the parameters that are text only because nothing has given them a type. */
  readonly textByDefault: Set<number> = new Set();
  /** Whether the statement writes a text to an attribute of a document. */
  writesTextToAttribute = false;
  readonly literals: Map<string, Value> = new Map();
  readonly reads: Set<CollectionInfo> = new Set();
  readonly writes: Set<CollectionInfo> = new Set();
  /** The collection that each loop variable ranges over. */
  readonly scans: Map<string, CollectionInfo> = new Map();
  /** See `Plan.checkedReads`. */
  readonly checkedReads: CollectionInfo[] = [];
  /** The tables and views that the text of the statement names. */
  readonly named: Set<CollectionInfo> = new Set();
  /** The relations that it uses, also through views and `regclass` literals. */
  readonly definitions: Set<CollectionInfo> = new Set();
  /** The names of the functions of `SqlSchema.functions` that it calls, and of the system tables that it reads. */
  readonly sessionCalls: Set<string> = new Set();
  /** By the variable of their rows. */
  readonly systemScans: Map<string, SystemScan> = new Map();
  readonly writeQueries: WriteQuery[] = [];
  /** The volatile sides of full joins. See `mustSpoolOnce`. */
  readonly spooledSides: SubqueryNode[] = [];
  /** The calls of stored code that are the same for all rows. They run before the rest of the statement. */
  readonly prelude: PlanNode[] = [];
  /** The functions that it calls, except for those that are inlined. */
  readonly routines: Set<CollectionInfo> = new Set();
  /** The first call of each stable function with each list of types and each collation. See `LetNode.stableCall`. */
  readonly stableCalls: { readonly call: RoutineCall; readonly id: number }[] = [];
  /** The functions that are being inlined, outermost first. */
  readonly inlining: CollectionInfo[] = [];
  /** For the variable of a set-returning call in a select list: the nodes that follow the call. */
  readonly afterSets: Map<string, PlanNode[]> = new Map();
  /** The WITH clause of the statement itself, which is the only one that may write. */
  topWithClause: pg.WithClause | undefined;
  /** For the query that computes the arguments of CALL. */
  procedure:
    (RoutineCall & { readonly match: { readonly positions: readonly number[] } }) | undefined;
  /** See `BindOptions`. */
  joinsSubqueries = false;
  subject: PolicySubject | undefined;
  /** The values of `subject.paths`. */
  subjectValues: Expression[] | undefined;
  /** For each table in FROM, the WHERE clause that can rule out partitions. */
  readonly conditions: Map<
    pg.RangeVar,
    { readonly where: pg.Node | undefined; readonly variables: Variables | undefined }
  > = new Map();
  /** The work of the calls that were evaluated while binding. */
  foldedUnits = 0;
  /** Whether the statement has a clause such as FOR UPDATE. */
  locksRows = false;
  ordersByCtid = false;
  /** Whether the plan contains the value of one of `boundSettings`. */
  hasBoundSettings = false;
  /** The number of views that are being expanded. */
  viewDepth = 0;
  /** Set for an expression that is stored in the catalog, and evaluated outside any query. */
  isRowExpression = false;
  /**
   * Whether casts to text follow the output formats of the session, although they count as immutable. A plan is bound
   * for one setting of these, and the keys of an index always have the default formats.
   */
  followsFormats: boolean;
  /** In the body of a `Program`: the argument that holds the clock. */
  programClock: Expression | undefined;
  /** In the body of a `Program`: the context of its call, against whose limits the body counts. */
  caller: BindContext | undefined;
  readonly #attributesRead = new Map<string, Set<string>>();
  #nextId = 1;
  #queries = 0;
  readonly #queriesMax: number;
  readonly #expandedMax: number;
  #expanded = 0;

  constructor(
    schema: SqlSchema,
    binders: Binders,
    parameterTypes: readonly (SqlType | undefined)[] = [],
    values?: readonly Value[],
  ) {
    this.schema = schema;
    this.followsFormats = schema.context.formats !== undefined;
    this.binders = binders;
    this.parameterTypes = [...parameterTypes];
    this.values = values;
    const isBrowser = schema.context.catalog.hasTokenLimits === true;
    this.#queriesMax = isBrowser ? forBrowsers.queriesMax : nodesMax;
    this.#expandedMax = isBrowser ? forBrowsers.expandedMax : expandedMax;
  }

  /** Whether a view is being bound that reads with its owner's privileges. Like a policy, it decides which rows its reader gets. */
  get isInOwnersView(): boolean {
    return this.viewDepth > 0 && this.schema.catalog.reader?.role !== undefined;
  }

  id(): number {
    return this.#nextId++;
  }

  boundSetting(name: string): string | undefined {
    this.hasBoundSettings = true;
    return this.schema.setting(name);
  }

  /** The form in which a plan names a collection. See `CollectionUse`. */
  using(collection: CollectionInfo, privileges: string, isPrefiltered?: boolean): CollectionInfo {
    const { reader } = this.schema.catalog;
    if (reader === undefined) return collection;
    const isResolved = this.schema.catalog.byId(collection.id) === undefined;
    const read = this.attributesRead(collection);
    if (privileges === 'r' && reader.role === undefined && !isResolved && read === undefined)
      return collection;
    const attributes = read && { r: read };
    return {
      ...collection,
      use: { collection, privileges, role: reader.role, isPrefiltered, isResolved, attributes },
    };
  }

  /**
   * The attributes of a table that the statement reads with the present role's privileges, if a grant can depend on them.
   * The set grows during binding; see column-reads.ts.
   */
  attributesRead({ id, access }: CollectionInfo): Set<string> | undefined {
    const { reader } = this.schema.catalog;
    if (
      reader === undefined ||
      access?.grants?.some(
        ({ column, privileges }) => column !== undefined && privileges.includes('r'),
      ) !== true
    )
      return undefined;
    const key = `${id} ${reader.role ?? ''}`;
    if (!this.#attributesRead.has(key)) this.#attributesRead.set(key, new Set());
    return this.#attributesRead.get(key);
  }

  /** Notes the use of a parameter, and returns its type if that is known. @throws 42P02 */
  declareParameter(number: number, location?: number): SqlType | undefined {
    const { parameterTypes } = this;
    if (number < 1 || number > parametersMax || this.isRowExpression)
      throw sqlError('42P02', `there is no parameter $${number}`, { location });
    while (parameterTypes.length < number) parameterTypes.push(undefined);
    return parameterTypes[number - 1];
  }

  get hasParameterArray(): boolean {
    return this.parameterTypes.length > thresholds.separateParametersMax;
  }

  get allParameters(): Expression {
    return this.hasParameterArray
      ? variable(`@${parameterArray}`)
      : arrayOf(this.parameterTypes.map((_, i) => variable(`@${i + 1}`)));
  }

  /** Counts a query. Views and WITH queries are bound again for each reference, which can take exponential time. */
  countQuery(): void {
    this.caller?.countQuery();
    if (++this.#queries > this.#queriesMax) throw tooComplex();
  }

  /** Counts the text that a name stands for, such as the query of a view or the body of a function. @throws 54001 */
  countExpansion(characters: number): void {
    this.caller?.countExpansion(characters);
    if ((this.#expanded += characters) > this.#expandedMax) throw tooComplex();
  }

  /** Whether an optional expansion leaves enough for the rest of the statement. */
  canExpand(characters: number): boolean {
    return this.#expanded + characters < this.#expandedMax / 2;
  }

  /** Returns a new variable. `hint` makes it recognizable in EXPLAIN. */
  variable(hint?: string): string {
    if (this.#nextId > nodesMax) throw tooComplex();
    return hint === undefined ? `#${this.id()}` : `${hint.replace(/\W/g, '_')}~${this.id()}`;
  }

  /** A row expression leaves the time zone open, and gets that of each writer. */
  get clock(): Expression {
    if (
      this.isRowExpression &&
      this.inlining.some(({ sql }) => sql!.routine!.volatility === 'immutable')
    )
      return literal([this.inlinedTimeZone, 0]);
    if (this.programClock !== undefined) return this.programClock;
    if (this.isRowExpression) return arrayOf([literal(null), aqlCall('DATE_NOW')]);
    const clock = variable(`@${clockParameter}`);
    const zone = this.viewTimeZone;
    return zone === undefined ? clock : aqlCall('REPLACE_NTH', clock, literal(0), literal(zone));
  }

  /** The time zone of the view that is being bound, if it is not that of the session. */
  get viewTimeZone(): string | undefined {
    return this.isInOwnersView ? this.schema.trustedTimeZone?.() : undefined;
  }

  /** An immutable function computes in the time zone that it sets, or else in UTC. */
  get inlinedTimeZone(): string {
    const settings = this.inlining.flatMap(({ sql }) => sql!.routine!.settings ?? []);
    return (
      settings.findLast((each) => /^timezone=/i.test(each))?.slice('timezone='.length) ?? 'UTC'
    );
  }

  /** Passes a long constant like a parameter, so that the optimizer does not have to traverse it. */
  longLiteral(value: Value): Expression {
    if (this.isRowExpression) return literal(value);
    const name = `#${this.literals.size + 1}`;
    this.literals.set(name, value);
    return variable(`@${name}`);
  }

  filter(condition: Expression): PlanNode {
    return { type: 'filter', id: this.id(), condition };
  }

  return(value: Expression, distinct: boolean = false): PlanNode {
    return { type: 'return', id: this.id(), value, distinct };
  }

  limit(count: Expression, offset?: Expression): PlanNode {
    return { type: 'limit', id: this.id(), offset, count, fullCount: false };
  }

  /** Computes a value into a new variable. */
  let(value: Typed, nodes: PlanNode[]): Typed {
    const name = this.variable();
    nodes.push({ type: 'let', id: this.id(), variable: name, value: value.expression });
    return heldBy(variable(name), value);
  }

  /** Returns the nodes that a call joins: the `usual` ones, unless an argument comes from a set-returning function. */
  placeOfCall(target: string, value: Expression, usual: PlanNode[]): PlanNode[] {
    const used = variablesOf(value);
    const afterSet = [...this.afterSets].findLast(([each]) => used.has(each))?.[1];
    if (afterSet !== undefined) this.afterSets.set(target, afterSet);
    return afterSet ?? usual;
  }
}

export function bind(node: pg.Node, site: Site): Typed {
  return site.context.binders.expression(node, site);
}

/** Prepares a value for being used several times: a volatile or large one is computed once, where that is possible. */
export function shared(value: Typed, { context, nodes, guard }: Site): Typed {
  const isWorthIt =
    value.dependence === dependence.volatile || value.size >= thresholds.sharedSizeMin;
  return isWorthIt && nodes !== undefined && guard === undefined
    ? context.let(value, nodes)
    : value;
}

/** @throws 0A000 in the definition of a table, where no node can run. */
export function mustNodes(
  { nodes, clause }: Site,
  what: string,
  location: number | undefined,
): PlanNode[] {
  if (nodes !== undefined) return nodes;
  if (what === 'subquery')
    throw sqlError('0A000', `cannot use subquery in ${clause}`, { location });
  throw unsupported(
    `${what} in ${clause}`,
    'Compute the value in the statement that writes the row.',
    location,
  );
}
