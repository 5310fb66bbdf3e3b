import type { Numeric } from '@themisdb/base';

/**
 * The AQL syntax tree. Nodes are frozen plain data, discriminated by `type`. Every property is always present, and
 * `undefined` if the query omits it, so that all nodes of one type share a shape.
 *
 * Names are not resolved here. A `Reference` can be a variable, a collection, or one of the pseudo-variables NEW, OLD
 * and CURRENT. The binder resolves it from the scopes and the catalog.
 */

/** A node's position in the query text, in UTF-16 offsets. `end` is exclusive. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

interface NodeBase {
  readonly span: Span;
}

// Queries.

/** A whole query: prefix, WITH list and clauses. */
export interface Query extends NodeBase {
  readonly type: 'Query';
  /** The mode selected by an `EXPLAIN` or `PROFILE` prefix, or `run` if there is no prefix. */
  readonly mode: QueryMode;
  /** `LIVE FOR …`: the query stays open and follows changes. */
  readonly live: boolean;
  /** `WITH a, b`: collections named in advance; empty without the clause. */
  readonly withCollections: readonly CollectionRef[];
  /** The clauses, of which there is at least one. The last is a `Return` or a data modification. */
  readonly clauses: readonly Clause[];
  /** Warnings about literals that the parser could not represent exactly. */
  readonly warnings: readonly ParseWarning[];
}
export interface ParseWarning {
  /** A code from the error catalog. */
  readonly code: string;
  readonly message: string;
}
export type QueryMode = 'run' | 'explain' | 'profile';

/** A collection, in a position where the grammar only allows a collection. */
export type CollectionRef = CollectionName | CollectionParameter;

export interface CollectionName extends NodeBase {
  readonly type: 'CollectionName';
  /** The schema of SQL in `shop.orders`. */
  readonly schema?: string;
  readonly name: string;
}

/**
 * A bind parameter that names a collection: `@@name`, or `@name` where the grammar expects a collection.
 */
export interface CollectionParameter extends NodeBase {
  readonly type: 'CollectionParameter';
  /** The name in the bind parameters object: `@name` for `@@name`. */
  readonly key: string;
}

/** The declaration of a variable by FOR, LET, COLLECT and others. */
export interface Variable extends NodeBase {
  readonly type: 'Variable';
  readonly name: string;
}

/** The target of a FOR or LET: a variable or a destructuring pattern. */
export type Target = Variable | Pattern;

/** A destructuring pattern, such as `[first, , third]` or `{name, age: years}`. */
export interface Pattern extends NodeBase {
  readonly type: 'Pattern';
  readonly kind: 'array' | 'object';
  /** The parts in source order. A skipped array position, as in `[a, , b]`, has no entry. */
  readonly parts: readonly PatternPart[];
}

export interface PatternPart extends NodeBase {
  readonly type: 'PatternPart';
  /** The position in an array, or the name of an attribute. */
  readonly step: number | string;
  readonly target: Target;
}

/** `variable = expression`, in COLLECT and AGGREGATE lists, INTO and PRUNE. */
export interface Assignment extends NodeBase {
  readonly type: 'Assignment';
  readonly variable: Variable;
  readonly value: Expression;
}

// Clauses.

export type Clause =
  | For
  | Traversal
  | PathSearch
  | Filter
  | Let
  | Sort
  | Limit
  | Collect
  | Window
  | Return
  | Modification;

export type Modification = Insert | Update | Replace | Remove | Upsert;

/** `FOR target IN source [SEARCH expr] [OPTIONS {…}]`. */
export interface For extends NodeBase {
  readonly type: 'For';
  readonly target: Target;
  /**
   * The collection or array to iterate over. A collection appears as a `Reference` or a
   * `CollectionParameter`.
   */
  readonly source: Expression;
  readonly search: Expression | undefined;
  /** `{indexHint, forceIndexHint, disableIndex, maxProjections, useCache, lookahead, …}`. */
  readonly options: ObjectLiteral | undefined;
}

export type Direction = 'OUTBOUND' | 'INBOUND' | 'ANY';

