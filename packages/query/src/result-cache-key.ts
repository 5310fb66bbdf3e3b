import { visit, type Query } from '@themisdb/aql';
import { stringifyJson } from '@themisdb/protocol';
import { isReadByQuery } from '@themisdb/catalog';
import { findFunction } from '@themisdb/expression';
import { planKey, type Prepared } from './plan-cache.ts';
import type { QueryRequest } from './contract/query-engine.ts';

/** Builds the result cache key from everything in the request that affects the result. Undefined if not cacheable. */
export function requestKey(request: QueryRequest, { ast, plan }: Prepared): string | undefined {
  const { transaction, params = {}, options = {} } = request;
  if (plan.modifies || transaction !== undefined || options.asOf !== undefined) return undefined;
  if (ast.mode === 'profile' || options.profile === true || !isDeterministic(ast)) return undefined;
  // The syntax tree does not show the functions that a view calls, nor the tables that a function reads.
  if (plan.reads.some((each) => isReadByQuery(each) || each.sql?.kind === 'function'))
    return undefined;
  const { failOnWarning = false, maxWarningCount = null } = options;
  return stringifyJson([planKey(request), params, failOnWarning, maxWarningCount]);
}

const deterministic = new WeakMap<Query, boolean>();

function isDeterministic(ast: Query): boolean {
  if (!deterministic.has(ast)) {
    deterministic.set(ast, true);
    visit(ast, {
      enter(node) {
        if (node.type === 'FunctionCall' && findFunction(node.name)?.deterministic === false)
          deterministic.set(ast, false);
      },
    });
  }
  return deterministic.get(ast)!;
}
