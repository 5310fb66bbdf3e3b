/** Counts how often the runs reach rare code paths that they should cover. */
export class CoverageCounters {
  readonly #counts = new Map<string, number>();

  hit(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }

  names(): string[] {
    return [...this.#counts.keys()].sort();
  }

  get counts(): ReadonlyMap<string, number> {
    return this.#counts;
  }
}
