// Row expressions are the expressions in a schema: indexed expressions, column defaults and generated
// columns. They are written in AQL, but a bare name refers to an attribute of the row, as in
// `LOWER(email)`.

import {
  parseExpression,
  printExpression,
  type Expression,
  type FunctionCall,
} from '@themisdb/aql';
import { isThemisError } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { ColumnSpec } from '@themisdb/catalog';
import {
  mustFindFunction,
  foldConstants,
  mapOperands,
  isPureTypedCall,
  isTypedCall,
  mustHaveRoutine,
  routineOf,
} from '@themisdb/expression';
import { form, reference } from './build.ts';
import { rowType, StaticTypes } from './static-types.ts';

const textLengthMax = 1_000;
/** The typed calls to which SQL is compiled are much longer than their source. */
const compiledLengthMax = 50_000;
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
    return operation(
      mapOperands(node, (each) => visit(each, each === node.source ? inline : inner)),
    );
  };
  return visit(
    parseExpression(text, {
      textLengthMax: /\bPG\w*\(/.test(text) ? compiledLengthMax : textLengthMax,
    }),
    [],
  );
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
      message: `${JSON.stringify(text.slice(0, 200))} cannot be the expression of ${use === 'index' ? 'an' : 'a'} ${use}: ${why}`,
    });
  const attributes = new Set<string>();
  const check = (node: Expression): Expression => {
    if (/^(Subquery|BoundMember|.*Parameter)$/.test(node.type) || hasBoundProperty(node))
      throw new Refusal('it must not contain subqueries or bind parameters');
    if (isTypedCall(node) && (use === 'default' || isPureTypedCall(node as FunctionCall))) {
      mustHaveRoutine(node);
      return node;
    }
    if (node.type !== 'FunctionCall' || mustFindFunction(node).deterministic) return node;
    if (use === 'default' && functionsAllowedInDefaults.has(node.name)) return node;
    throw new Refusal(`the result of ${node.name}() does not depend on its arguments alone`);
  };
  try {
    transform(text, (node) => (attributes.add(node.name), node), check);
  } catch (error) {
    throw error instanceof Refusal || isThemisError(error) ? refuse(error.message) : error;
  }
  return [...attributes];
}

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
  return isChanged ? printExpression(renamed) : text;
}

/**
 * Binds a validated row expression as if it occurred in a query in which `variable` holds the row.
 * Returns the expression for the value, and the expression for the sort key that an index stores.
 */
export function bindRowExpression(
  text: string,
  variable: string,
  columns: readonly ColumnSpec[] | undefined,
): Record<'value' | 'key', Expression> {
  const types = new StaticTypes();
  types.declare(variable, rowType(columns));
  const value = transform(
    text,
    ({ name, span }) =>
      name === wholeDocument
        ? form('document', [reference(variable, span)])
        : { type: 'Member', span, object: reference(variable, span), name },
    (node) => types.apply(node),
  );
  return { value, key: foldConstants(types.sortKey(value), { bind: () => undefined }) };
}

/** Splits the key of a partial index into its predicate and the indexed value. Other keys have no predicate. */
export function splitIndexKey(key: Expression): {
  readonly predicate: Expression | undefined;
  readonly value: Expression;
} {
  const [, predicate, value] = routineOf(key) === 'where' ? (key as FunctionCall).arguments : [];
  return value === undefined ? { predicate: undefined, value: key } : { predicate, value };
}

/** The reverse of `bindRowExpression`. Returns undefined if the expression uses more than attributes of `variable`. */
export function rowExpressionText(expression: Expression, variable: string): string | undefined {
  let isValid = true;
  const unbound = (node: Expression): Expression => {
    if (node.type === 'Member' && node.object.type === 'Reference' && node.object.name === variable)
      return reference(node.name, node.span);
    if (routineOf(node) === 'document') return reference(wholeDocument, node.span);
    isValid &&= node.type !== 'Reference';
    return mapOperands(node, unbound);
  };
  const text = printExpression(unbound(expression));
  return isValid ? text : undefined;
}
