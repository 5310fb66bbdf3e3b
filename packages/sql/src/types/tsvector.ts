/** tsvector and regconfig. A vector's value is its canonical text, and a configuration's value is its name. */
import { ByteWriter, compareStrings, utf8Encode } from '@themisdb/base';
import { spend, utcContext } from '../budget.ts';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import { defineType, quoted, textForms, viewOf, withoutNul } from './define.ts';
import { bigEndian, BinaryReader, byteLength, Scanner } from './scanner.ts';

/** A position in the lower 14 bits, and its weight, from 0 for D to 3 for A, in the upper two. */
export type Occurrence = number;
/** The occurrences of each lexeme. */
export type Lexemes = Map<string, Occurrence[]>;

export const positionMax = 16_383;
export const lexemeBytesMax = 2_046;
export const weightNames = 'DCBA';
const occurrencesMax = 256;
const vectorBytesMax = 2 ** 20 - 1;

export const positionOf = (occurrence: Occurrence): number => occurrence & positionMax;
export const weightOf = (occurrence: Occurrence): number => occurrence >> 14;
export const occurrenceAt = (position: number, weight: number = 0): Occurrence =>
  (weight << 14) | Math.min(position, positionMax);

export function addOccurrences(
  lexemes: Lexemes,
  lexeme: string,
  more: readonly Occurrence[],
): void {
  let all = lexemes.get(lexeme);
  if (all === undefined) lexemes.set(lexeme, (all = []));
  for (const each of more) all.push(each);
}

export function lexemeText(lexeme: string): string {
  return `'${lexeme.replace(/['\\]/g, '$&$&')}'`;
}

