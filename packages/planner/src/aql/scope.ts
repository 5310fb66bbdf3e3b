/** Generates names that are unique in the whole query, so that rewrites can ignore scopes. */
export class Names {
  readonly #used = new Set<string>();
  #temporaries = 0;

  /**
   * Returns a unique name: `name` itself for its first declaration, and then `name~2`, `name~3` and so
   * on.
   */
  declare(name: string): string {
    // A quoted name could collide with the planner's internal names, so such names always get a suffix.
    let unique = /^[#@]|~|^CURRENT$/.test(name) ? `${name}~1` : name;
    for (let count = 2; this.#used.has(unique); count++) unique = `${name}~${count}`;
    this.#used.add(unique);
    return unique;
  }

  temporary(): string {
    return `#${++this.#temporaries}`;
  }
}

interface Declared {
  readonly unique: string;
  /**
   * The number of FOR loops that the variable's own query or subquery had begun when the variable was
   * declared. A loop variable counts its own loop.
   */
  readonly loops: number;
}

/**
 * The variables in scope at one point of a query or subquery. A subquery inherits the variables of the
 * enclosing queries. A COLLECT in the subquery hides only the subquery's own variables, not the
 * inherited ones.
 */
export class Scope {
  readonly #outer: Scope | undefined;
  /**
   * The variables of enclosing inline expressions (CURRENT and SATISFIES), which this subquery may not
   * use.
   */
  readonly inlineAround: ReadonlySet<string>;
  readonly #variables = new Map<string, Declared>();
  #loops = 0;

  constructor(outer?: Scope, inlineAround: ReadonlySet<string> = new Set()) {
    this.#outer = outer;
    this.inlineAround =
      outer === undefined ? inlineAround : new Set([...outer.inlineAround, ...inlineAround]);
  }

  /** Resolves a variable in scope to its unique name. */
  resolve(name: string): string | undefined {
    return this.#variables.get(name)?.unique ?? this.#outer?.resolve(name);
  }

  declare(name: string, unique: string): void {
    this.#variables.set(name, { unique, loops: this.#loops });
  }

  /** Whether this query or subquery already has a FOR loop. */
  get hasLoop(): boolean {
    return this.#loops > 0;
  }

  enterLoop(): void {
    this.#loops++;
  }

  /**
   * After COLLECT, hides the variables declared since the first FOR. Earlier LET variables stay in scope, because they
   * are the same for all rows.
   */
  leaveLoops(): void {
    for (const [name, declared] of this.#variables) {
      if (declared.loops > 0) this.#variables.delete(name);
    }
    this.#loops = Math.max(this.#loops, 1);
  }

  /**
   * The variables that COLLECT … INTO captures, as `[name in the query, unique name]`: those declared since this
   * query's first FOR, or all of them if it has no FOR.
   */
  grouped(): (readonly [string, string])[] {
    const loopsMin = this.#loops > 0 ? 1 : 0;
    return [...this.#variables]
      .filter(([, declared]) => declared.loops >= loopsMin)
      .map(([name, declared]) => [name, declared.unique] as const);
  }

  /** All names in scope, for "did you mean" suggestions. */
  names(): string[] {
    return [...new Set([...this.#variables.keys(), ...(this.#outer?.names() ?? [])])];
  }
}
