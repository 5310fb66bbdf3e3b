import type * as aql from '@themisdb/aql';
import type { Value } from '@themisdb/base';
import type { CollectionInfo } from '@themisdb/catalog';
import { valueToExpression, type SqlNode } from '@themisdb/expression';
import type { Expression, ObjectLiteral, Span } from '../expression.ts';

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

export function literal(value: Value, span: Span): aql.Expression {
  return valueToExpression(value, span);
}

export function call<X extends SqlNode = never>(
  name: string,
  span: Span,
  given: readonly aql.Expression<X>[],
): aql.FunctionCall<X> {
  return { type: 'FunctionCall', span, name, arguments: given };
}

export function list<X extends SqlNode = never>(
  span: Span,
  elements: readonly aql.Expression<X>[],
): aql.ArrayLiteral<X> {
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
