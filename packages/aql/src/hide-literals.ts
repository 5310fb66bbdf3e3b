import { highlight, type TokenClass } from './highlight.ts';

const hidden: ReadonlySet<TokenClass> = new Set(['string', 'number', 'comment', 'invalid']);

/**
 * Replaces each literal and comment with a question mark, so that logs contain no user data. The text may be truncated
 * at any point.
 */
export function hideLiterals(text: string): string {
  let out = '';
  let copied = 0;
  for (const token of highlight(text)) {
    if (!hidden.has(token.class)) continue;
    out += `${text.slice(copied, token.start)}?`;
    copied = token.end;
  }
  return out + text.slice(copied);
}
