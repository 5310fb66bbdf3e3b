import { mapOperands, isMovable } from '@themisdb/expression';
import type { Expression } from '../../plan/expression.ts';
import { reference } from '../../plan/build.ts';
import type { Pipeline, PlanNode, ReturnNode, SubqueryNode } from '../../plan/node.ts';
import type { Rule } from '../rule.ts';
import { expressionsOf, nestedOf } from '../../plan/variables.ts';

/**
 * Skips computing the values of a subquery that is only counted, and stops a subquery after its first result if only
 * that result is used.
 */
export const optimizeSubqueries: Rule = {
  name: 'optimize-subqueries',
  apply(pipeline, context) {
    let changed = false;
    let uses: Uses | undefined;
    const out = pipeline.map((node): PlanNode => {
      if (node.type !== 'subquery' || node.modifies) return node;
      const last = node.body.at(-1);
      if (last?.type !== 'return' || last.distinct) return node;
      uses ??= new Uses(pipeline);
      const extreme = ['MIN', 'MAX'].find((name) => uses!.isOnlyIn([name], node.variable));
      const rewritten = uses.isOnlyIn(['LENGTH', 'COUNT'], node.variable)
        ? counted(node, last)
        : uses.isOnlyIn(['FIRST'], node.variable)
          ? withLimit(node, last, context.id())
          : extreme !== undefined && node.body[0]!.type === 'scan'
            ? aggregated(node, last, extreme, context.id())
            : node;
      changed ||= rewritten !== node;
      return rewritten;
    });
    return changed ? out : pipeline;
  },
};

function counted(node: SubqueryNode, last: ReturnNode): SubqueryNode {
  if (last.value.type === 'Boolean' || !isMovable(last.value)) return node;
  const value = { type: 'Boolean', span: last.value.span, value: true } as const;
  return { ...node, body: [...node.body.slice(0, -1), { ...last, value }] };
}

function withLimit(node: SubqueryNode, last: ReturnNode, id: number): SubqueryNode {
  const before = node.body.slice(0, -1);
  if (before.at(-1)?.type === 'limit' || !before.some(isLoop)) return node;
  const count = { type: 'Number', span: last.value.span, value: 1 } as const;
  const limit: PlanNode = { type: 'limit', id, offset: undefined, count, fullCount: false };
  return { ...node, body: [...before, limit, last] };
}

/** Reduces the results to their minimum or maximum, which an index may then serve. */
function aggregated(node: SubqueryNode, last: ReturnNode, name: string, id: number): SubqueryNode {
  const variable = `#extreme${id}`;
  const aggregates = [{ variable, function: name, argument: last.value }];
  const collect: PlanNode = {
    type: 'collect',
    id,
    groups: [],
    aggregates,
    into: undefined,
    count: undefined,
    method: 'hash',
    ordered: false,
  };
  return {
    ...node,
    body: [
      ...node.body.slice(0, -1),
      collect,
      { ...last, value: reference(variable, last.value.span) },
    ],
  };
}

function isLoop(node: PlanNode): boolean {
  return ['scan', 'enumerate', 'analysis', 'traversal', 'path-search'].includes(node.type);
}

/** Counts the uses of each variable, in total and as the sole argument of a function. */
class Uses {
  readonly #all = new Map<string, number>();
  readonly #calls = new Map<string, number>();

  constructor(pipeline: Pipeline) {
    this.#addAll(pipeline);
  }

  /** Whether a variable is used, and only as the sole argument of these functions. */
  isOnlyIn(names: readonly string[], variable: string): boolean {
    const calls = names.reduce(
      (sum, name) => sum + (this.#calls.get(callKey(name, variable)) ?? 0),
      0,
    );
    return calls > 0 && calls === this.#all.get(variable);
  }

  #addAll(pipeline: Pipeline): void {
    for (const node of pipeline) {
      expressionsOf(node).forEach(this.#visit);
      for (const inner of nestedOf(node)) this.#addAll(inner);
    }
  }

  readonly #visit = (part: Expression): Expression => {
    if (part.type === 'Reference') countUp(this.#all, part.name);
    if (part.type === 'FunctionCall' && part.arguments.length === 1) {
      const [argument] = part.arguments;
      if (argument!.type === 'Reference') countUp(this.#calls, callKey(part.name, argument!.name));
    }
    return mapOperands(part, this.#visit);
  };
}

function callKey(name: string, variable: string): string {
  return `${name}(${variable}`;
}

function countUp(counts: Map<string, number>, key: string): void {
  counts.set(key, (counts.get(key) ?? 0) + 1);
}
