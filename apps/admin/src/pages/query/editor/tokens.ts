import { highlight, type HighlightedToken } from '@themisdb/aql';

/** The opening delimiter of the comment or string that is still open at the start of a line. */
export type Opener = '' | '/*' | '"' | "'" | '`' | '´';

export interface LineTokens {
  readonly tokens: readonly { readonly startIndex: number; readonly scopes: string }[];
  readonly end: Opener;
}

const openers: readonly Opener[] = ['/*', '"', "'", '`', '´'];

/**
 * Tokenizes one line for Monaco. Our lexer expects a whole text, so it cannot start in the middle of a
 * comment or string. If the line begins inside one, the opening delimiter is put in front of the line first.
 */
export function tokensOfLine(line: string, begin: Opener): LineTokens {
  const found = highlight(begin + line);
  const tokens = found.map((token) => ({
    startIndex: Math.max(0, token.start - begin.length),
    scopes: scopeOf(token, begin + line),
  }));
  const last = found.at(-1);
  const end = last?.class === 'invalid' ? openerAt(begin + line, last.start) : '';
  return { tokens, end };
}

function openerAt(text: string, start: number): Opener {
  return openers.find((opener) => text.startsWith(opener, start)) ?? '';
}

function scopeOf({ class: kind, start }: HighlightedToken, text: string): string {
  if (kind !== 'invalid') return kind;
  const opener = openerAt(text, start);
  if (opener === '') return 'invalid';
  return opener === '/*' ? 'comment' : opener === '`' || opener === '´' ? 'name' : 'string';
}
