import type { Expression } from './expression.ts';
import { eachAccess } from './attribute-access.ts';
import type { PlanNode, UnionAccess } from './node.ts';
import { expressionsOf, nestedOf } from './variables.ts';

/** Collects the attributes of one variable that a set of nodes uses. */
export class Usage {
  readonly #variable: string;
  /** Whether the whole variable is used, not only its attributes. */
  whole = false;
  readonly paths: (readonly string[])[] = [];

  constructor(variable: string) {
    this.#variable = variable;
  }

  static of(variable: string, nodes: readonly PlanNode[]): Usage {
    const usage = new Usage(variable);
    for (const node of nodes) usage.addNode(node);
    return usage;
  }

  addNode(node: PlanNode): void {
    for (const expression of expressionsOf(node)) this.add(expression);
    for (const pipeline of nestedOf(node)) pipeline.forEach((inner) => this.addNode(inner));
  }

  add(expression: Expression): void {
    eachAccess(expression, ({ variable, steps }) => {
      if (variable !== this.#variable) return;
      if (steps.length === 0) this.whole = true;
      else this.paths.push(steps);
    });
  }
}

/** The attributes that a union reads of the rows of one part, to recheck them and to compute a score that the part lacks. */
export function partUsage(
  { parts, rechecks, scoreCall }: UnionAccess,
  at: number,
  variable: string,
): Usage {
  const usage = new Usage(variable);
  for (const recheck of rechecks[at]!) usage.add(recheck);
  if (scoreCall !== undefined && !('scoreCall' in parts[at]!)) usage.add(scoreCall);
  return usage;
}

/** Removes duplicate paths, and paths that extend another path. */
export function shortestPaths(paths: readonly (readonly string[])[]): (readonly string[])[] {
  const sorted = [...paths].sort((a, b) => a.length - b.length);
  const kept = new PathSet([]);
  return sorted.filter((path) => {
    if (kept.hasPrefixOf(path)) return false;
    kept.add(path);
    return true;
  });
}

/** A set of attribute paths, stored as a trie. */
export class PathSet {
  #isMember = false;
  readonly #below = new Map<string, PathSet>();

  constructor(paths: readonly (readonly string[])[]) {
    for (const path of paths) this.add(path);
  }

  add(path: readonly string[], depth = 0): void {
    const step = path[depth];
    if (step === undefined) this.#isMember = true;
    else {
      if (!this.#below.has(step)) this.#below.set(step, new PathSet([]));
      this.#below.get(step)!.add(path, depth + 1);
    }
  }

  /** Whether the set contains `path` or a prefix of it. */
  hasPrefixOf(path: readonly string[], depth = 0): boolean {
    if (this.#isMember || depth === path.length) return this.#isMember;
    return this.#below.get(path[depth]!)?.hasPrefixOf(path, depth + 1) ?? false;
  }
}
