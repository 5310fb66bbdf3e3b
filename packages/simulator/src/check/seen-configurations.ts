/**
 * Lowe's memoization, extended with subsumption. A configuration consists of a state, the completed
 * operations placed and the pending operations used. Unused pending operations stay available forever,
 * so a configuration that used a subset can do everything the other can, and only minimal sets are kept.
 * Otherwise each pending operation would double the number of configurations.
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
