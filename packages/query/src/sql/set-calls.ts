import type { Expression } from '../plan/expression.ts';
import type { FunctionScanNode } from '../plan/relational.ts';
import { variablesOf } from '../plan/variables.ts';
import type { BindContext } from './context.ts';
import { element, typed, variable, type Typed } from './typed.ts';

/** The set-returning calls of a select list. Those of one level of nesting produce their rows in step. */
export class SetCalls {
  readonly nodes: (FunctionScanNode & { readonly calls: Expression[] })[] = [];
  readonly #context: BindContext;

  constructor(context: BindContext) {
    this.#context = context;
  }

  add({ expression, type, collation }: Typed): Typed {
    const context = this.#context;
    const level =
      this.nodes.findLastIndex((node) => variablesOf(expression).has(node.variable)) + 1;
    const node = (this.nodes[level] ??= {
      type: 'function-scan',
      id: context.id(),
      variable: context.variable(),
      calls: [],
    });
    return typed(element(variable(node.variable), node.calls.push(expression) - 1), type, [], {
      collation,
    });
  }
}
