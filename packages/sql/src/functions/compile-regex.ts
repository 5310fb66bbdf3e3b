/** Compiles PostgreSQL's regular expressions: for RE2 where that gives the same results, because it is faster. */
import { LRUCache } from 'lru-cache';
import { spend } from '../budget.ts';
import type { SqlContext } from '../contract.ts';
import { invalidParameter } from '../types/define.ts';
import { linearCharacter, linearRegex } from './linear-regex.ts';
import { posixRegex, type CharacterTest, type Regex } from './posix-regex.ts';
import { invalidRegex, regexTokens, RegexTree } from './regex-tree.ts';

export const patternLengthMax = 50_000;
/** Ends a pattern for which only ASCII has classes and letter case. Stored expressions contain it. */
export const asciiPatternMark = '(?#COLLATE "C")';
/** The work of compiling a pattern, and that for each of its characters. */
const compileUnits = { fixed: 20_000, perCharacter: 200 };

/** Chooses the matcher for a text. */
type Compiled = (text: string) => Regex;

const regexes = new LRUCache<string, Compiled>({ max: 128 });

const escapes: Readonly<Record<string, string>> = {
  y: '\\b',
  Y: '\\B',
  Z: '\\z',
  b: '\\x08',
  B: '\\\\',
  e: '\\x1b',
};

/** The characters that RE2 has in none of its classes. */
const unclassified = /[\v\x80-\uffff]/;
/** Those of them that are white space. */
const space = /[\v\u1680\u2000-\u2006\u2008-\u200a\u2028\u2029\u205f\u3000]/;
const letter = /[\p{Alphabetic}\p{Nd}]/u;
const matching = (pattern: RegExp) => (character: string) => pattern.test(character);
const isVisible = (character: string): boolean =>
  !space.test(character) && !/[\p{Cc}\p{Cn}]/u.test(character);

/** Which of those characters belong to each class in a UTF-8 locale of glibc. */
const classes: ReadonlyMap<string, (character: string) => boolean> = new Map([
  ['\\w', matching(letter)],
  ['\\W', (character) => !letter.test(character)],
  ['\\s', matching(space)],
  ['\\S', (character) => !space.test(character)],
  ['[:alpha:]', matching(letter)],
  ['[:alnum:]', matching(letter)],
  ['[:word:]', matching(letter)],
  ['[:upper:]', matching(/[\p{Uppercase}\p{Lt}]/u)],
  ['[:lower:]', matching(/\p{Lowercase}/u)],
  ['[:space:]', matching(space)],
  ['[:cntrl:]', matching(/\p{Cc}/u)],
  ['[:print:]', matching(/[^\p{Cc}\p{Cn}\p{Zl}\p{Zp}]/u)],
  ['[:graph:]', isVisible],
  ['[:punct:]', (character) => isVisible(character) && !letter.test(character)],
]);

export function unmarkedPattern(pattern: string): string {
  return pattern.endsWith(asciiPatternMark) ? pattern.slice(0, -asciiPatternMark.length) : pattern;
}

/** @throws 2201B */
export function regexOf(pattern: string, flags: string, context: SqlContext): Compiled {
  if (pattern.length + flags.length > patternLengthMax) throw invalidRegex();
  const key = `${flags.length} ${flags}${pattern}`;
  let regex = regexes.get(key);
  if (regex !== undefined) return regex;
  spend(context, compileUnits.fixed + compileUnits.perCharacter * pattern.length);
  const [prefix = '', embedded = ''] = flags.includes('q')
    ? []
    : (/^\(\?([cimnpqstwx]+)\)/.exec(pattern) ?? []);
  const written = unmarkedPattern(pattern);
  regex = compile(written.slice(prefix.length), flags + embedded, written !== pattern);
  regexes.set(key, regex);
  return regex;
}

const ignoresCase = (flags: string): boolean => flags.lastIndexOf('i') > flags.lastIndexOf('c');
const isMultiline = (flags: string): boolean => /[nmw][^nmwps]*$/.test(flags);
const stopsAtNewline = (flags: string): boolean => /[nmp][^nmwps]*$/.test(flags);

