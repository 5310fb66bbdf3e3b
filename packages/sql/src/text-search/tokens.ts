/**
 * Splits a text as PostgreSQL's default parser does (manual, section 12.5). All repetitions in the patterns are bounded,
 * so that a failed attempt reads each character only a limited number of times.
 */
import { Scanner } from '../types/scanner.ts';

/** In the order of their ids, which start at 1. */
export const tokenTypes = [
  'asciiword',
  'word',
  'numword',
  'email',
  'url',
  'host',
  'sfloat',
  'version',
  'hword_numpart',
  'hword_part',
  'hword_asciipart',
  'blank',
  'tag',
  'protocol',
  'numhword',
  'asciihword',
  'hword',
  'url_path',
  'file',
  'float',
  'int',
  'uint',
  'entity',
] as const;

export type TokenType = (typeof tokenTypes)[number];

export interface TextToken {
  readonly type: TokenType;
  readonly text: string;
  readonly start: number;
}

const { raw } = String;
const many = '{0,65535}';
const letter = raw`(?![0-9])[\p{Alphabetic}\p{Nd}]`;
const word = raw`\d${many}${letter}[\p{Alphabetic}\p{Nd}\p{M}]${many}`;
const label = '[a-zA-Z0-9]{1,2047}';
const labels = `${label}(?:[-_.]${label}){0,31}`;
const host = raw`${labels}\.[a-zA-Z]{2,255}(?![a-zA-Z0-9])(?::\d+)?`;
const fileName = raw`\w[\w-]${many}(?:\.\w[\w-]${many}){0,255}`;
const parent = raw`\.\.(?=[/\s]|$)`;
const steps = raw`(?:(?:/[.~]){0,31}/(?:[.~]?${fileName}|${parent})){1,255}`;
const unquoted = raw`[\w\s=#/:.&?%~-]${many}`;
const attributes = raw`${unquoted}(?:(?:"[^"]${many}"|'[^']${many}')${unquoted}){0,63}`;
const xmlName = raw`[\p{Alphabetic}\w:.-]{0,255}`;

const patterns = (
  ...rules: readonly (readonly [TokenType, string])[]
): (readonly [TokenType, RegExp])[] =>
  rules.map(([type, source]) => [type, new RegExp(source, 'uy')]);

/** The first pattern that matches decides. */
const alphanumerics = patterns(
  ['asciiword', raw`[a-zA-Z]{1,255}(?=[\s,;!?)"']|$)`],
  ['sfloat', raw`\d+[eE][-+]?\d+`],
  ['email', `(?:${labels}|(?=[^@\\d]{0,255}\\d)${word})@${host}`],
  ['url', raw`(${host})/[!#-;=?-\[\]_a-z~]{1,65535}`],
  ['host', host],
  ['version', raw`\d+(?:\.\d+){2,255}`],
  ['sfloat', raw`\d+\.\d+[eE][-+]?\d+`],
  ['float', raw`\d+\.\d+`],
  ['protocol', '[a-zA-Z]{1,255}://'],
  [
    'file',
    raw`(?:[a-zA-Z]{1,2047}|(?=[\p{Alphabetic}\p{M}]{0,255}\d)${word})(?:\.${fileName}(?:${steps})?|${steps})|\d+${steps}`,
  ],
  ['hword', `${word}(?:-${word}){1,255}`],
  ['word', word],
  ['uint', raw`\d+`],
);
const blank = new RegExp(raw`[^][^-<+&/\p{Alphabetic}\p{Nd}]${many}`, 'uy');
const symbols = patterns(
  [
    'tag',
    raw`<(?:(?:/[a-zA-Z]|[a-zA-Z:_])${xmlName}(?:/|\s${attributes})?|(?:![dD]|\?x)${attributes})>`,
  ],
  ['blank', raw`[-+](?=\d+\.\d+\.\d)`],
  ['sfloat', raw`[-+]\d+(?:\.\d+)?[eE][-+]?\d+`],
  ['float', raw`[-+]\d+\.\d+`],
  ['int', raw`[-+]\d+`],
  ['entity', raw`&(?:[a-zA-Z:_]${xmlName}|#\d+|#[xX][\da-fA-F]+);`],
  ['file', `(?:~${fileName}|${parent})(?:${steps})?|[.~]?${steps}`],
);

function readToken(scanner: Scanner, isIgnoring: boolean): readonly [TokenType, RegExpExecArray] {
  const first = String.fromCodePoint(scanner.text.codePointAt(scanner.at)!);
  if (isIgnoring) {
    const tag = scanner.read(symbols[0]![1]);
    return tag ? ['tag', tag] : ['blank', scanner.read(/[^][^<]*/y)!];
  }
  for (const [type, pattern] of '<+-&~./'.includes(first)
    ? symbols
    : /[\p{Alphabetic}\p{Nd}]/u.test(first)
      ? alphanumerics
      : []) {
    const match = scanner.read(pattern);
    if (match !== undefined) return [type, match];
  }
  return ['blank', scanner.read(blank)!];
}

const lettersOf = (text: string): 'num' | 'ascii' | '' =>
  /\d/.test(text) ? 'num' : /[^\0-\x7f]/.test(text) ? '' : 'ascii';

/** A URL or a hyphenated word is followed by its parts. The contents of HTML's scripts and styles are blanks. */
export function* textTokens(whole: string): Generator<TextToken, void> {
  const scanner = new Scanner(whole);
  const lastCommentEnd = whole.lastIndexOf('-->');
  for (let isIgnoring = false; !scanner.isAtEnd;) {
    const start = scanner.at;
    if (start + 4 <= lastCommentEnd && whole.startsWith('<!--', start)) {
      scanner.at = whole.indexOf('-->', start + 4) + 3;
      yield { type: 'tag', text: whole.slice(start, scanner.at), start };
      continue;
    }
    const [type, { 0: text, 1: server }] = readToken(scanner, isIgnoring);
    yield {
      type: type === 'word' || type === 'hword' ? `${lettersOf(text)}${type}` : type,
      text,
      start,
    };
    if (type === 'tag' && /^<\/?(script|style)[\s>]/i.test(text)) isIgnoring = text[1] !== '/';
    if (type === 'url') {
      yield { type: 'host', text: server!, start };
      yield { type: 'url_path', text: text.slice(server!.length), start: start + server!.length };
    } else if (type === 'hword') {
      // A hyphen after the last part is not the sign of a number.
      for (const { 0: part, index } of (text + (scanner.read(/-(?=\d)/y)?.[0] ?? '')).matchAll(
        /-|[^-]+/g,
      ))
        yield {
          type: part === '-' ? 'blank' : `hword_${lettersOf(part)}part`,
          text: part,
          start: start + index,
        };
    }
  }
}
