import { mapOperands } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import type { Pipeline } from '../../plan/node.ts';
import { reference } from '../../plan/build.ts';
import { mapPipeline } from '../../plan/rewrite.ts';
import { Usage } from '../../plan/usage.ts';
import { depthPart, type TraversalNode } from '../../plan/graph/graph-node.ts';

/**
 * Replaces `LENGTH(p.edges)` with an internal attribute of the path that holds its depth, so that the
 * edges need not be read. The rewrite is skipped if a later node uses the whole path, as in `RETURN p`,
 * because the internal attribute would appear in the result.
 */
export function countByDepth(node: TraversalNode, rest: Pipeline): Pipeline {
  const { path } = node;
  if (path === undefined || Usage.of(path, rest).whole) return rest;
  return mapPipeline(rest, (expression) => withDepth(expression, path));
}

/** Applies the same rewrite to the PRUNE condition. */
export function pruneByDepth({ path, prune }: TraversalNode): TraversalNode['prune'] {
  if (path === undefined || prune === undefined) return prune;
  const usage = new Usage(path);
  usage.add(prune.condition);
  return usage.whole ? prune : { ...prune, condition: withDepth(prune.condition, path) };
}

function withDepth(node: Expression, path: string): Expression {
  const [list, ...others] = node.type === 'FunctionCall' ? node.arguments : [];
  const counts = node.type === 'FunctionCall' && ['LENGTH', 'COUNT'].includes(node.name);
  if (!counts || list?.type !== 'Member' || others.length > 0 || !isPath(list.object, path)) {
    return mapOperands(node, (part) => withDepth(part, path));
  }
  const { span } = node;
  const depth: Expression = {
    type: 'Member',
    span,
    object: reference(path, span),
    name: depthPart,
  };
  if (list.name === 'edges') return depth;
  const one: Expression = { type: 'Number', span, value: 1 };
  return list.name === 'vertices'
    ? { type: 'Binary', span, operator: '+', left: depth, right: one }
    : node;
}

function isPath(node: Expression, path: string): boolean {
  return node.type === 'Reference' && node.name === path;
}
