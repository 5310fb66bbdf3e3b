// The text and CSV formats of COPY. Source: PostgreSQL's manual, "COPY", section "File Formats".

import { ByteWriter, emptyBytes } from '@themisdb/base';
import { sqlTree } from '@themisdb/query';
import { decodeText, sqlError, unsupported, type pg } from '@themisdb/sql';
import { isOn } from '../ddl/ddl-context.ts';

export interface CopyFormat {
  readonly isCsv: boolean;
  /** The binary format has none of the other options. See copy-binary.ts. */
  readonly isBinary: boolean;
  readonly hasHeader: boolean;
  readonly delimiter: string;
  readonly null: string;
  readonly quote: string;
  readonly escape: string;
  /** The positions of the columns in each FORCE option. */
  readonly forced: Readonly<Partial<Record<ForceOption, ReadonlySet<number>>>>;
}

const forceOptions = ['force_quote', 'force_not_null', 'force_null'] as const;
type ForceOption = (typeof forceOptions)[number];

export type Fields = (string | null)[];

/** @throws 0A000, 22023 or 42601 for an invalid option. */
export function copyFormatOf(options: ReadonlyMap<string, string>): CopyFormat {
  const format = options.get('format') ?? 'text';
  for (const [name, value] of options) {
    const isUnsupported =
      (name === 'header' && value === 'match') || (name === 'encoding' && !/^utf-?8$/i.test(value));
    if (isUnsupported)
      throw unsupported(
        `COPY with ${name} ${value}`.trim(),
        'Send the data in UTF-8, without this option.',
      );
    if (
      !/^(format|header|delimiter|null|quote|escape|encoding|freeze|force_(quote|not_null|null))$/.test(
        name,
      )
    )
      throw sqlError('42601', `option "${name}" not recognized`);
    if (format === 'binary' && /^(delimiter|null)$/.test(name))
      throw sqlError('42601', `cannot specify ${name.toUpperCase()} in BINARY mode`);
    if (format === 'binary' && name === 'header' && isOn(value))
      throw sqlError('0A000', 'cannot specify HEADER in BINARY mode');
    if (/^(quote|escape|force_.*)$/.test(name) && format !== 'csv')
      throw sqlError('0A000', `COPY ${name} available only in CSV mode`);
    if (/^(delimiter|quote|escape)$/.test(name) && !/^[^\n\r\x80-\uffff]$/.test(value))
      throw sqlError('0A000', `COPY ${name} must be a single one-byte character`);
  }
  if (format !== 'text' && format !== 'csv' && format !== 'binary')
    throw sqlError('22023', `COPY format "${format}" not recognized`);
  const isCsv = format === 'csv';
  const [delimiter, quote] = [
    options.get('delimiter') ?? (isCsv ? ',' : '\t'),
    options.get('quote') ?? '"',
  ];
  const nullText = options.get('null') ?? (isCsv ? '' : '\\N');
  if ((isCsv ? delimiter === quote : /[\\.a-z\d]/.test(delimiter)) || nullText.includes(delimiter))
    throw sqlError('22023', `COPY delimiter cannot be "${delimiter}"`);
  return {
    isCsv,
    isBinary: format === 'binary',
    forced: {},
    hasHeader: isOn(options.get('header')),
    delimiter,
    null: nullText,
    quote,
    escape: options.get('escape') ?? quote,
  };
}

/** Adds the FORCE options of a statement to its format. @throws 0A000, 42P10 */
export function withForcedColumns(
  format: CopyFormat,
  { options, is_from: isFrom = false }: pg.CopyStmt,
  columns: readonly { readonly name: string }[],
): CopyFormat {
  const forced: Partial<Record<ForceOption, Set<number>>> = {};
  for (const { defname, arg } of sqlTree.nodesAs(options, 'DefElem')) {
    const option = forceOptions.find((each) => each === defname);
    if (option === undefined) continue;
    if (isFrom === (option === 'force_quote'))
      throw sqlError(
        '0A000',
        `COPY ${option.replaceAll('_', ' ')} only available using COPY ${isFrom ? 'TO' : 'FROM'}`,
      );
    if (arg === undefined || !('List' in arg || 'A_Star' in arg))
      throw sqlError('22023', `argument to option "${option}" must be a list of column names`);
    const positions = sqlTree.namesOf(sqlTree.itemsOf(arg)).map((name) => {
      const position = columns.findIndex((column) => column.name === name);
      if (position >= 0) return position;
      throw sqlError('42P10', `${option.toUpperCase()} column "${name}" not referenced by COPY`);
    });
    forced[option] = new Set('A_Star' in arg ? columns.keys() : positions);
  }
  return { ...format, forced };
}

const escapes: Readonly<Record<string, string>> = {
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
};
const letters = new Map(Object.entries(escapes).map(([letter, character]) => [character, letter]));

/** Returns a function that formats one line, including its end. */
export function lineWriter({
  isCsv,
  delimiter,
  null: nullText,
  quote,
  escape,
  forced,
}: CopyFormat): (fields: Fields) => string {
  const anyOf = (characters: string): RegExp =>
    new RegExp(
      `[${Array.from(characters, (each) => `\\x${each.charCodeAt(0).toString(16).padStart(2, '0')}`).join('')}]`,
      'g',
    );
  const special = anyOf(
    isCsv ? `${delimiter}${quote}\n\r` : `${delimiter}\\${[...letters.keys()].join('')}`,
  );
  const quoted = anyOf(quote + escape);
  const write = (text: string, position: number, isAlone: boolean): string => {
    if (!isCsv)
      return text.replace(special, (character) => `\\${letters.get(character) ?? character}`);
    const isPlain =
      forced.force_quote?.has(position) !== true &&
      text.search(special) < 0 &&
      text !== nullText &&
      !(isAlone && text === '\\.');
    return isPlain ? text : quote + text.replace(quoted, (character) => escape + character) + quote;
  };
  return (fields) =>
    `${fields.map((text, i) => (text === null ? nullText : write(text, i, fields.length === 1))).join(delimiter)}\n`;
}

