/**
 * Appends `*` to the last word of a search, so that a word that is still being typed matches as a prefix. A
 * word that is excluded with `-` or is inside quotes is left unchanged.
 */
export function whileTyping(typed: string): string {
  const isQuoted = typed.split('"').length % 2 === 0;
  return !isQuoted && /(?:^|\s)(?!-)\S*[\p{L}\p{N}]$/u.test(typed) ? `${typed}*` : typed;
}

const stemLengthMin = 4;
const suffixLengthMax = 7;

/**
 * Translates a search with phrases, exclusions and prefixes into the syntax of `to_tsquery`.
 *
 * @param withStems Whether a prefix also matches its own beginnings. An index holds `intern` for `international`, which
 *   `internatio` is already past.
 */
export function tsqueryOf(words: string, isAny: boolean, withStems = false): string {
  const wanted: string[] = [];
  const excluded: string[] = [];
  for (const [, minus, phrase, word] of words.matchAll(/(-?)(?:"([^"]*)"?|([^\s"]+))/g)) {
    const text = phrase ?? word!.replace(/\*$/, '');
    if (!/[\p{L}\p{N}]/u.test(text)) continue;
    const isPrefix = word?.endsWith('*') === true;
    const term = quoted(text) + (isPrefix ? ':*' : '');
    const stems = withStems && isPrefix ? beginningsOf(text).map(quoted) : [];
    if (minus === '') wanted.push(stems.length === 0 ? term : `(${[term, ...stems].join(' | ')})`);
    else excluded.push(`!${term}`);
  }
  const terms = isAny && wanted.length > 1 ? [`(${wanted.join(' | ')})`] : wanted;
  return [...terms, ...excluded].join(' & ');
}

const quoted = (text: string): string => `'${text.replaceAll(/['\\]/g, '$&$&')}'`;

function beginningsOf(text: string): string[] {
  const letters = Array.from(text);
  return Array.from({ length: suffixLengthMax }, (_, cut) => letters.slice(0, -cut - 1))
    .filter(({ length }) => length >= stemLengthMin)
    .map((beginning) => beginning.join(''));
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
    .split(/<\/?(?:em|b)>/)
    .map((piece) =>
      piece.replaceAll(/&(amp|lt|gt|quot|#39);/g, (_, name: string) => characters[name]!),
    );
}
