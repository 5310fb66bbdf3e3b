/**
 * Remembers the configurations that the linearizability search has visited (Lowe's memoization). A
 * configuration consists of the model's state and the completed and pending operations linearized so far.
 *
 * A pending operation that has not been used stays available forever. If two configurations differ only in
 * that one has used a subset of the other's pending operations, the first can do everything that the second
 * can, so only the first is kept. Otherwise each pending operation would double the number of configurations.
 */
export class SeenConfigurations {
  readonly #smallest = new Map<string, readonly number[][]>();

  /**
   * Returns false if a visited configuration subsumes this one. `used` must be sorted, and is copied if
   * kept.
   */
  add(key: string, used: readonly number[]): boolean {
    const known = this.#smallest.get(key);
    if (known === undefined) {
      this.#smallest.set(key, [[...used]]);
      return true;
    }
    if (known.some((set) => isSubset(set, used))) return false;
    const rest = known.filter((set) => !isSubset(used, set));
    this.#smallest.set(key, [...rest, [...used]]);
    return true;
  }
}

/** Both arrays must be sorted and free of duplicates. */
function isSubset(part: readonly number[], whole: readonly number[]): boolean {
  if (part.length > whole.length) return false;
  let at = 0;
  for (const item of part) {
    while (at < whole.length && whole[at]! < item) at++;
    if (whole[at] !== item) return false;
    at++;
  }
  return true;
}
