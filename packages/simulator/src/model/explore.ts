/** A transition: its description and the resulting state. */
export type Step<State> = readonly [what: string, next: State];

export interface System<State> {
  readonly initial: State;
  steps(state: State): readonly Step<State>[];
  /** Describes the invariant that a state violates, if any. */
  check(state: State): string | undefined;
  /** Returns the immutable JSON objects that make up a state. Most are shared with the preceding state. */
  partsOf(state: State): readonly object[];
}

export interface Exploration {
  readonly states: number;
  /** The first violation found, with the shortest trace that leads to it. */
  readonly violation?: { readonly what: string; readonly steps: readonly string[] };
}

interface Trail {
  readonly what: string;
  readonly before: Trail | undefined;
}

/** Explores all reachable states breadth-first, and stops at the first violation. */
export function explore<State>(system: System<State>): Exploration {
  const numberOf = makeNumbering();
  const known = new Set<string>();
  let level: (readonly [State, Trail | undefined])[] = [[system.initial, undefined]];
  while (level.length > 0) {
    const following: typeof level = [];
    for (const [state, before] of level) {
      const wrong = system.check(state);
      if (wrong !== undefined)
        return { states: known.size, violation: { what: wrong, steps: stepsOf(before) } };
      for (const [what, next] of system.steps(state)) {
        const key = system.partsOf(next).map(numberOf).join();
        if (known.has(key)) continue;
        known.add(key);
        following.push([next, { what, before }]);
      }
    }
    level = following;
  }
  return { states: known.size };
}

/** Interns equal parts as numbers, so that a visited state can be stored exactly in a few bytes. */
function makeNumbering(): (part: object) => number {
  const byText = new Map<string, number>();
  const byIdentity = new WeakMap<object, number>();
  return (part) => {
    let number = byIdentity.get(part);
    if (number !== undefined) return number;
    const text = JSON.stringify(part);
    number = byText.get(text) ?? byText.size;
    byText.set(text, number);
    byIdentity.set(part, number);
    return number;
  };
}

function stepsOf(trail: Trail | undefined): string[] {
  return trail === undefined ? [] : [...stepsOf(trail.before), trail.what];
}