/** Reads a lexeme in quotes, or else up to a character that `stop` matches. It is empty after a syntax error. */
export function readLexeme(scanner: Scanner, stop: RegExp): string {
  let lexeme = '';
  if (!scanner.accept("'")) lexeme = (scanner.accept(':') ? ':' : '') + scanner.until(stop);
  else
    for (; ; lexeme += "'") {
      lexeme += scanner.until(/'/);
      if (!scanner.accept("'")) return '';
      if (scanner.read(/'/y) === undefined) break;
    }
  if (byteLength(lexeme) > lexemeBytesMax)
    throw sqlError(
      '54000',
      `word is too long (${byteLength(lexeme)} bytes, max ${lexemeBytesMax} bytes)`,
    );
  return lexeme;
}

function parseVector(text: string): Lexemes {
  const malformed = (): Error => sqlError('42601', `syntax error in tsvector: ${quoted(text)}`);
  const [scanner, lexemes]: [Scanner, Lexemes] = [new Scanner(withoutNul(text)), new Map()];
  while (!scanner.skipSpace().isAtEnd) {
    const lexeme = readLexeme(scanner, /[ \t-\r:]/);
    if (lexeme === '') throw malformed();
    const listed =
      scanner
        .read(/:(\S*)/y)?.[1]!
        .toUpperCase()
        .replaceAll('*', 'A')
        .split(',') ?? [];
    if (listed.some((each) => !/^0*[1-9]\d*D*[A-C]?$/.test(each))) throw malformed();
    addOccurrences(lexemes, lexeme, listed.map(parseOccurrence));
  }
  return lexemes;
}

function parseOccurrence(text: string): Occurrence {
  return occurrenceAt(Number.parseInt(text), Math.max(0, weightNames.indexOf(text.at(-1)!)));
}

/** Decodes a value, or only its wanted lexemes. */
export function lexemesOf(vector: string, isWanted?: (lexeme: string) => boolean): Lexemes {
  return new Map(eachLexeme(vector, isWanted));
}

export function* eachLexeme(
  vector: string,
  isWanted: (lexeme: string) => boolean = () => true,
): Generator<[string, Occurrence[]], void> {
  const hasEscapes = vector.includes("''") || vector.includes('\\');
  for (let start = vector.indexOf("'"); start >= 0;) {
    let end = vector.indexOf("'", start + 1);
    while (end >= 0 && vector[end + 1] === "'") end = vector.indexOf("'", end + 2);
    if (end < 0) return;
    const escaped = vector.slice(start + 1, end);
    const lexeme = hasEscapes ? escaped.replace(/(['\\])\1/g, '$1') : escaped;
    start = vector.indexOf("'", end + 1);
    if (!isWanted(lexeme)) continue;
    const listed =
      vector[end + 1] === ':'
        ? vector.slice(end + 2, start < 0 ? undefined : start - 1)
        : undefined;
    yield [lexeme, listed?.split(',').map(parseOccurrence) ?? []];
  }
}

/** Encodes a value. Of equal positions, the one with the highest weight stays. */
export function vectorOf(lexemes: Iterable<readonly [string, readonly Occurrence[]]>): string {
  const entries = [...lexemes];
  const bytes = entries.reduce(
    (sum, [lexeme, { length }]) => sum + lexeme.length + 2 * Math.min(length, occurrencesMax),
    0,
  );
  if (bytes > vectorBytesMax)
    throw sqlError(
      '54000',
      `string is too long for tsvector (${bytes} bytes, max ${vectorBytesMax} bytes)`,
    );
  return entries
    .sort(([a], [b]) => compareStrings(a, b))
    .map(([lexeme, occurrences]) => {
      const listed = occurrences
        .toSorted((a, b) => positionOf(a) - positionOf(b) || b - a)
        .filter((each, i, all) => i === 0 || positionOf(each) !== positionOf(all[i - 1]!))
        .slice(0, occurrencesMax)
        .map(
          (each) => `${positionOf(each)}${weightOf(each) === 0 ? '' : weightNames[weightOf(each)]}`,
        );
      return lexemeText(lexeme) + (listed.length === 0 ? '' : `:${listed.join()}`);
    })
    .join(' ');
}

export const tsvector: SqlType = defineType<string>({
  oid: 3614,
  name: 'tsvector',
  category: 'U',
  input(text, context) {
    spend(context, 16 * text.length);
    return vectorOf(parseVector(text));
  },
  output: (value) => value,
  receive(bytes) {
    const reader = new BinaryReader(bytes);
    const entries = reader.list(
      4,
      () => [reader.text(), reader.list(2, () => reader.integer(2))] as const,
    );
    return tsvector.input(vectorOf(entries), utcContext) as string;
  },
  send(value) {
    const [writer, lexemes] = [new ByteWriter(), lexemesOf(value)];
    writer.raw(bigEndian(lexemes.size, 4));
    for (const [lexeme, occurrences] of lexemes) {
      writer.raw(utf8Encode(`${lexeme}\0`));
      for (const field of [occurrences.length, ...occurrences]) writer.raw(bigEndian(field, 2));
    }
    return writer.slice();
  },
});

const languages =
  `arabic armenian basque catalan danish dutch english finnish french german hungarian irish italian norwegian
  portuguese romanian russian spanish swedish tamil turkish`.split(/\s+/);

/** The oids of the text search configurations. Only that of `simple` is fixed in PostgreSQL. */
export const textSearchConfigs: ReadonlyMap<string, number> = new Map([
  ['simple', 3748],
  ...languages.map((name, i) => [name, 9_100 + i] as const),
]);

export function configNamed(text: string): string {
  const name = text
    .trim()
    .toLowerCase()
    .replaceAll('"', '')
    .replace(/^pg_catalog\./, '');
  for (const [each, oid] of textSearchConfigs)
    if (name === each || name === String(oid)) return each;
  throw sqlError('42704', `text search configuration ${quoted(text)} does not exist`, {
    hint: `Use one of ${[...textSearchConfigs.keys()].join(', ')}.`,
  });
}

export const regconfig: SqlType = defineType<string>({
  ...textForms(configNamed),
  oid: 3734,
  name: 'regconfig',
  category: 'N',
  length: 4,
  receive: (bytes) => configNamed(String(viewOf(bytes, 4).getUint32(0))),
  send: (name) => bigEndian(textSearchConfigs.get(name)!, 4),
});
