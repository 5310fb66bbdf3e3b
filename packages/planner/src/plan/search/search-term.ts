import type { Value } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { valueToExpression } from '@themisdb/expression';
import type { Expression, FunctionCall, ObjectLiteral, Span } from '../expression.ts';

/** The information about `FOR variable IN collection` that BM25() and FULLTEXT() need. */
export interface Loop {
  readonly collection: CollectionInfo;
  /** The terms of its SEARCH clause. Undefined if it has none. */
  readonly searched: readonly SearchTerm[] | undefined;
}

/** A search pattern for one attribute. */
export interface SearchTerm {
  /** The attribute of the loop's variable. */
  readonly text: Expression;
  readonly steps: readonly string[];
  /** See `patternOf` in `@themisdb/models`. */
  readonly pattern: Expression;
  readonly analyzer: Value;
  readonly boost: Expression;
}

export function literal(value: Value, span: Span): Expression {
  return valueToExpression(value, span);
}

export function call(name: string, span: Span, given: readonly Expression[]): FunctionCall {
  return { type: 'FunctionCall', span, name, arguments: given };
}

export function list(span: Span, elements: readonly Expression[]): Expression {
  return { type: 'Array', span, elements };
}

/** Builds an object literal, omitting undefined values. */
export function patternExpression(
  span: Span,
  parts: Readonly<Record<string, Expression | undefined>>,
): ObjectLiteral {
  const properties = Object.entries(parts).flatMap(([name, value]) =>
    value === undefined
      ? []
      : [{ type: 'NamedProperty' as const, span, name, value, shorthand: false }],
  );
  return { type: 'Object', span, properties };
}
