import { mapOperands } from '@themisdb/expression';
import type { Expression } from './expression.ts';

/**
 * An attribute access such as `variable.a.b`, split into the variable and the attribute names (`steps`).
 */
export interface AttributeAccess {
  readonly variable: string;
  readonly steps: readonly string[];
}

/** Matches an expression that is a plain attribute access. A bare variable has no steps. */
export function asAccess(node: Expression): AttributeAccess | undefined {
  const steps: string[] = [];
  let current = node;
  while (current.type === 'Member') {
    steps.unshift(current.name);
    current = current.object;
  }
  return current.type === 'Reference' ? { variable: current.name, steps } : undefined;
}

/** Calls `visit` for every maximal attribute access in an expression. */
export function eachAccess(node: Expression, visit: (access: AttributeAccess) => void): void {
  const step = (part: Expression): Expression => {
    const access = asAccess(part);
    if (access === undefined) return mapOperands(part, step);
    visit(access);
    return part;
  };
  step(node);
}

export function sameSteps(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((step, i) => step === b[i]);
}
