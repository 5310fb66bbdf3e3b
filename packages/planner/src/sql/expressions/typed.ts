import type { Value } from '@themisdb/base';
import {
  isCollatable,
  sqlError,
  types,
  type DomainDefinition,
  type SqlType,
  type Routine,
} from '@themisdb/sql';
import { form, valueToExpression, noSpan, type FormName } from '@themisdb/expression';
import { type CollationRef, isSameCollation, builtInCollation } from '@themisdb/catalog';
import { binary } from '../../plan/build.ts';
import type { Expression, Span } from '../../plan/expression.ts';
import type { Pipeline } from '../../plan/node.ts';
import { isVolatileNode } from '../../plan/volatility.ts';

export { binary, form };

/** What the value of an expression depends on, in ascending order. See `Call.volatility`. */
export const dependence = { immutable: 0, stable: 1, session: 2, volatile: 3 } as const;

/** A bound expression with its static type. */
export interface Typed {
  readonly expression: Expression;
  readonly type: SqlType;
  readonly typmod: number;
  readonly isNullable: boolean;
  /** The domain of the column or the cast that the value comes from. */
  readonly declared?: DomainDefinition | undefined;
  /** One of `dependence`. */
  readonly dependence: number;
  /** The number of nodes. Operands can occur twice, so it is not bounded by the length of the statement. */
  readonly size: number;
  readonly constant?: Value | undefined;
  /** The number of a parameter whose type is not determined yet. */
  readonly parameter?: number | undefined;
  readonly location?: number | undefined;
  /** For a column whose stored values are in the order of its type, so that an index can serve comparisons. */
  readonly stored?: StoredForm | undefined;
  /**
   * For a boolean: builds the condition that holds if the value is `wanted`. It uses AQL's two-valued operators, which
   * the optimizer understands.
   */
  readonly truth?: ((wanted: boolean) => Expression) | undefined;
  /** For a jsonb value within a document: the attribute that holds it. For its text, `textOf` has that attribute. */
  readonly path?: Expression | undefined;
  readonly textOf?: Expression | undefined;
  /** For a value that is either an attribute or null: that attribute, on which a condition can use an index. */
  readonly unfiltered?: Expression | undefined;
  /** For a text whose collation is not the default. */
  readonly collation?: Collation | undefined;
  /** For an anonymous row or an array of them, whose type lacks the collations of its fields. */
  readonly fieldCollations?: readonly (Collation | undefined)[] | undefined;
  /** For `ctid`: the oid of the table, the `_key` of the row, and its version, which is `_rev || _key`. */
  readonly row?:
    | {
        readonly tableOid: number;
        readonly key: Expression;
        readonly version: Expression;
        /** Adds the check that the value has not stood for an earlier version of the row. */
        readonly checked: (ctid: Typed) => Typed;
      }
    | undefined;
  /** For the version of a row: its `_key`, by which the row can be looked up. */
  readonly rowKey?: Expression | undefined;
  /** For a rank: the unrounded score, by which a text index can order its hits. */
  readonly sortedBy?: Expression | undefined;
  /** For a column of a table. */
  readonly origin?: { readonly tableOid: number; readonly columnNumber: number } | undefined;
}

export interface Collation {
  /** Empty if the collations of two columns conflict. */
  readonly name: CollationRef;
  readonly isExplicit: boolean;
}

/** Marks a `name` that was cast from a text with the default collation, which it keeps. */
export const inheritedDefault: Collation = { name: 'default', isExplicit: false };

/** The collation of a value that is read from a column, a field or a variable. */
export function implicitCollation(
  name: CollationRef | undefined,
  type: SqlType,
): Collation | undefined {
  if (name === undefined || !isCollatable(type)) return undefined;
  if (name !== 'default') return { name, isExplicit: false };
  return type === types.name ? inheritedDefault : undefined;
}

export function collationOfField(
  { type: row, fieldCollations }: Typed,
  i: number,
): Collation | undefined {
  const { type, collation } = row.fields![i]!;
  return implicitCollation(row.composite ? collation : fieldCollations?.[i]?.name, type);
}

/** The type `name` has the collation C by default. */
export function collationOf({
  type,
  collation,
}: Pick<Typed, 'type' | 'collation'>): Collation | undefined {
  if (collation === inheritedDefault) return undefined;
  return collation ?? (type === types.name ? { name: 'C', isExplicit: false } : undefined);
}

/** The collation of a value that is computed from these. @throws 42P21 */
export function commonCollation(
  values: readonly Pick<Typed, 'type' | 'collation'>[],
): Collation | undefined {
  let common: Collation | undefined;
  for (const value of values) {
    const collation = collationOf(value);
    if (collation === undefined || (common?.isExplicit === true && !collation.isExplicit)) continue;
    if (common?.isExplicit !== collation.isExplicit || isSameCollation(common.name, collation.name))
      common = collation;
    else if (!common.isExplicit) common = { name: '', isExplicit: false };
    else
      throw sqlError(
        '42P21',
        `collation mismatch between explicit collations "${builtInCollation(common.name)}" and "${builtInCollation(collation.name)}"`,
      );
  }
  return common;
}