export const recordBytesMax: number = 16 * 2 ** 20;

/** Splits chunks of any size into records. */
export class RecordReader {
  /** The number of lines so far. */
  line = 0;
  readonly #format: CopyFormat;
  /** The bytes after the last line break. */
  readonly #rest = new ByteWriter(1_024);
  #pendingBytes = 0;
  #fields: Fields = [];
  /** The start of the current field. In the text format it still has its escapes. */
  #field = '';
  #state: 'between records' | 'plain' | 'quoted' | 'after quotes' | 'ended' = 'between records';

  constructor(format: CopyFormat) {
    this.#format = format;
  }

  /** Yields the records that a chunk completes. Undefined stands for the end of the input. @throws 22P04, 22021, 54000 */
  *read(chunk: Uint8Array | undefined): Generator<Fields, void> {
    let start = 0;
    for (let end; chunk !== undefined && (end = chunk.indexOf(10, start)) >= 0; start = end + 1) {
      const fields = this.#endLine(chunk.subarray(start, end));
      if (fields !== undefined) yield fields;
    }
    if (chunk !== undefined) return this.#keep(chunk.subarray(start));
    const last = this.#rest.length > 0 ? this.#endLine(emptyBytes) : undefined;
    if (last !== undefined) yield last;
    if (this.#state !== 'between records' && this.#state !== 'ended')
      throw sqlError(
        '22P04',
        this.#format.isCsv ? 'unterminated CSV quoted field' : 'the data ends with a backslash',
      );
  }

  #keep(bytes: Uint8Array): void {
    this.#rest.raw(bytes);
    this.#count(bytes);
  }

  #count(bytes: Uint8Array): void {
    if ((this.#pendingBytes += bytes.length + 1) > recordBytesMax)
      throw sqlError('54000', `a row of COPY is longer than ${recordBytesMax} bytes`);
  }

  /** Takes the last bytes of a line, and returns the record that it completes, if any. */
  #endLine(tail: Uint8Array): Fields | undefined {
    const isWhole = this.#rest.length === 0;
    if (isWhole) this.#count(tail);
    else this.#keep(tail);
    const bytes = isWhole ? tail : this.#rest.bytes.subarray(0, this.#rest.length);
    this.#rest.length = 0;
    if (this.#state === 'ended') return void (this.#pendingBytes = 0);
    this.line++;
    const line = decodeText(bytes);
    if (this.#state === 'between records') this.#state = /^\\\.\r?$/.test(line) ? 'ended' : 'plain';
    if (
      this.#state === 'ended' ||
      !(this.#format.isCsv ? this.#scanCsv(line) : this.#scanText(line))
    )
      return undefined;
    this.#state = 'between records';
    this.#pendingBytes = 0;
    const fields = this.#fields;
    this.#fields = [];
    return fields;
  }

  /** Returns whether the line completes a record. */
  #scanText(line: string): boolean {
    const { delimiter, null: nullText } = this.#format;
    for (let i = 0, start = 0; ; i++) {
      if (line[i] === '\\') {
        if (++i < line.length) continue;
        this.#field += `${line.slice(start)}\n`;
        return false;
      }
      const isLast = i === line.length || (line[i] === '\r' && i === line.length - 1);
      if (!isLast && line[i] !== delimiter) continue;
      const raw = this.#field + line.slice(start, i);
      this.#fields.push(raw === nullText ? null : unescaped(raw));
      this.#field = '';
      start = i + 1;
      if (isLast) return true;
    }
  }

  #scanCsv(line: string): boolean {
    const { delimiter, null: nullText, quote, escape, forced } = this.#format;
    for (let i = 0; ; i++) {
      const character = line[i];
      if (this.#state === 'quoted') {
        if (character === escape && (line[i + 1] === quote || line[i + 1] === escape))
          this.#field += line[++i];
        else if (character === quote) this.#state = 'after quotes';
        else this.#field += character ?? '\n';
        if (character === undefined) return false;
        continue;
      }
      const isLast = character === undefined || (character === '\r' && i === line.length - 1);
      if (isLast || character === delimiter) {
        const position = this.#fields.length;
        const mayBeNull =
          this.#state === 'plain'
            ? forced.force_not_null?.has(position) !== true
            : forced.force_null?.has(position) === true;
        this.#fields.push(mayBeNull && this.#field === nullText ? null : this.#field);
        [this.#field, this.#state] = ['', 'plain'];
        if (isLast) return true;
      } else if (character === quote) this.#state = 'quoted';
      else this.#field += character;
    }
  }
}

/** Octal and hexadecimal escapes are bytes, so a character can consist of several of them. */
function unescaped(raw: string): string {
  if (!raw.includes('\\')) return raw;
  return raw.replace(
    /((?:\\(?:[0-7]{1,3}|x[\da-fA-F]{1,2}))+)|\\([^])/g,
    (_, codes: string | undefined, character: string) =>
      codes === undefined
        ? (escapes[character] ?? character)
        : decodeText(
            Uint8Array.from(codes.split('\\').slice(1), (code) =>
              code[0] === 'x' ? parseInt(code.slice(1), 16) : parseInt(code, 8),
            ),
          ),
  );
}
