import {
  children,
  positionAt,
  type Clause,
  type Expression,
  type Node,
  type Query,
  type Target,
} from '@themisdb/aql';
import { themisError } from '@themisdb/protocol';

/**
 * The maximum number of other values that one value may contain by reference. Indirect references count
 * too: after `LET b = [a, a]`, the value `[b, b]` contains four.
 */
const copiesMax = 100_000;

/**
 * Rejects queries that build exponentially large values, such as `LET b = [a, a] LET c = [b, b] …` (the "billion
 * laughs" attack). Each step costs two pointers, but serializing or comparing thirty steps visits a billion values.
 * Functions and subqueries are metered at run time, so only literals that reference variables are counted.
 *
 * @throws AQL_TOO_DEEP
 */
export function checkCopies(ast: Query, text: string): void {
  copiesOfClauses(ast.clauses, { text, known: new Map() });
}

interface Scope {
  readonly text: string;
  /** Copy counts by variable name. A name cannot be redeclared while it is in scope. */
  readonly known: Map<string, number>;
}

/** Counts the references to existing values in the value that the clauses return. */
function copiesOfClauses(clauses: readonly Clause[], scope: Scope): number {
  let returned = 1;
  for (const clause of clauses) {
    if (clause.type === 'Let') declare(clause.target, copiesOf(clause.value, scope), scope);
    else if (clause.type === 'For') declare(clause.target, copiesOf(clause.source, scope), scope);
    else if (clause.type === 'Return') returned = copiesOf(clause.value, scope);
    else for (const part of children(clause)) copiesOfNode(part, scope);
  }
  return returned;
}

/**
 * Records the count for each variable of a target. A destructured part is assumed to have the count of
 * the whole value.
 */
function declare(target: Target, copies: number, scope: Scope): void {
  if (target.type === 'Variable') scope.known.set(target.name, copies);
  else for (const part of target.parts) declare(part.target, copies, scope);
}

/** Counts the references to existing values in an expression. The result is at least 1. */
function copiesOf(expression: Expression, scope: Scope): number {
  const copies = copiesOfNode(expression, scope);
  if (copies <= copiesMax) return Math.max(1, copies);
  throw themisError('AQL_TOO_DEEP', {
    message: `the value contains more than the ${copiesMax} allowed references to other values, including indirect references through variables`,
    position: positionAt(scope.text, expression.span.start),
  });
}

function copiesOfNode(node: Node, scope: Scope): number {
  switch (node.type) {
    case 'Reference':
      return scope.known.get(node.name) ?? 1;
    case 'ExpansionItem':
      return 1;
    case 'Subquery':
      return copiesOfClauses(node.clauses, scope);
    case 'Array':
    case 'Object':
    case 'FunctionCall':
      return partsOf(node, scope).reduce((sum, copies) => sum + copies, 0);
    case 'Expansion':
      return partsOf(node, scope).reduce((product, copies) => product * Math.max(1, copies), 1);
    default:
      return partsOf(node, scope).reduce((most, copies) => Math.max(most, copies), 0);
  }
}

function partsOf(node: Node, scope: Scope): number[] {
  return children(node).map((part) => copiesOfNode(part, scope));
}
