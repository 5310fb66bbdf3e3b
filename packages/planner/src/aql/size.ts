import { children, positionAt, type Node, type Query } from '@themisdb/aql';
import { themisError } from '@themisdb/protocol';
import { foldedLengthMax } from './bind-expression.ts';

/** Each phase of the planner passes over all terms without yielding, at a few microseconds for each. */
const termsMax = 40_000;
/** Some rules pass over the rest of a query once for each of its loops. */
const loopTermsMax = 1_000_000;
/** A shorter text cannot reach either limit. */
const checkedLengthMin = 2000;

/**
 * Limits the work of planning a query. A term is a node of the syntax tree. A scalar literal is cheap and counts as a
 * quarter. A long literal counts as one, because the binder turns it into a parameter.
 *
 * @throws AQL_TOO_DEEP
 */
export function checkSize(ast: Query, text: string): void {
  if (text.length < checkedLengthMin) return;
  let terms = 0;
  const refuse = (node: Node, message: string): never => {
    throw themisError('AQL_TOO_DEEP', { message, position: positionAt(text, node.span.start) });
  };
  /** Counts the terms of a node, and returns whether it is a literal. */
  const count = (node: Node): boolean => {
    const before = terms;
    const parts = children(node);
    let isLiteral = literalTypes.has(node.type) || isNegativeNumber(node);
    terms += isLiteral && parts.length === 0 ? 0.25 : 1;
    let loops = 0;
    for (const part of parts) {
      if (!count(part)) isLiteral = false;
      if (loopTypes.has(part.type)) loops++;
    }
    if (isLiteral && parts.length > foldedLengthMax) terms = before + 1;
    if (!isLiteral && terms > termsMax)
      refuse(
        node,
        `the query has more than the ${termsMax} terms (operators, names and literals) allowed; pass the values as one array parameter, and use IN or FOR`,
      );
    if (loops * (terms - before) > loopTermsMax)
      refuse(
        node,
        `the query is too long for its ${loops} FOR loops; move some of them into subqueries, or split the query`,
      );
    return isLiteral;
  };
  count(ast);
}

const loopTypes = new Set<Node['type']>(['For', 'Traversal', 'PathSearch']);
const literalTypes = new Set<Node['type']>([
  'Null',
  'Boolean',
  'Number',
  'String',
  'Array',
  'Object',
  'NamedProperty',
]);

function isNegativeNumber(node: Node): boolean {
  return node.type === 'Unary' && node.operator === '-' && node.operand.type === 'Number';
}
