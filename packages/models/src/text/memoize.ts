/**
 * The size limit of the cache, about 10 MB, which holds the vocabulary of a language. Caching is
 * worthwhile because stemming a word takes a hundred times as long as a lookup.
 */
const memoizedUnitsMax = 5_000_000;
const entryUnits = 48;

/** Memoizes a function of words, which texts repeat often. The whole cache is cleared when it is full. */
export function memoize<T extends object | string>(
  compute: (word: string) => T,
): (word: string) => T {
  const known = new Map<string, T>();
  let units = 0;
  return (word) => {
    let result = known.get(word);
    if (result === undefined) {
      const own = detached(word);
      result = compute(own);
      units += entryUnits + word.length;
      if (units > memoizedUnitsMax) {
        known.clear();
        units = 0;
      }
      known.set(own, result);
    }
    return result;
  };
}

/** Copies a substring, so that it does not keep the whole original string in memory. */
export function detached(piece: string): string {
  return ` ${piece}`.slice(1);
}
