import { mapOperands, isMovable } from '@themisdb/expression';
import type { ArrayComparison, Expression, Satisfies } from '../../plan/expression.ts';
import { conditionsOf } from '../condition.ts';
import { reference } from '../../plan/build.ts';
import { substitute } from '../../plan/rewrite.ts';
import { variablesOf } from '../../plan/variables.ts';
import type { KnownAttribute, StepTest, TraversalNode } from '../../plan/graph/graph-node.ts';

/**
 * Converts a filter after a traversal to an equivalent test on one part of each path, which can be evaluated during the
 * traversal. Returns undefined if the filter has no such form.
 */
export function stepTestOf(
  filter: Expression,
  node: TraversalNode,
  element: string,
): StepTest | undefined {
  if (!isMovable(filter)) return undefined;
  const own = [node.vertex, node.edge, node.path, node.prune?.variable];
  const used = [...variablesOf(filter)].filter((name) => own.includes(name));
  if (used.length !== 1) return undefined;
  const item = reference(element, filter.span);
  const [variable] = used as [string];
  if (variable === node.vertex || variable === node.edge) {
    const part = variable === node.vertex ? 'vertex' : 'edge';
    return { part, at: 'last', element, condition: substitute(filter, variable, item) };
  }
  if (variable !== node.path) return undefined;
  return onEvery(filter, variable, item) ?? onPosition(filter, variable, item);
}

/**
 * Extracts the conditions that apply to every edge and do not depend on the outer row. A vertex-centric
 * index can evaluate these.
 */
export function knownOf(tests: readonly StepTest[]): KnownAttribute[] {
  return tests
    .filter(({ part, at }) => part === 'edge' && at === 'every')
    .flatMap(({ condition, element }) => conditionsOf(condition, element))
    .filter(({ kind }) => kind === 'equal' || kind === 'in')
    .filter(({ value }) => [...variablesOf(value)].every((name) => name.startsWith('@')))
    .map(({ steps, value, kind }) => ({ steps, value, many: kind === 'in' }));
}

type Item = ReturnType<typeof reference>;

/**
 * Matches a filter on every edge or vertex of a path, such as `p.edges[*].a ALL == b`, `p.vertices[*].a
 * NONE IN b` or `ALL x IN p.edges SATISFIES …`.
 */
function onEvery(filter: Expression, path: string, item: Item): StepTest | undefined {
  const found =
    filter.type === 'ArrayComparison'
      ? ofComparison(filter, path, item)
      : filter.type === 'Satisfies'
        ? ofSatisfies(filter, path, item)
        : undefined;
  if (found === undefined) return undefined;
  const { part, holds, isNone } = found;
  const condition: Expression = isNone
    ? { type: 'Unary', span: filter.span, operator: '!', operand: holds }
    : holds;
  return { part, at: 'every', element: item.name, condition };
}

interface Every {
  readonly part: StepTest['part'];
  readonly holds: Expression;
  readonly isNone: boolean;
}

function ofComparison(node: ArrayComparison, path: string, item: Item): Every | undefined {
  const { left, right, operator, quantifier, span } = node;
  if (quantifier.kind !== 'ALL' && quantifier.kind !== 'NONE') return undefined;
  if (left.type !== 'Expansion' || left.levels !== 1 || variablesOf(right).has(path)) {
    return undefined;
  }
  if (left.filter !== undefined || left.limit !== undefined || left.projection !== undefined) {
    return undefined;
  }
  const part = partOf(left.source, path);
  const value = withItem(left.body, item);
  if (part === undefined || value === undefined) return undefined;
  const holds: Expression = { type: 'Binary', span, operator, left: value, right };
  const isNone = quantifier.kind === 'NONE';
  return { part, holds, isNone };
}

function ofSatisfies(node: Satisfies, path: string, item: Item): Every | undefined {
  const { quantifier, variable, source, condition } = node;
  const part = partOf(source, path);
  if (quantifier === 'ANY' || part === undefined || variablesOf(condition).has(path)) {
    return undefined;
  }
  const holds = substitute(condition, variable.name, item);
  return { part, holds, isNone: quantifier === 'NONE' };
}

/**
 * Rewrites the body of an expansion, such as `.a.b`, to read from `item`. Returns undefined unless the
 * body is a plain attribute path.
 */
function withItem(body: Expression, item: Item): Expression | undefined {
  if (body.type === 'ExpansionItem') return item;
  if (body.type !== 'Member') return undefined;
  const object = withItem(body.object, item);
  return object && { ...body, object };
}

/** Matches `p.edges` or `p.vertices`, and returns which of the two it is. */
function partOf(node: Expression, path: string): StepTest['part'] | undefined {
  if (node.type !== 'Member' || node.object.type !== 'Reference') return undefined;
  if (node.object.name !== path) return undefined;
  return node.name === 'edges' ? 'edge' : node.name === 'vertices' ? 'vertex' : undefined;
}

/** Matches filters whose only use of the path is one fixed position, such as `p.edges[2]` or `p.vertices[2]`. */
function onPosition(filter: Expression, path: string, item: Item): StepTest | undefined {
  const places = new Map<string, Pick<StepTest, 'part' | 'at'>>();
  const visit = (node: Expression): Expression => {
    if (node.type === 'Index' && node.index.type === 'Number') {
      const part = partOf(node.object, path);
      const at = node.index.value;
      if (part !== undefined && typeof at === 'number' && Number.isInteger(at)) {
        places.set(`${part}${at}`, { part, at });
        return item;
      }
    }
    return mapOperands(node, visit);
  };
  const condition = visit(filter);
  const [place, ...others] = places.values();
  if (place === undefined || others.length > 0 || variablesOf(condition).has(path)) {
    return undefined;
  }
  return { ...place, element: item.name, condition };
}
