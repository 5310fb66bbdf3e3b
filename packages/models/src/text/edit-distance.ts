import type { Meter, Steps } from '@themisdb/base';

/**
 * Whether two words are at most `max` edits apart. An edit is an insertion, a deletion, a substitution
 * or, with `transpositions`, a swap of adjacent characters (optimal string alignment). With
 * `isOpenEnded`, it is enough that some prefix of `b` is close enough. Only a band of `max` cells on
 * either side of the diagonal is computed, because all other cells exceed `max`.
 */
export function* isWithinEdits(
  a: readonly number[],
  b: readonly number[],
  {
    max,
    transpositions,
    isOpenEnded = false,
  }: { readonly max: number; readonly transpositions: boolean; readonly isOpenEnded?: boolean },
  meter: Pick<Meter, 'work'>,
): Steps<boolean> {
  if (a.length - b.length > max || (!isOpenEnded && b.length - a.length > max)) return false;
  const width = 2 * max + 1;
  const far = max + 1;
  let older = new Array<number>(width).fill(far);
  let last = Array.from({ length: width }, (_, k) => (k < max ? far : k - max));
  for (let i = 1; i <= a.length; i++) {
    if (meter.work(width)) yield;
    const row = new Array<number>(width).fill(far);
    for (let k = 0; k < width; k++) {
      const j = i + k - max;
      if (j < 0 || j > b.length) continue;
      if (j === 0) {
        row[k] = i;
        continue;
      }
      const replaced = last[k]! + (a[i - 1] === b[j - 1] ? 0 : 1);
      let cost = Math.min(replaced, (last[k + 1] ?? far) + 1, (row[k - 1] ?? far) + 1);
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      if (transpositions && isSwap) cost = Math.min(cost, older[k]! + 1);
      row[k] = cost;
    }
    older = last;
    last = row;
  }
  return (isOpenEnded ? Math.min(...last) : last[b.length - a.length + max]!) <= max;
}

const prefixLengthMax = 8;
const rowLength = 16;
const distances = new Uint8Array((prefixLengthMax + 1) * rowLength).map(
  (_, at) => (at % rowLength) + Math.floor(at / rowLength),
);

/** Returns the length of a short prefix of `word` that is more than `max` edits from every prefix of `target`, if there is one. */
export function distantPrefixLength(
  target: readonly number[],
  word: string,
  max: number,
): number | undefined {
  for (let i = 1; i <= Math.min(word.length, prefixLengthMax) && i + max < rowLength; i++) {
    const unit = word.charCodeAt(i - 1);
    if (unit === 0 || unit >> 11 === 0x1b) return undefined;
    let least = i;
    for (let j = 1; j <= target.length && j < rowLength; j++) {
      const at = i * rowLength + j;
      const above = at - rowLength;
      let cost = Math.min(
        distances[above - 1]! + (unit === target[j - 1] ? 0 : 1),
        distances[above]! + 1,
        distances[at - 1]! + 1,
      );
      if (i > 1 && j > 1 && unit === target[j - 2] && word.charCodeAt(i - 2) === target[j - 1])
        cost = Math.min(cost, distances[above - rowLength - 2]! + 1);
      distances[at] = cost;
      least = Math.min(least, cost);
    }
    if (least > max) return i;
  }
  return undefined;
}

export function codePointsOf(text: string): number[] {
  return Array.from(text, (character) => character.codePointAt(0)!);
}
