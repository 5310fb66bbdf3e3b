/** Something that may happen, in words, and the state after it. */
export type Step<State> = readonly [what: string, next: State];

export interface System<State> {
  readonly initial: State;
  steps(state: State): readonly Step<State>[];
  /** Says what is wrong with a state, if anything is. */
  check(state: State): string | undefined;
  /** The immutable objects that a state is made of, as JSON data. A step shares most of them with the state before. */
  partsOf(state: State): readonly object[];
}

export interface Exploration {
  readonly states: number;
  /** The first thing that was wrong, and the shortest way there. */
  readonly violation?: { readonly what: string; readonly steps: readonly string[] };
}

interface Trail {
  readonly what: string;
  readonly before: Trail | undefined;
}

/** Visits every state that a system can reach, breadth first, until one is wrong. */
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

/** Equal parts get the same number, so that a state is remembered exactly in a few bytes. */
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
