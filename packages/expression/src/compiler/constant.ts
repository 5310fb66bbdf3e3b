import { isArray, type Value } from '@themisdb/base';
import type { Expression as Syntax, Span } from '@themisdb/aql';
import { type Expression, isPure } from '../tree/expression.ts';
import { findFunction } from '../functions/table.ts';
import { tryEvaluateConstant } from './code.ts';
import { compileCode } from './compile.ts';
import { subtract } from '../runtime/exact.ts';
import type { CompileScope } from '../runtime/contract.ts';
import { mapOperands } from '../tree/map-node.ts';
import { roomLeft } from '../runtime/large-value.ts';

/** The part of the scope that constant expressions can use, which is only the bind parameters. */
export type BindScope = Pick<CompileScope, 'bind'>;

/**
 * Whether the value is the same for every row and run: no variables of the query, no subqueries,
 * no collections, only deterministic functions. Bind parameters count as constant.
 */
export function isConstant(node: Expression): boolean {
  return freeNames(node)?.size === 0;
}

// Nodes are immutable, so the result is cached per node.
const knownFreeNames = new WeakMap<Expression, ReadonlySet<string> | undefined>();
const none: ReadonlySet<string> = new Set();
const item = '[*]';

/** The free variables of an expression. Undefined if it also depends on data or is nondeterministic. */
function freeNames(node: Expression): ReadonlySet<string> | undefined {
  if (knownFreeNames.has(node)) return knownFreeNames.get(node);
  const names = findFreeNames(node);
  knownFreeNames.set(node, names);
  return names;
}

function findFreeNames(node: Expression): ReadonlySet<string> | undefined {
  switch (node.type) {
    case 'Reference':
      return new Set([node.name]);
    case 'ExpansionItem':
      return new Set([item]);
    case 'Subquery':
    case 'CollectionParameter':
      return undefined;
    case 'Call':
      return isPure(node) ? namesOfOperands(node, none) : undefined;
    case 'FunctionCall':
      return findFunction(node.name)?.deterministic === true
        ? namesOfOperands(node, none)
        : undefined;
    case 'Expansion':
      return namesOfOperands(node, new Set(['CURRENT', item]));
    case 'ArrayTest':
      return namesOfOperands(node, new Set(['CURRENT']));
    case 'Satisfies':
      return namesOfOperands(node, new Set([node.variable.name]));
    default:
      return namesOfOperands(node, none);
  }
}

/**
 * Collects the free variables of a node's operands. `bound` lists the variables that the node itself
 * declares, which are in scope in every operand except its source.
 */
function namesOfOperands(
  node: Expression,
  bound: ReadonlySet<string>,
): ReadonlySet<string> | undefined {
  const names = new Set<string>();
  let pure = true;
  mapOperands(node, (operand) => {
    const found = freeNames(operand);
    const isSource = 'source' in node && operand === node.source;
    if (found === undefined) pure = false;
    else for (const name of found) if (isSource || !bound.has(name)) names.add(name);
    return operand;
  });
  if (!pure) return undefined;
  return names.size === 0 ? none : names;
}

/**
 * Evaluates a constant expression. Returns undefined if it is not constant, or if evaluating it would warn, fail or be
 * expensive, in which case evaluation is deferred to run time.
 *
 * @throws The errors of `compileExpression`.
 */
export function constantValue(node: Expression, scope: BindScope): Value | undefined {
  if (!isConstant(node)) return undefined;
  const code = compileCode(node, constantScope(scope));
  return code.constant ?? tryEvaluateConstant(code.run);
}

const foldedGrowthMax = 500;

/** Replaces constant subexpressions with literals. Plain bind parameters and literals are left unchanged. */
export function foldConstants(node: Expression, scope: BindScope): Expression {
  if (isPlain(node)) return node;
  const value = constantValue(node, scope);
  // A short text can stand for millions of elements, and every later rule would walk their literals.
  const sizeMax = foldedGrowthMax + node.span.end - node.span.start;
  if (value !== undefined && roomLeft(value, sizeMax) >= 0)
    return valueToExpression(value, node.span);
  return asMember(mapOperands(node, (operand) => foldConstants(operand, scope)));
}

/** Rewrites `object["name"]` to `object.name`, unless the name could be an array position. */
function asMember(node: Expression): Expression {
  if (node.type !== 'Index' || node.index.type !== 'String') return node;
  const name = node.index.value;
  if (!/^[^\d\s+-]/.test(name)) return node;
  return { type: 'Member', span: node.span, object: node.object, name };
}

function isPlain(node: Expression): boolean {
  switch (node.type) {
    case 'Null':
    case 'Boolean':
    case 'Number':
    case 'String':
    case 'BindParameter':
    case 'CollectionParameter':
    case 'Reference':
    case 'ExpansionItem':
    case 'Subquery':
      return true;
    case 'Array':
      return node.elements.every(isPlain) && isConstant(node);
    default:
      return false;
  }
}

/** The literal that evaluates to `value`. */
export function valueToExpression(value: Value, span: Span): Syntax {
  switch (typeof value) {
    case 'boolean':
      return { type: 'Boolean', span, value };
    case 'string':
      return { type: 'String', span, value };
    case 'number':
    case 'bigint':
      if (value >= 0) return { type: 'Number', span, value };
      return {
        type: 'Unary',
        span,
        operator: '-',
        operand: { type: 'Number', span, value: subtract(0, value) },
      };
    default:
      if (value === null) return { type: 'Null', span };
      if (isArray(value)) {
        return {
          type: 'Array',
          span,
          elements: value.map((item) => valueToExpression(item, span)),
        };
      }
      return {
        type: 'Object',
        span,
        properties: Object.entries(value).map(([name, item]) => ({
          type: 'NamedProperty',
          span,
          name,
          value: valueToExpression(item, span),
          shorthand: false,
        })),
      };
  }
}

function constantScope(scope: BindScope): CompileScope {
  let registers = 0;
  return {
    register: () => undefined,
    projection: () => undefined,
    hoisted: () => undefined,
    allocate: () => registers++,
    bind: (name) => scope.bind(name),
  };
}
