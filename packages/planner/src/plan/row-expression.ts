// Row expressions are the expressions in a schema: indexed expressions, column defaults and generated
// columns. A bare name refers to an attribute of the row. They are written in AQL, as in `LOWER(email)`, or
// compiled from SQL and stored in the form of `encodeExpression`.

import { parseExpression } from '@themisdb/aql';
import {
  form,
  type Expression,
  mustFindFunction,
  foldConstants,
  mapOperands,
  decodeExpression,
  encodeExpression,
  operandsOf,
  isCallOf,
  compileExpression,
  type CompileScope,
} from '@themisdb/expression';
import { isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { type ColumnSpec, isCompiled, compiledMark } from '@themisdb/catalog';
import { sqlError } from '@themisdb/sql';
import { reference } from './build.ts';
import { rowType, StaticTypes } from './static-types.ts';
import { aqlText } from './show.ts';

const textLengthMax = 1_000;
/** A compiled expression is much longer than its source. */
const compiledLengthMax = 1_000_000;
/** The nondeterministic functions that a default may call. */
const functionsAllowedInDefaults: ReadonlySet<string> = new Set([
  'NOW',
  'DATE_NOW',
  'CURRENT_USER',
  'UUID',
  'RAND',
  'RANDOM',
  'RANDOM_TOKEN',
]);

/** Stands for all attributes of a document except the system attributes, as the column `doc` does in SQL. */
export const wholeDocument = '*doc*';

type Attribute = Extract<Expression, { type: 'Reference' }>;

/**
 * Parses an expression and rewrites it bottom-up, applying `attribute` to each attribute reference and
 * `operation` to every other node.
 */
function transform(
  text: string,
  attribute: (node: Attribute) => Expression,
  operation: (node: Expression) => Expression = (node) => node,
): Expression {
  const visit = (node: Expression, inline: readonly string[]): Expression => {
    if (node.type === 'Reference') return inline.includes(node.name) ? node : attribute(node);
    if (!('source' in node)) return operation(mapOperands(node, (each) => visit(each, inline)));
    const inner = [...inline, node.type === 'Satisfies' ? node.variable.name : 'CURRENT'];
    // SQL can read a column named CURRENT in the body of an expansion.
    const outside = [node.source, isCompiled(text) && 'body' in node && node.body];
    return operation(
      mapOperands(node, (each) => visit(each, outside.includes(each) ? inline : inner)),
    );
  };
  return visit(readRowExpression(text), []);
}

export function readRowExpression(text: string): Expression {
  return isCompiled(text)
    ? decodeExpression(text.slice(compiledMark.length))
    : parseExpression(text, { textLengthMax });
}

/** The stored form of an expression that was compiled from SQL. @throws 54001 */
export function encodeRowExpression(expression: Expression): string {
  const text = encodeExpression(expression);
  if (text.length <= compiledLengthMax) return compiledMark + text;
  throw sqlError('54001', 'expression is too complex for the definition of a table', {
    hint: 'Simplify it, or keep long lists of values in a table of their own.',
  });
}

/**
 * Validates an expression, and returns the attributes that it reads. Only a default may use the time, the user or random numbers.
 *
 * @throws INVALID_INDEX for an index, and otherwise INVALID_FIELD.
 */
export function checkRowExpression(
  text: string,
  use: 'index' | 'default' | 'generated column',
): string[] {
  const refuse = (why: string): Error =>
    themisError(use === 'index' ? 'INVALID_INDEX' : 'INVALID_FIELD', {
      message: `${isCompiled(text) ? 'this' : JSON.stringify(text.slice(0, 200))} cannot be the expression of ${use === 'index' ? 'an' : 'a'} ${use}: ${why}`,
    });
  const attributes = new Set<string>();
  const check = (node: Expression): Expression => {
    if (/^(Subquery|BoundMember|.*Parameter)$/.test(node.type) || hasBoundProperty(node))
      throw new Refusal('it must not contain subqueries or bind parameters');
    if (node.type === 'Call' && use !== 'default' && node.routine.volatility === 'volatile')
      throw new Refusal(`${node.routine.signature.name}() is volatile`);
    if (node.type !== 'FunctionCall' || mustFindFunction(node).deterministic) return node;
    if (use === 'default' && functionsAllowedInDefaults.has(node.name)) return node;
    throw new Refusal(`the result of ${node.name}() does not depend on its arguments alone`);
  };
  try {
    transform(text, (node) => (attributes.add(node.name), node), check);
    // Only compiling shows whether an encoded expression is well-formed.
    if (isCompiled(text)) compileExpression(readRowExpression(text), anyScope);
  } catch (error) {
    if (error instanceof Refusal || isThemisError(error)) throw refuse(error.message);
    throw isCompiled(text) ? refuse('it is not valid AQL') : error;
  }
  return [...attributes];
}

const anyScope: CompileScope = {
  register: () => 0,
  projection: () => undefined,
  hoisted: () => undefined,
  allocate: () => 0,
  bind: () => undefined,
};

class Refusal extends Error {
  override readonly name = 'Refusal';
}

function hasBoundProperty(node: Expression): boolean {
  return node.type === 'Object' && node.properties.some(({ type }) => type === 'BoundProperty');
}

/** Rewrites an expression for renamed columns. The text stays as it is if it names none of them. */
export function renameAttributes(text: string, rename: (name: string) => string): string {
  let isChanged = false;
  const renamed = transform(text, (node) => {
    isChanged ||= rename(node.name) !== node.name;
    return { ...node, name: rename(node.name) };
  });
  if (!isChanged) return text;
  return isCompiled(text) ? encodeRowExpression(renamed) : aqlText(renamed);
}

/**
 * Binds a validated row expression as if it occurred in a query in which `variable` holds the row.
 * Returns the expression for the value, that for the sort key that an index stores, and the attributes that they read.
 */
export function bindRowExpression(
  text: string,
  variable: string,
  columns: readonly ColumnSpec[] | undefined,
): Record<'value' | 'key', Expression> & { readonly attributes: readonly string[] } {
  const attributes: string[] = [];
  const types = new StaticTypes();
  types.declare(variable, rowType(columns));
  const value = transform(
    text,
    ({ name, span }) => {
      attributes.push(name);
      return name === wholeDocument
        ? form('document', [reference(variable, span)])
        : { type: 'Member', span, object: reference(variable, span), name };
    },
    (node) => types.apply(node),
  );
  return { value, attributes, key: foldConstants(types.sortKey(value), { bind: () => undefined }) };
}

/** Splits the key of a partial index into its predicate and the indexed value. Other keys have no predicate. */
export function splitIndexKey(key: Expression): {
  readonly predicate: Expression | undefined;
  readonly value: Expression;
} {
  const [predicate, value] = operandsOf(key, 'where');
  return value === undefined ? { predicate: undefined, value: key } : { predicate, value };
}

/** The reverse of `bindRowExpression`. Returns undefined if the expression uses more than attributes of `variable`. */
export function unbindRowExpression(
  expression: Expression,
  variable: string,
): Expression | undefined {
  let isValid = true;
  const unbound = (node: Expression): Expression => {
    if (node.type === 'Member' && node.object.type === 'Reference' && node.object.name === variable)
      return reference(node.name, node.span);
    if (isCallOf(node, 'document')) return reference(wholeDocument, node.span);
    isValid &&= node.type !== 'Reference';
    return mapOperands(node, unbound);
  };
  const result = unbound(expression);
  return isValid ? result : undefined;
}
