// A bound expression consists of the nodes of AQL, and of the calls and forms to which SQL is bound.

import type * as aql from '@themisdb/aql';
import { type Routine, type Signature, type Volatility, isConversion } from '@themisdb/sql';

export type SqlNode = Call | Form | Program;

export type Expression = aql.Expression<SqlNode>;
export type ArrayLiteral = aql.ArrayLiteral<SqlNode>;
export type ObjectLiteral = aql.ObjectLiteral<SqlNode>;
export type Property = aql.Property<SqlNode>;
export type BoundProperty = aql.BoundProperty<SqlNode>;
export type Member = aql.Member<SqlNode>;
export type BoundMember = aql.BoundMember<SqlNode>;
export type Index = aql.Index<SqlNode>;
export type Expansion = aql.Expansion<SqlNode>;
export type InlineLimit = aql.InlineLimit<SqlNode>;
export type ArrayTest = aql.ArrayTest<SqlNode>;
export type Quantifier = aql.Quantifier<SqlNode>;
export type Unary = aql.Unary<SqlNode>;
export type Binary = aql.Binary<SqlNode>;
export type ArrayComparison = aql.ArrayComparison<SqlNode>;
export type Ternary = aql.Ternary<SqlNode>;
export type Range = aql.Range<SqlNode>;
export type FunctionCall = aql.FunctionCall<SqlNode>;
export type Satisfies = aql.Satisfies<SqlNode>;

/**
 * A call of a function, operator, cast or other conversion of SQL. The binder has chosen the routine by the static types
 * of the arguments, so the call does no dispatch.
 */
export interface Call {
  readonly type: 'Call';
  readonly span: aql.Span;
  readonly routine: Routine;
  /**
   * What the result of this call depends on. `session` is stable, but reads the catalog or the settings, which only
   * the node of the session has.
   */
  readonly volatility: Volatility | 'session';
  /** See `clockOf`. An immutable call has none. */
  readonly clock: Expression | undefined;
  readonly arguments: readonly Expression[];
}

/** A construct of SQL that accepts any type or evaluates its arguments lazily. See compiler/sql-forms.ts. */
export interface Form {
  readonly type: 'Form';
  readonly span: aql.Span;
  readonly name: FormName;
  readonly arguments: readonly Expression[];
}

export type FormName =
  | 'and'
  | 'or'
  | 'domain'
  | 'first'
  | 'not'
  | '='
  | '<>'
  | '<'
  | '<='
  | '>'
  | '>='
  | 'distinct'
  | 'coalesce'
  | 'case'
  | 'where'
  | 'prefix'
  | 'after prefix'
  | 'in'
  | 'any'
  | 'all'
  | 'greatest'
  | 'least'
  | 'single'
  | 'unpack'
  | 'sized'
  | 'limit'
  | 'offset'
  | 'key'
  | 'keys'
  | 'subscript'
  | 'slice'
  | 'searched'
  | 'settled'
  | 'gin'
  | 'gin query'
  | 'collated'
  | 'compare keys'
  | 'sorted'
  | 'grouped'
  | 'repeatable draw'
  | 'sampled'
  | 'of same type'
  | 'read like'
  | 'finite'
  | 'without nulls'
  | 'valid shapes'
  | 'scaled'
  | 'tags'
  | 'attributes'
  | 'written tags'
  | 'values with text'
  | 'document'
  | 'stored id'
  | 'typed';

/**
 * A call of a function that only computes, together with its body: one in PL/pgSQL, or a query in SQL that reads no
 * table. It needs no session, so an index or a generated column can have it.
 */
export interface Program {
  readonly type: 'Program';
  readonly span: aql.Span;
  /** The name of the function in SQL, for display. */
  readonly name: string;
  readonly arguments: readonly Expression[];
  /** It sees only its own variables, which start as null, and the arguments as `$0`, `$1` and so on. */
  readonly body: readonly Statement[];
}