/** `FOR v, e, p IN depth OUTBOUND start GRAPH g | edges PRUNE … OPTIONS {…}`. */
export interface Traversal extends NodeBase {
  readonly type: 'Traversal';
  readonly vertex: Variable;
  readonly edge: Variable | undefined;
  readonly path: Variable | undefined;
  /**
   * The depth: a `Range` (min..max), or one number that is both minimum and maximum. `undefined` means
   * 1..1.
   */
  readonly depth: Expression | undefined;
  readonly direction: Direction;
  readonly start: Expression;
  readonly graph: GraphSource;
  /** `TYPE "label", …`: only edges of these types are followed; empty means all. */
  readonly edgeTypes: readonly Expression[];
  readonly prune: Prune | undefined;
  readonly options: ObjectLiteral | undefined;
}

export interface Prune extends NodeBase {
  readonly type: 'Prune';
  /** `PRUNE variable = condition` keeps the condition's value for later clauses. */
  readonly variable: Variable | undefined;
  readonly condition: Expression;
}

export type PathKind = 'SHORTEST_PATH' | 'ALL_SHORTEST_PATHS' | 'K_SHORTEST_PATHS' | 'K_PATHS';

/** `FOR v[, e] IN [depth] OUTBOUND SHORTEST_PATH start TO target GRAPH g | edges OPTIONS {…}`. */
export interface PathSearch extends NodeBase {
  readonly type: 'PathSearch';
  readonly kind: PathKind;
  /**
   * The first loop variable. It holds the vertex for SHORTEST_PATH, and the whole path for the other
   * kinds.
   */
  readonly vertex: Variable;
  readonly edge: Variable | undefined;
  /** ArangoDB only allows a depth with K_PATHS, but this grammar accepts it with every kind. */
  readonly depth: Expression | undefined;
  readonly direction: Direction;
  readonly start: Expression;
  readonly target: Expression;
  readonly graph: GraphSource;
  readonly edgeTypes: readonly Expression[];
  readonly options: ObjectLiteral | undefined;
}

export type GraphSource = NamedGraph | EdgeCollections;

/** `GRAPH name`, `GRAPH "name"`, `GRAPH @name`. */
export interface NamedGraph extends NodeBase {
  readonly type: 'NamedGraph';
  readonly name: StringLiteral | BindParameter | CollectionParameter;
}

export interface EdgeCollections extends NodeBase {
  readonly type: 'EdgeCollections';
  readonly collections: readonly EdgeCollection[];
}

export interface EdgeCollection extends NodeBase {
  readonly type: 'EdgeCollection';
  /** Overrides the direction of the traversal for this collection. */
  readonly direction: Direction | undefined;
  readonly collection: CollectionRef;
}

export interface Filter extends NodeBase {
  readonly type: 'Filter';
  readonly condition: Expression;
}

/** A single LET assignment. `LET a = 1, b = 2` produces two nodes. */
export interface Let extends NodeBase {
  readonly type: 'Let';
  readonly target: Target;
  readonly value: Expression;
}

export interface Sort extends NodeBase {
  readonly type: 'Sort';
  readonly keys: readonly SortKey[];
}

export interface SortKey extends NodeBase {
  readonly type: 'SortKey';
  readonly expression: Expression;
  /**
   * The sort direction. A bind parameter must hold true or "ASC" for ascending, and false or "DESC" for
   * descending.
   */
  readonly direction: 'ASC' | 'DESC' | BindParameter;
}

export interface Limit extends NodeBase {
  readonly type: 'Limit';
  /** `undefined` means 0. */
  readonly offset: Expression | undefined;
  readonly count: Expression;
}

/** `COLLECT groups AGGREGATE … INTO … KEEP … WITH COUNT INTO … OPTIONS {…}`. */
export interface Collect extends NodeBase {
  readonly type: 'Collect';
  readonly groups: readonly Assignment[];
  readonly aggregates: readonly Aggregate[];
  readonly into: CollectInto | undefined;
  /** Variables kept in the INTO groups; `undefined` without KEEP. */
  readonly keep: readonly Reference[] | undefined;
  /** `WITH COUNT INTO variable`. */
  readonly countInto: Variable | undefined;
  readonly options: ObjectLiteral | undefined;
}

