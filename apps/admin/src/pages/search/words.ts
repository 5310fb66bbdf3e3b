/**
 * Appends `*` to the last word of a search, so that a word that is still being typed matches as a prefix. A
 * word that is excluded with `-` or is inside quotes is left unchanged.
 */
export function whileTyping(typed: string): string {
  const isQuoted = typed.split('"').length % 2 === 0;
  return !isQuoted && /(?:^|\s)(?!-)\S*[\p{L}\p{N}]$/u.test(typed) ? `${typed}*` : typed;
}

const characters: Readonly<Record<string, string>> = {
  amp: '&',
  lt: '<',
  gt: '>',
  quot: '"',
  '#39': "'",
};

/** Splits the HTML of a highlight into pieces of plain text. The pieces at odd indexes are the matches. */
export function piecesOf(html: string): readonly string[] {
  return html
    .split(/<\/?em>/)
    .map((piece) =>
      piece.replaceAll(/&(amp|lt|gt|quot|#39);/g, (_, name: string) => characters[name]!),
    );
}