function compile(written: string, flags: string, isAscii: boolean): Compiled {
  const invalid = /[^cgimnpqstwx]/.exec(flags);
  if (invalid !== null)
    throw invalidParameter(`invalid regular expression option: "${invalid[0]}"`);
  let pattern = written;
  if (flags.includes('q')) pattern = written.replace(/[^\w\x80-\uffff]/g, '\\$&');
  else if (flags.includes('x'))
    pattern = written.replace(/(\\[^]|\[(?:\[:\w+:\]|[^\]])*\]?)|\s+|#.*/g, '$1');
  pattern = pattern.replaceAll('[[:<:]]', '\\m').replaceAll('[[:>:]]', '\\M');
  const tree = new RegexTree(pattern);
  let built: Regex | undefined;
  const general = (): Regex =>
    (built ??= posixRegex(tree, {
      ignoresCase: ignoresCase(flags),
      isMultiline: isMultiline(flags),
      isAscii,
      compileCharacter: (source) => (isAscii ? asciiTest : characterTest)(source, flags),
    }));
  const linear = tree.isExtended
    ? undefined
    : linearRegex(
        inRe2Pattern(pattern, flags),
        ignoresCase(flags),
        tree.root.preference !== 'shortest',
      );
  if (linear === undefined) return general;
  // RE2 decides one quantifier or alternative after the other. Only in a flat pattern is that best for every group too.
  const hasSameGroups = tree.groupCount === 0 || (tree.isFlat && !tree.root.isMixed);
  const usual: Regex = hasSameGroups
    ? linear
    : { ...linear, find: (...search) => general().find(...search) };
  // RE2 folds the case of all letters, and even that of a few others to ASCII.
  if (isAscii && ignoresCase(flags))
    return /[\x80-\uffff]|\\[uUx]/.test(pattern)
      ? general
      : (text) => (unclassified.test(text) ? general() : usual);
  if (!/\\[wsy]|\[:/i.test(pattern)) return () => usual;
  const misjudged = /\\[wy]|\[:(?!space)/i.test(pattern) ? unclassified : space;
  return (text) => (misjudged.test(text) ? general() : usual);
}

/** Translates one token. */
function inRe2Syntax(token: string, flags: string): string {
  const translated = token.replace(
    /\\(u[\da-fA-F]{4}|U[\da-fA-F]{8}|x[\da-fA-F]+|[^])|(?!^)\[([.=])([^\]]+)\2\]/g,
    (whole, escape?: string, _?: string, element: string = '') => {
      if (escape !== undefined)
        return escape.length > 1 ? `\\x{${escape.slice(1)}}` : (escapes[escape] ?? whole);
      if (element.length > 1) throw invalidRegex('invalid collating element');
      return `\\x{${element.charCodeAt(0).toString(16)}}`;
    },
  );
  // A leading `]` or `-` stands for itself only in that place.
  return stopsAtNewline(flags)
    ? translated.replace(/^\[\^(?=[\]-])/, '[^\\').replace(/^\[\^/, '[^\\n')
    : translated;
}

function inRe2Pattern(pattern: string, flags: string): string {
  const modes = `${stopsAtNewline(flags) ? '' : '(?s)'}${isMultiline(flags) ? '(?m)' : ''}`;
  return modes + pattern.replace(regexTokens, (token) => inRe2Syntax(token, flags));
}

/** Like `characterTest`, under the collation C. */
function asciiTest(source: string, flags: string): CharacterTest {
  const exact = characterTest(source, `${flags}c`);
  // The control characters are the same in all locales.
  const withControls = source.replace(/(?!^)\[:cntrl:\]/g, '\x80-\x9f');
  const beyondAscii = linearCharacter(inRe2Pattern(withControls, flags), false)!;
  const [isFolded, isNegated] = [ignoresCase(flags), source.startsWith('[^')];
  return (code) => {
    if (code > 0x7f) return beyondAscii(code);
    const [lower, upper] = [code | 0x20, code & ~0x20];
    if (!isFolded || lower < 0x61 || lower > 0x7a) return exact(code);
    return isNegated ? exact(lower) && exact(upper) : exact(lower) || exact(upper);
  };
}

function characterTest(source: string, flags: string): CharacterTest {
  const named: ((character: string) => boolean)[] = [];
  // `\d` holds the place of a class, because it matches no unclassified character.
  const listed = source.replace(/\\[^]|(?!^)\[:\w+:\]/g, (name) => {
    const test = classes.get(ignoresCase(flags) ? name.replace(/upper|lower/, 'alpha') : name);
    if (test === undefined) return name;
    named.push(test);
    return '\\d';
  });
  const inRe2 = (part: string): CharacterTest => {
    const test = linearCharacter(inRe2Pattern(part, flags), ignoresCase(flags));
    if (test === undefined) throw invalidRegex();
    return test;
  };
  const whole = inRe2(source);
  if (named.length === 0) return whole;
  const withoutClasses = inRe2(listed);
  const matches = (code: number): boolean => {
    const character = String.fromCodePoint(code);
    if (!unclassified.test(character)) return whole(code);
    return named.some((test) => test(character)) ? !source.startsWith('[^') : withoutClasses(code);
  };
  // A direct-mapped cache, which is large enough for an alphabet. Each entry has a code point, and the result in its lowest bit.
  const known = new Int32Array(256).fill(-1);
  return (code) => {
    const slot = code & 255;
    if (known[slot]! >> 1 !== code) known[slot] = 2 * code + Number(matches(code));
    return (known[slot]! & 1) === 1;
  };
}
