import { GraphQLError } from 'graphql';
import { crc32c, isArray, utf8Encode, type Value } from '@themisdb/base';
import { parseJson } from '@themisdb/protocol';
import type { Table } from './model.ts';
import { comparableOf, type QueryWriter } from './query-writer.ts';
import type { Arguments } from './selection.ts';

export interface SortKey {
  readonly value: string;
  readonly isDescending: boolean;
}

export function sortKeysOf(
  writer: QueryWriter,
  table: Table,
  row: string,
  orderBy: unknown,
): SortKey[] {
  return ((orderBy ?? []) as Arguments[]).map((item) => {
    const [entry, another] = Object.entries(item).filter(([, given]) => given !== null);
    // The fields of an input object have no order.
    if (entry === undefined || another !== undefined)
      throw new GraphQLError(
        'Each item of order_by must name one field, as in [{ a: asc }, { b: desc }].',
      );
    writer.spend(1);
    const [name, given] = entry;
    return name === '_at'
      ? {
          value: writer.pathOf(row, given as Arguments),
          isDescending: (given as Arguments)['direction'] === 'desc',
        }
      : { value: comparableOf(row, table.columns.get(name)!), isDescending: given === 'desc' };
  });
}

/** Appends the primary key, which makes the order total. */
export function withTieBreaker(
  keys: readonly SortKey[],
  { key, columns }: Table,
  row: string,
): SortKey[] {
  const isDescending = keys.at(-1)?.isDescending ?? false;
  const more = key.map((name) => ({ value: comparableOf(row, columns.get(name)!), isDescending }));
  return [...keys, ...more.filter(({ value }) => !keys.some((each) => each.value === value))];
}

/** A cursor holds a checksum of the order, and the row's sort keys. */
export function cursorOf(keys: readonly SortKey[]): string {
  return `TO_HEX(JSON_STRINGIFY([${checksumOf(keys)}, ${keys.map(({ value }) => value).join(', ')}]))`;
}

/** Selects the rows after a cursor. Its first comparison lets an index skip the earlier ones. */
export function afterCursor(writer: QueryWriter, keys: readonly SortKey[], cursor: string): string {
  writer.spend(cursor.length / 1000);
  const [checksum, ...values] = decode(cursor);
  if (checksum !== checksumOf(keys) || values.length !== keys.length)
    throw new GraphQLError(
      'The argument "after" must be the _cursor of a row from a query with the same order_by.',
    );
  return keys.reduceRight((rest, { value, isDescending }, i) => {
    const [sign, bound] = [isDescending ? '<' : '>', writer.bind(values[i])];
    return rest === ''
      ? `${value} ${sign} ${bound}`
      : `${value} ${sign}= ${bound} AND (${value} ${sign} ${bound} OR ${rest})`;
  }, '');
}

function checksumOf(keys: readonly SortKey[]): number {
  return crc32c(utf8Encode(JSON.stringify(keys).replace(/`row \d+`/g, ''))) & 0xffff;
}

function decode(cursor: string): readonly Value[] {
  try {
    const value = parseJson(
      Uint8Array.from(cursor.match(/../g) ?? [], (pair) => parseInt(pair, 16)),
    );
    return isArray(value) ? value : [];
  } catch {
    return [];
  }
}