export interface StoredForm {
  readonly expression: Expression;
  /** The routine that converts any value of the type for a comparison with the stored values. */
  readonly comparableRoutine: Routine;
}

/** Errors in SQL have locations of their own, so the expressions of a plan need none. */
export const span: Span = noSpan;

const sizeMax = 300_000;

/** An expression that is computed from `operands`. It is nullable unless `more` says otherwise. */
export function typed(
  expression: Expression,
  type: SqlType,
  operands: readonly Typed[] = [],
  more?: Partial<Typed>,
): Typed {
  let size = 1;
  let level = more?.dependence ?? 0;
  for (const operand of operands) {
    size += operand.size;
    level = Math.max(level, operand.dependence);
  }
  if (size > sizeMax) throw tooComplex();
  const location = operands[0]?.location;
  return {
    expression,
    type,
    typmod: -1,
    isNullable: true,
    size,
    location,
    collation: isCollatable(type) ? commonCollation(operands) : undefined,
    ...more,
    dependence: level,
  };
}

/** Whether some values are volatile, or the nodes that precede them. A call with a node of its own leaves only a variable in a value. */
export function isVolatile(nodes: Pipeline, values: readonly Typed[]): boolean {
  return (
    values.some((each) => each.dependence === dependence.volatile) || nodes.some(isVolatileNode)
  );
}

export function tooComplex(): Error {
  return sqlError('54001', 'statement is too complex', {
    hint: 'Split it into several statements, or pass long lists as arrays.',
  });
}

export function constant(value: Value, type: SqlType, location?: number): Typed {
  return typed(literal(value), type, [], { constant: value, isNullable: value === null, location });
}

/** The same value, now held by another expression, such as a variable. */
export function heldBy(
  expression: Expression,
  { type, typmod, isNullable, origin, collation, declared }: Typed,
): Typed {
  return typed(expression, type, [], { typmod, isNullable, origin, collation, declared });
}

export function literal(value: Value): Expression {
  return valueToExpression(value, span);
}

export function variable(name: string): Expression {
  return { type: 'Reference', span, name };
}

export function member(object: Expression, name: string): Expression {
  return { type: 'Member', span, object, name };
}

export function element(object: Expression, position: number): Expression {
  return { type: 'Index', span, object, index: literal(position) };
}

export function arrayOf(elements: readonly Expression[]): Expression {
  return { type: 'Array', span, elements };
}

export function objectOf(entries: Iterable<readonly [string, Expression]>): Expression {
  const properties = Array.from(
    entries,
    ([name, value]) => ({ type: 'NamedProperty', span, name, value, shorthand: false }) as const,
  );
  return { type: 'Object', span, properties };
}

export function isNull(value: Expression, wanted: boolean = true): Expression {
  return binary(wanted ? '==' : '!=', value, literal(null));
}

/** Calls a function of AQL. */
export function aqlCall(name: string, ...operands: readonly Expression[]): Expression {
  return { type: 'FunctionCall', span, name, arguments: operands };
}

/** Like `form`, for typed operands. */
export function typedForm(
  name: FormName,
  type: SqlType,
  operands: readonly Typed[],
  more?: Partial<Typed>,
): Typed {
  return typed(
    form(
      name,
      operands.map(({ expression }) => expression),
    ),
    type,
    operands,
    more,
  );
}

/** Joins conditions in a balanced tree, so that a long list does not nest deeply. */
export function joined(operator: '&&' | '||', conditions: readonly Expression[]): Expression {
  if (conditions.length <= 1) return conditions[0] ?? literal(operator === '&&');
  const middle = (conditions.length + 1) >> 1;
  return binary(
    operator,
    joined(operator, conditions.slice(0, middle)),
    joined(operator, conditions.slice(middle)),
  );
}

/** The condition that a boolean is true, or that it is false. */
export function truthOf(value: Typed, wanted: boolean = true): Expression {
  if (value.truth !== undefined && value.dependence < dependence.volatile)
    return value.truth(wanted);
  return wanted ? value.expression : binary('==', value.expression, literal(false));
}

export function not(operand: Typed): Typed {
  const truth = (wanted: boolean): Expression => truthOf(operand, !wanted);
  return typedForm('not', types.bool, [operand], { truth, isNullable: operand.isNullable });
}

export function connective(kind: 'and' | 'or', operands: readonly Typed[]): Typed {
  if (operands.length === 1) return operands[0]!;
  const truth = (wanted: boolean): Expression =>
    joined(
      (kind === 'and') === wanted ? '&&' : '||',
      operands.map((operand) => truthOf(operand, wanted)),
    );
  return typedForm(kind, types.bool, operands, {
    truth,
    isNullable: operands.some(({ isNullable }) => isNullable),
  });
}

/** A boolean that is never null. */
export function twoValued(
  build: (wanted: boolean) => Expression,
  operands: readonly Typed[],
): Typed {
  return typed(build(true), types.bool, operands, { isNullable: false, truth: build });
}