export type Statement =
  | { readonly type: 'Assign'; readonly variable: string; readonly value: Expression }
  | {
      readonly type: 'If';
      readonly condition: Expression;
      readonly body: readonly Statement[];
      readonly otherwise: readonly Statement[];
    }
  | { readonly type: 'Loop'; readonly body: readonly Statement[] }
  | { readonly type: 'Block'; readonly label: number; readonly body: readonly Statement[] }
  /** Continues after the enclosing block that has the label. */
  | { readonly type: 'Leave'; readonly label: number }
  | { readonly type: 'Return'; readonly value: Expression }
  /** An error is an object with `SqlErrorFields`. */
  | { readonly type: 'Raise'; readonly error: Expression }
  /** After an error in `body`, assigns it to the variable and runs `handler`. */
  | {
      readonly type: 'Try';
      readonly body: readonly Statement[];
      readonly variable: string;
      readonly handler: readonly Statement[];
    }
  /** Runs `body` for each element of an array. */
  | {
      readonly type: 'Each';
      readonly variable: string;
      readonly list: Expression;
      readonly body: readonly Statement[];
    }
  /** Runs `body` for each row of set-returning calls. A row is an array of one value for each call, and its number. */
  | {
      readonly type: 'Scan';
      readonly variable: string;
      readonly calls: readonly Expression[];
      readonly body: readonly Statement[];
    }
  /** Assigns the array of the values that `body` yields. */
  | { readonly type: 'List'; readonly variable: string; readonly body: readonly Statement[] }
  /** Adds a value to the innermost `List`. */
  | { readonly type: 'Yield'; readonly value: Expression }
  /** Assigns the result of an aggregate for an array of inputs. */
  | {
      readonly type: 'Aggregate';
      readonly variable: string;
      readonly routine: Routine;
      readonly options: AggregateOptions;
      readonly inputs: Expression;
    };

/** How an aggregate of SQL is called. Its input is the array of the arguments, or null for a row that FILTER rejects. */
export interface AggregateOptions {
  readonly timeZone?: string;
  /** Set if the input is the only argument itself, and the aggregate ignores nulls and has a state of fixed size. */
  readonly isPlain?: boolean;
  /** Set for DISTINCT or ORDER BY. The input is then `[arguments, their sort keys, the keys of ORDER BY]`. */
  readonly order?: { readonly isDistinct: boolean; readonly descending: readonly boolean[] };
}

/** For nodes that come from no AQL text. */
export const noSpan: aql.Span = { start: 0, end: 0 };

export function form(name: FormName, operands: readonly Expression[]): Form {
  return { type: 'Form', span: operands[0]?.span ?? noSpan, name, arguments: operands };
}

export function immutableCall(routine: Routine, operands: readonly Expression[]): Call {
  const span = operands[0]?.span ?? noSpan;
  return {
    type: 'Call',
    span,
    routine,
    volatility: 'immutable',
    clock: undefined,
    arguments: operands,
  };
}

export function isSqlNode(node: Expression): node is SqlNode {
  return node.type === 'Call' || node.type === 'Form' || node.type === 'Program';
}

/** Whether a node is a call in either language, or a form. */
export function hasArguments(node: Expression): node is SqlNode | FunctionCall {
  return node.type === 'FunctionCall' || isSqlNode(node);
}

/** Whether the result of a call depends only on its arguments and its clock. */
export function isPure({ volatility }: Call): boolean {
  return volatility === 'immutable' || volatility === 'stable';
}

/** A signature stands for all routines that have it, whatever their types are. */
export type Callee = FormName | Signature | Routine;

/** Whether a node is one of these forms, or an immutable call of one of these routines. */
export function isCallOf(node: Expression, ...callees: readonly Callee[]): boolean {
  if (node.type === 'Form') return callees.includes(node.name);
  return (
    node.type === 'Call' &&
    node.volatility === 'immutable' &&
    (callees.includes(node.routine.signature) || callees.includes(node.routine))
  );
}

/** The arguments of a node for which `isCallOf` holds. Other nodes have none. */
export function operandsOf(node: Expression, ...callees: readonly Callee[]): readonly Expression[] {
  return isCallOf(node, ...callees) ? (node as SqlNode).arguments : [];
}

/** Returns a node if it is an immutable call of a strict function or operator. */
export function asStrictCall(node: Expression): Call | undefined {
  if (node.type !== 'Call' || node.volatility !== 'immutable') return undefined;
  return node.routine.isStrict && !isConversion(node.routine) ? node : undefined;
}
