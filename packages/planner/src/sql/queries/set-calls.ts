import type { Expression } from '../../plan/expression.ts';
import type { PlanNode } from '../../plan/node.ts';
import type { FunctionScanNode } from '../../plan/relational.ts';
import { definitionsOf, variablesOf } from '../../plan/variables.ts';
import type { BindContext } from '../context.ts';
import { element, typed, variable, type Typed } from '../expressions/typed.ts';

/** The set-returning calls of a select list. Those of one level of nesting produce their rows in step. */
export class SetCalls {
  /** The scan of each level, and the calls of stored code that use its rows. */
  readonly #levels: [FunctionScanNode & { readonly calls: Expression[] }, ...PlanNode[]][] = [];
  readonly #context: BindContext;

  constructor(context: BindContext) {
    this.#context = context;
  }

  /** Returns the nodes. A call in an outer query that uses their rows stays in that query. */
  finish(): readonly PlanNode[] {
    const { afterSets } = this.#context;
    for (const name of this.#levels.flat().flatMap(definitionsOf)) afterSets.delete(name);
    return this.#levels.flat();
  }

  add({ expression, type, collation, declared }: Typed): Typed {
    const context = this.#context;
    const used = variablesOf(expression);
    const level =
      this.#levels.findLastIndex((nodes) =>
        nodes.flatMap(definitionsOf).some((name) => used.has(name)),
      ) + 1;
    const [node] = (this.#levels[level] ??= [
      { type: 'function-scan', id: context.id(), variable: context.variable(), calls: [] },
    ]);
    context.afterSets.set(node.variable, this.#levels[level]);
    return typed(element(variable(node.variable), node.calls.push(expression) - 1), type, [], {
      collation,
      declared,
    });
  }
}
