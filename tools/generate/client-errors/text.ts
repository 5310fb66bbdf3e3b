/** Converts `WRITE_CONFLICT` to `WriteConflict`. */
export function pascalCase(code: string): string {
  return code
    .split('_')
    .map((word) => word[0]! + word.slice(1).toLowerCase())
    .join('');
}

/** Wraps `text` at word boundaries into lines of at most `width` characters. */
export function wrap(text: string, width: number): string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last === undefined || last.length + word.length >= width) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return lines;
}