export interface CollectInto extends NodeBase {
  readonly type: 'CollectInto';
  readonly variable: Variable;
  /** `INTO variable = projection`. */
  readonly projection: Expression | undefined;
}

/** `variable = FUNCTION(…)` in AGGREGATE. */
export interface Aggregate extends NodeBase {
  readonly type: 'Aggregate';
  readonly variable: Variable;
  readonly call: FunctionCall;
}

/** `WINDOW {preceding, following} AGGREGATE …`, or `WINDOW range WITH {…} AGGREGATE …`. */
export interface Window extends NodeBase {
  readonly type: 'Window';
  /** The value on which a range-based window is defined, or `undefined` for a row-based window. */
  readonly range: Expression | undefined;
  readonly preceding: Expression | undefined;
  readonly following: Expression | undefined;
  readonly aggregates: readonly Aggregate[];
}

export interface Return extends NodeBase {
  readonly type: 'Return';
  readonly distinct: boolean;
  readonly value: Expression;
}

export interface Insert extends NodeBase {
  readonly type: 'Insert';
  readonly document: Expression;
  readonly collection: CollectionRef;
  readonly options: ObjectLiteral | undefined;
}

/** `UPDATE document IN c` (the key is in the document) or `UPDATE key WITH document IN c`. */
export interface Update extends NodeBase {
  readonly type: 'Update';
  /** A key string or a document holding `_key`. */
  readonly key: Expression | undefined;
  readonly document: Expression;
  readonly collection: CollectionRef;
  readonly options: ObjectLiteral | undefined;
}

/** Has the same parts as `Update`. */
export interface Replace extends NodeBase {
  readonly type: 'Replace';
  readonly key: Expression | undefined;
  readonly document: Expression;
  readonly collection: CollectionRef;
  readonly options: ObjectLiteral | undefined;
}

export interface Remove extends NodeBase {
  readonly type: 'Remove';
  /** A key string or a document holding `_key`. */
  readonly key: Expression;
  readonly collection: CollectionRef;
  readonly options: ObjectLiteral | undefined;
}

/** `UPSERT {…} | FILTER cond INSERT doc UPDATE|REPLACE doc IN c OPTIONS {…}`. */
export interface Upsert extends NodeBase {
  readonly type: 'Upsert';
  /**
   * The expression that selects the document to modify. Normally it is an example document, given as an
   * object or a bind parameter. If `searchKind` is `filter`, it is a condition in which `CURRENT` is the
   * candidate document.
   */
  readonly search: Expression;
  readonly searchKind: 'example' | 'filter';
  readonly insert: Expression;
  readonly modifyKind: 'UPDATE' | 'REPLACE';
  /** The update expression, in which `OLD` is the matched document. */
  readonly modify: Expression;
  readonly collection: CollectionRef;
  readonly options: ObjectLiteral | undefined;
}

// Expressions.

/** `X` stands for the kinds of nodes that a binder adds. The parser produces none. */
export type Expression<X = never> =
  | Literal
  | ArrayLiteral<X>
  | ObjectLiteral<X>
  | Reference
  | BindParameter
  | CollectionParameter
  | Member<X>
  | BoundMember<X>
  | Index<X>
  | Expansion<X>
  | ExpansionItem
  | ArrayTest<X>
  | Unary<X>
  | Binary<X>
  | ArrayComparison<X>
  | Ternary<X>
  | Range<X>
  | FunctionCall<X>
  | Subquery
  | Satisfies<X>
  | X;

export type Literal = NullLiteral | BooleanLiteral | NumberLiteral | StringLiteral;

export interface NullLiteral extends NodeBase {
  readonly type: 'Null';
}
export interface BooleanLiteral extends NodeBase {
  readonly type: 'Boolean';
  readonly value: boolean;
}
/** A number literal, which is finite and never negative. `-1` is parsed as a `Unary` node. */
export interface NumberLiteral extends NodeBase {
  readonly type: 'Number';
  readonly value: Numeric;
}
/** A string literal. Its value is well-formed Unicode, with escape sequences already decoded. */
export interface StringLiteral extends NodeBase {
  readonly type: 'String';
  readonly value: string;
}

