// The server reads a JSON number with a point or an exponent as a double, which rounds it if it has many digits.
import { isInt64, parseBigInt } from '@themisdb/base';
import {
  isPrintedDouble,
  significandOf,
  survivesAsDouble,
  type ColumnBody,
} from '@themisdb/protocol';
import { replaceScalars } from './json-tokens.ts';

/** Returns the plain digits of a number such as `9007199254740993.0`, if it is an integer of 64 bits. */
function tryIntegerText(text: string): string | undefined {
  const { digits, exponent } = significandOf(text);
  if (exponent < 0 || digits.length + exponent > 19) return undefined;
  const value = parseBigInt(digits + '0'.repeat(exponent)) * (text.startsWith('-') ? -1n : 1n);
  return isInt64(value) ? String(value) : undefined;
}

const mayBeRounded = /(?:^|[:,[])\s*-?(?:[\d.]{16}|[\d.]+e)/i;

/** Respells the numbers of records so that they keep their digits, and warns of those for which that is not possible. */
export class ExactNumbers {
  readonly #columns: ReadonlyMap<string, ColumnBody>;
  #rounded: string | undefined;

  constructor(columns: readonly ColumnBody[] = []) {
    this.#columns = new Map(columns.map((column) => [column.name, column]));
  }

  convert(record: string): string {
    if (!mayBeRounded.test(record)) return record;
    return replaceScalars(record, ({ attribute, json, text }) =>
      text === undefined ? this.#convertNumber(json, attribute) : json,
    );
  }

  /** Does the same for the value of one attribute. */
  convertValue(json: string, attribute: string): string {
    if (json[0] === '"' || !mayBeRounded.test(json)) return json;
    if (/^-?\d/.test(json)) return this.#convertNumber(json, attribute);
    return replaceScalars(json, (each) =>
      each.text === undefined ? this.#convertNumber(each.json, attribute) : each.json,
    );
  }

  warnings(): string[] {
    if (this.#rounded === undefined) return [];
    return [
      `numbers such as ${this.#rounded.slice(0, 50)} were rounded to doubles; to keep all their digits, load them into a numeric column, or as text`,
    ];
  }

  /** The type of a column, or of its elements. Empty if there is no such column. */
  #typeOf(attribute: string): string {
    const column = this.#columns.get(attribute);
    return column?.sql?.type.replace(/^_/, '') ?? column?.type ?? '';
  }

  #convertNumber(text: string, attribute: string): string {
    // The server itself keeps or refuses a plain integer.
    if (!/[.e]/i.test(text)) return text;
    const type = this.#typeOf(attribute);
    if (type.startsWith('float')) return text;
    const isInteger = /^int\d?$/.test(type);
    if (survivesAsDouble(text))
      return isInteger && !Number.isSafeInteger(Number(text))
        ? (tryIntegerText(text) ?? text)
        : text;
    const integer = tryIntegerText(text);
    if (integer !== undefined) return integer;
    // A decimal column takes all digits of a string, and a column of integers refuses it.
    if (isInteger || type === 'numeric' || type === 'decimal') return `"${text}"`;
    // The server refuses it in a column of JSON.
    if (!isPrintedDouble(text) && !/^jsonb?$/.test(this.#columns.get(attribute)?.sql?.type ?? ''))
      this.#rounded ??= text;
    return text;
  }
}
