import { createScanner } from 'jsonc-parser';

/** The values of the library's `SyntaxKind`, which is a const enum and so cannot be imported. */
export const tokens = {
  openBrace: 1,
  closeBrace: 2,
  openBracket: 3,
  closeBracket: 4,
  comma: 5,
  colon: 6,
  string: 10,
  number: 11,
  lineComment: 12,
  blockComment: 13,
  lineEnd: 14,
  spaces: 15,
  unknown: 16,
  end: 17,
} as const;

/** By how much a token changes the depth of nesting. */
export function nestingOf(token: number): number {
  if (token === tokens.openBrace || token === tokens.openBracket) return 1;
  return token === tokens.closeBrace || token === tokens.closeBracket ? -1 : 0;
}

/** The tokens of a text, without the white space between them. */
export class JsonTokens {
  readonly #scanner: ReturnType<typeof createScanner>;

  constructor(text: string) {
    this.#scanner = createScanner(text);
  }

  /** Returns `tokens.unknown` for whatever is not JSON. */
  next(): number {
    for (;;) {
      const token: number = this.#scanner.scan();
      const error: number = this.#scanner.getTokenError();
      if (error !== 0 || token === tokens.lineComment || token === tokens.blockComment)
        return tokens.unknown;
      if (token !== tokens.spaces && token !== tokens.lineEnd) return token;
    }
  }

  get start(): number {
    return this.#scanner.getTokenOffset();
  }

  get end(): number {
    return this.#scanner.getPosition();
  }

  /** The value of a string. */
  get text(): string {
    return this.#scanner.getTokenValue();
  }
}

/** A string or a number in a record. */
export interface Scalar {
  /** The attribute of the record that holds it, at any depth. */
  readonly attribute: string;
  readonly isNested: boolean;
  /** The text as it is written, with all digits of a number. */
  readonly json: string;
  /** The value, if it is a string. */
  readonly text: string | undefined;
}

/**
 * Replaces values in the text of a record. The rest of the text stays as it is, so no number is rounded.
 * A record that is not JSON is returned unchanged, for the server to describe.
 */
export function replaceScalars(record: string, convert: (scalar: Scalar) => string): string {
  const scanner = new JsonTokens(record);
  let [out, copied, depth, attribute] = ['', 0, 0, ''];
  for (let next = scanner.next(); next !== tokens.end;) {
    if (next === tokens.unknown) return record;
    const { start, end } = scanner;
    const token = next;
    const text = token === tokens.string ? scanner.text : undefined;
    depth += nestingOf(token);
    next = scanner.next();
    if ((text === undefined && token !== tokens.number) || next === tokens.end) continue;
    if (next === tokens.colon) {
      if (depth === 1) attribute = text ?? '';
      continue;
    }
    const json = record.slice(start, end);
    const replacement = convert({ attribute, isNested: depth !== 1, json, text });
    if (replacement === json) continue;
    out += record.slice(copied, start) + replacement;
    copied = end;
  }
  return out + record.slice(copied);
}