export interface ArrayLiteral<X = never> extends NodeBase {
  readonly type: 'Array';
  readonly elements: readonly Expression<X>[];
}

export interface ObjectLiteral<X = never> extends NodeBase {
  readonly type: 'Object';
  readonly properties: readonly Property<X>[];
}

export type Property<X = never> = NamedProperty<X> | BoundProperty<X> | ComputedProperty<X>;

/** `name: value`, `"name": value`, or the shorthand `{name}` whose value is a `Reference`. */
export interface NamedProperty<X = never> extends NodeBase {
  readonly type: 'NamedProperty';
  readonly name: string;
  readonly value: Expression<X>;
  readonly shorthand: boolean;
}
/** `@name: value`. */
export interface BoundProperty<X = never> extends NodeBase {
  readonly type: 'BoundProperty';
  readonly key: BindParameter;
  readonly value: Expression<X>;
}
/** `[key]: value`; the key is turned into a string. */
export interface ComputedProperty<X = never> extends NodeBase {
  readonly type: 'ComputedProperty';
  readonly key: Expression<X>;
  readonly value: Expression<X>;
}

/** A bare name: variable, collection, view, or NEW, OLD, CURRENT. */
export interface Reference extends NodeBase {
  readonly type: 'Reference';
  readonly name: string;
}

/** `@name`. */
export interface BindParameter extends NodeBase {
  readonly type: 'BindParameter';
  readonly name: string;
}

/** `object.name`. `object["name"]` is parsed as this node too, unless the name starts with a digit. */
export interface Member<X = never> extends NodeBase {
  readonly type: 'Member';
  readonly object: Expression<X>;
  readonly name: string;
}

/** `object.@name`: the parameter is a string, or an array of strings for a path. */
export interface BoundMember<X = never> extends NodeBase {
  readonly type: 'BoundMember';
  readonly object: Expression<X>;
  readonly attribute: BindParameter;
}

/**
 * `object[index]`. The index is an attribute name or an array position; a negative position counts from
 * the end.
 */
export interface Index<X = never> extends NodeBase {
  readonly type: 'Index';
  readonly object: Expression<X>;
  readonly index: Expression<X>;
}

/**
 * An array expansion, such as `users[* FILTER CURRENT.active].name`. It is evaluated in three steps:
 *
 * 1. `source` is flattened by `levels - 1` levels.
 * 2. `filter`, `limit` and `projection` are applied. In these, `CURRENT` is the array element.
 * 3. `body`, the part after the bracket, is applied to each result. An `ExpansionItem` stands for that
 * result.
 *
 * Expansions can be chained. In `a[*].b[*].c`, the second expansion is nested in the body of the first.
 * A `[**]` or a closing parenthesis ends the chain, and the whole preceding expression becomes the next
 * `source`.
 */
export interface Expansion<X = never> extends NodeBase {
  readonly type: 'Expansion';
  readonly source: Expression<X>;
  /** The number of stars, at least 1. */
  readonly levels: number;
  readonly filter: Expression<X> | undefined;
  readonly limit: InlineLimit<X> | undefined;
  readonly projection: Expression<X> | undefined;
  /**
   * The accesses that follow the `]`, such as `.a.b`, applied to an `ExpansionItem`. If there are none,
   * the body is the `ExpansionItem` alone.
   */
  readonly body: Expression<X>;
}

export interface InlineLimit<X = never> extends NodeBase {
  readonly type: 'InlineLimit';
  readonly offset: Expression<X> | undefined;
  readonly count: Expression<X>;
}

/** The current element of the innermost `Expansion` whose body contains this node. */
export interface ExpansionItem extends NodeBase {
  readonly type: 'ExpansionItem';
}

/**
 * `source[? quantifier FILTER condition]` tests how many elements of an array satisfy a condition, in
 * which `CURRENT` is the element. Without a quantifier, one element is enough. `[?]` tests for a
 * non-empty array.
 */
