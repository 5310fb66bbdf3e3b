// The server reads a JSON number with a point or an exponent as a double, which rounds it if it has many digits.
import { isInt64 } from '@themisdb/base';
import type { ColumnBody } from '@themisdb/protocol';
import type { Chunk } from './chunk.ts';

/** A number is `digits` × 10 ^ `exponent`. The digits have no zeros at either end. */
function significandOf(text: string): { digits: string; exponent: number } {
  const [, whole = '', fraction = '', power = 0] =
    /(\d*)(?:\.(\d*))?(?:e(.*))?$/iy.exec(text.replace(/^[+-]/, '')) ?? [];
  const all = (whole + fraction).replace(/^0+/, '');
  let length = all.length;
  while (all[length - 1] === '0') length--;
  const exponent = Number(power) - fraction.length + all.length - length;
  return { digits: all.slice(0, length), exponent };
}

/** Whether the double that is nearest to a decimal number prints with the same digits. */
export function survivesAsDouble(text: string): boolean {
  const value = Number(text);
  return (
    Number.isFinite(value) && significandOf(text).digits === significandOf(String(value)).digits
  );
}

/** Returns the plain digits of a number such as `9007199254740993.0`, if it is an integer of 64 bits. */
function tryIntegerText(text: string): string | undefined {
  const { digits, exponent } = significandOf(text);
  if (exponent < 0 || digits.length + exponent > 19) return undefined;
  const value = BigInt(digits) * 10n ** BigInt(exponent) * (text.startsWith('-') ? -1n : 1n);
  return isInt64(value) ? String(value) : undefined;
}

/** Whether a number is a double that a program has printed with surplus digits, such as `0.10000000000000001`. */
function isPrintedDouble(text: string): boolean {
  const { digits } = significandOf(text);
  const printed = Number(text).toPrecision(Math.min(digits.length, 100));
  return significandOf(printed).digits === digits;
}

/** Decodes a JSON string whose bytes are given as Latin-1. The server refuses an invalid one. */
function tryName(label: string): string | undefined {
  try {
    return JSON.parse(Buffer.from(label, 'latin1').toString()) as string;
  } catch {
    return undefined;
  }
}

const mayBeRounded = /[:,[]\s*-?(?:[\d.]{16}|[\d.]+e)/i;
/** A string, with the colon that makes it a name; or a number; or a bracket. */
const jsonToken = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|(-?\d[\d.e+-]*)|[{}[\]]/gi;
const jsonNumber = /^-?(0|[1-9]\d*)(\.\d+)?(e[+-]?\d+)?$/i;

/** Respells the numbers of records so that they keep their digits, and warns of those for which that is not possible. */
export class ExactNumbers {
  readonly #columns: ReadonlyMap<string, ColumnBody>;
  #rounded: string | undefined;

  constructor(columns: readonly ColumnBody[] = []) {
    this.#columns = new Map(columns.map((column) => [column.name, column]));
  }

  /** Latin-1 preserves the bytes of each line. */
  async *convert(chunks: AsyncIterable<Chunk>): AsyncIterableIterator<Chunk> {
    for await (const chunk of chunks) {
      const text = Buffer.from(chunk.ndjson).toString('latin1');
      if (!mayBeRounded.test(text)) yield chunk;
      else {
        const lines = text.split('\n').map((line) => this.#convertRecord(line));
        yield { ...chunk, ndjson: Buffer.from(lines.join('\n'), 'latin1') };
      }
    }
  }

  warnings(): string[] {
    if (this.#rounded === undefined) return [];
    return [
      `numbers such as ${this.#rounded.slice(0, 50)} were rounded to doubles; to keep all their digits, load them into a numeric column, or as text`,
    ];
  }

  #convertRecord(record: string): string {
    if (!mayBeRounded.test(record)) return record;
    let depth = 0;
    let label = '';
    return record.replaceAll(jsonToken, (token, text?: string, colon?: string, number?: string) => {
      if (number !== undefined) return this.#convertNumber(number, label);
      if (text === undefined) depth += '{['.includes(token) ? 1 : -1;
      else if (colon !== undefined && depth === 1) label = text;
      return token;
    });
  }

  /** The type of the column with this label, or of its elements. Empty if there is no such column. */
  #typeOf(label: string): string {
    const name = this.#columns.size === 0 ? undefined : tryName(label);
    const column = name === undefined ? undefined : this.#columns.get(name);
    return column?.sql?.type.replace(/^_/, '') ?? column?.type ?? '';
  }

  #convertNumber(text: string, label: string): string {
    // The server itself keeps or refuses a plain integer, and refuses what is not a number.
    const isItsConcern = !/[.e]/i.test(text) || !jsonNumber.test(text);
    if (isItsConcern) return text;
    const type = this.#typeOf(label);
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
    if (!isPrintedDouble(text)) this.#rounded ??= text;
    return text;
  }
}
