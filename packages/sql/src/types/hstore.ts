/** hstore, whose value is an object of strings and nulls. */
import { ByteWriter, concatBytes, isArray, utf8Encode } from '@themisdb/base';
import { spend } from '../budget.ts';
import type { SqlType } from '../contract.ts';
import { sqlError } from '../errors.ts';
import type { List } from './containers.ts';
import { decodeText, defineType, quoted, withoutNul } from './define.ts';
import { jsonbKeys, objectOf } from './json.ts';
import { bigEndian, BinaryReader, byteLength, Scanner } from './scanner.ts';

export type Hstore = Readonly<Record<string, string | null>>;
export type HstorePair = readonly [key: string, value: string | null];

/** In the order of the text form. */
export function pairsOf(value: Hstore): HstorePair[] {
  return jsonbKeys(value).map((key) => [key, value[key]!]);
}

/** Of equal keys, the first one stays. */
export function hstoreOf(pairs: readonly (readonly (string | null)[])[]): Hstore {
  if (pairs.some(([key]) => key === null))
    throw sqlError('22004', 'null value not allowed for hstore key');
  return objectOf((pairs as readonly HstorePair[]).toReversed()) as Hstore;
}

const itemText = (item: string | null): string =>
  item === null ? 'NULL' : `"${item.replace(/["\\]/g, '\\$&')}"`;

export const hstore: SqlType = defineType<Hstore>({
  oid: 9_002,
  name: 'hstore',
  category: 'U',
  extension: 'hstore',
  input(text, context) {
    spend(context, 8 * text.length);
    const scanner = new Scanner(withoutNul(text));
    const must = (holds: boolean): void => {
      if (!holds)
        throw sqlError(
          '42601',
          `syntax error in hstore at position ${scanner.at}: ${quoted(text)}`,
        );
    };
    const item = (isKey: boolean): string | null => {
      const isQuoted = scanner.accept('"');
      const word = scanner.until(isQuoted ? /"/ : isKey ? /[ \t-\r=]/ : /[ \t-\r,]/);
      must(isQuoted ? scanner.accept('"') : word !== '');
      must(isKey ? scanner.accept('=>') : scanner.accept(',') || scanner.isAtEnd);
      return !isKey && !isQuoted && /^null$/i.test(word) ? null : word;
    };
    const pairs: (string | null)[][] = [];
    while (!scanner.skipSpace().isAtEnd) pairs.push([item(true), item(false)]);
    return hstoreOf(pairs);
  },
  output: (value) =>
    pairsOf(value)
      .map((pair) => pair.map(itemText).join('=>'))
      .join(', '),
  receive(bytes) {
    const reader = new BinaryReader(bytes);
    const item = (length = reader.integer(4)): string | null =>
      length < 0 ? null : decodeText(reader.take(length));
    return hstoreOf(reader.list(4, () => [item(), item()]));
  },
  send(value) {
    const [writer, pairs] = [new ByteWriter(), pairsOf(value)];
    writer.raw(bigEndian(pairs.length, 4));
    for (const item of pairs.flat())
      writer.raw(
        concatBytes(bigEndian(item === null ? -1 : byteLength(item), 4), utf8Encode(item ?? '')),
      );
    return writer.slice();
  },
  sortKey: (value) => pairsOf(value).flatMap(([key, item]) => [key, item ?? []]),
});

/** With `isLoose`, values that look like numbers or booleans lose their quotes. */
export function hstoreJson(store: Hstore, isLoose: boolean = false): string {
  const valueText = (value: string | null): string =>
    isLoose && /^[tf]$/.test(value!)
      ? String(value === 't')
      : isLoose && /^-?(0|[1-9]\d*)(\.\d+)?(e[-+]?\d+)?$/i.test(value!)
        ? value!
        : JSON.stringify(value);
  return `{${pairsOf(store)
    .map(([key, value]) => `${JSON.stringify(key)}: ${valueText(value)}`)
    .join(', ')}}`;
}

/** Converts a list of keys and values, or an array of pairs. */
export function hstoreOfArray(array: List): Hstore {
  const items = array.flat() as (string | null)[];
  if (items.length % 2 !== 0 || (isArray(array[0]) && (array[0].length !== 2 || isArray(items[0]))))
    throw sqlError('2202E', 'array must have two columns, or an even number of elements');
  return hstoreOf(
    Array.from({ length: items.length / 2 }, (_, i) => items.slice(2 * i, 2 * i + 2)),
  );
}