export interface ArrayTest<X = never> extends NodeBase {
  readonly type: 'ArrayTest';
  readonly source: Expression<X>;
  /** The number of question marks, at least 1; `levels - 1` levels are flattened first. */
  readonly levels: number;
  readonly quantifier: Quantifier<X> | undefined;
  readonly filter: Expression<X> | undefined;
}

/** How many elements must match: `COUNT` holds a number (`[? 2 FILTER …]`) or a `Range` (`[? 2..4 FILTER …]`). */
export interface Quantifier<X = never> extends NodeBase {
  readonly type: 'Quantifier';
  readonly kind: QuantifierKind;
  /** The count for AT LEAST and COUNT. */
  readonly count: Expression<X> | undefined;
}
export type QuantifierKind = 'ALL' | 'ANY' | 'NONE' | 'AT LEAST' | 'COUNT';

export type UnaryOperator = '!' | '-' | '+';

export interface Unary<X = never> extends NodeBase {
  readonly type: 'Unary';
  /** The operator. The keyword `NOT` is stored as `!`. */
  readonly operator: UnaryOperator;
  readonly operand: Expression<X>;
}

export type ComparisonOperator = '==' | '!=' | '<' | '<=' | '>' | '>=' | 'IN' | 'NOT IN';
export type BinaryOperator =
  | ComparisonOperator
  | '+'
  | '-'
  | '*'
  | '/'
  | '%'
  | '&&'
  | '||'
  | 'LIKE'
  | 'NOT LIKE'
  | '=~'
  | '!~';

/** A binary operation. The keywords `AND` and `OR` are stored as `&&` and `||`. */
export interface Binary<X = never> extends NodeBase {
  readonly type: 'Binary';
  readonly operator: BinaryOperator;
  readonly left: Expression<X>;
  readonly right: Expression<X>;
}

/** `left ALL|ANY|NONE|AT LEAST (n) operator right`. */
export interface ArrayComparison<X = never> extends NodeBase {
  readonly type: 'ArrayComparison';
  readonly quantifier: Quantifier<X>;
  readonly operator: ComparisonOperator;
  readonly left: Expression<X>;
  readonly right: Expression<X>;
}

/**
 * `condition ? then : otherwise`. In the short form `a ?: b`, `then` is absent and the condition's value
 * is used.
 */
export interface Ternary<X = never> extends NodeBase {
  readonly type: 'Ternary';
  readonly condition: Expression<X>;
  readonly then: Expression<X> | undefined;
  readonly otherwise: Expression<X>;
}

export interface Range<X = never> extends NodeBase {
  readonly type: 'Range';
  readonly from: Expression<X>;
  readonly to: Expression<X>;
}

export interface FunctionCall<X = never> extends NodeBase {
  readonly type: 'FunctionCall';
  /** The function name in upper case, including any namespaces, such as `LENGTH` or `MYAPP::SCORE`. */
  readonly name: string;
  readonly arguments: readonly Expression<X>[];
}

/** A query in parentheses or as a function argument. Its value is the array of its results. */
export interface Subquery extends NodeBase {
  readonly type: 'Subquery';
  readonly clauses: readonly Clause[];
}

/** `ANY|ALL|NONE variable IN source SATISFIES condition`. */
export interface Satisfies<X = never> extends NodeBase {
  readonly type: 'Satisfies';
  readonly quantifier: 'ALL' | 'ANY' | 'NONE';
  readonly variable: Variable;
  readonly source: Expression<X>;
  readonly condition: Expression<X>;
}

/** Nodes that are only parts of a query, clause or expression. */
export type PartNode =
  | CollectionName
  | Variable
  | Pattern
  | PatternPart
  | Assignment
  | Prune
  | NamedGraph
  | EdgeCollections
  | EdgeCollection
  | SortKey
  | CollectInto
  | Aggregate
  | InlineLimit
  | Quantifier
  | Property;

export type Node = Query | Clause | Expression | PartNode;
export type NodeType = Node['type'];
export type NodeOf<T extends NodeType> = Extract<Node, { readonly type: T }>;
