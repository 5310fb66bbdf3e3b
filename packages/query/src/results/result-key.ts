import { visit, type Query } from '@themisdb/aql';
import { stringifyJson } from '@themisdb/protocol';
import type { Catalog } from '@themisdb/storage';
import { findFunction } from '../functions/index.ts';
import { planKey, type Prepared } from '../planner.ts';
import type { QueryRequest } from '../query-engine.ts';

/** All of a request that its result depends on; undefined where the same data need not give the same result. */
export function requestKey(request: QueryRequest, { ast, plan }: Prepared): string | undefined {
  const { transaction, params = {}, options = {} } = request;
  if (plan.modifies || transaction !== undefined || options.asOf !== undefined) return undefined;
  if (ast.mode === 'profile' || options.profile === true || !isDeterministic(ast)) return undefined;
  const { failOnWarning = false, maxWarningCount = null } = options;
  return stringifyJson([planKey(request), params, failOnWarning, maxWarningCount]);
}

/** Callers share results only where they see the same collections: a hidden one is as if it did not exist. */
export function catalogKey(catalog: Catalog): string {
  if (catalog.isPartial !== true) return String(catalog.version);
  const visible = catalog.namespaces().flatMap((namespace) => catalog.collections(namespace));
  return `${catalog.version}:${visible.map(({ id }) => id).join()}`;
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
