/** Formats a count with its noun, as in `1 row` or `2,500 rows`. */
export function plural(count: number, word: string): string {
  return `${count.toLocaleString('en')} ${word}${count === 1 ? '' : 's'}`;
}
