/** About 10 MB. The vocabulary of a language has to fit: a stem takes a hundred times as long as looking it up. */
const rememberedUnitsMax = 5_000_000;
const entryUnits = 24;

/** A function of words that looks up what it was asked for before: texts repeat their words. */
export function remembering(compute: (word: string) => string): (word: string) => string {
  const known = new Map<string, string>();
  let units = 0;
  return (word) => {
    let result = known.get(word);
    if (result === undefined) {
      result = compute(word);
      units += entryUnits + word.length;
      if (units > rememberedUnitsMax) {
        known.clear();
        units = 0;
      }
      known.set(detached(word), detached(result));
    }
    return result;
  };
}

/** A copy of a piece of a text, which would otherwise keep all of the text in memory. */
export function detached(piece: string): string {
  return ` ${piece}`.slice(1);
}
