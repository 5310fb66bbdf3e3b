import { GraphQLError } from 'graphql';
import { crc32c, isArray, utf8Encode, type Value } from '@themisdb/base';
import { parseJson } from '@themisdb/protocol';
import type { Table } from './model.ts';
import type { QueryWriter } from './query-writer.ts';
import type { Arguments } from './selection.ts';
import { comparison, fieldOf, isNull, storedOf, type Subject } from './subject.ts';

export interface SortKey extends Subject {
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
      : { ...fieldOf(row, table, name), isDescending: given === 'desc' };
  });
}

/** Appends the primary key, which makes the order total. */
export function withTieBreaker(keys: readonly SortKey[], table: Table, row: string): SortKey[] {
  const isDescending = keys.at(-1)?.isDescending ?? false;
  const more = table.key.map((name) => ({ ...fieldOf(row, table, name), isDescending }));
  return [...keys, ...more.filter(({ value }) => !keys.some((each) => each.value === value))];
}

export function sortClause(keys: readonly SortKey[]): string {
  const terms = keys.flatMap(({ value, column, isDescending }) => {
    const key = column === undefined ? value : `SQL::SORT_KEY(${column.reference})`;
    const parts =
      column === undefined || column.spec.notNull === true ? [key] : [`${key} == null`, key];
    return parts.map((part) => (isDescending ? `${part} DESC` : part));
  });
  return terms.length === 0 ? '' : ` SORT ${terms.join(', ')}`;
}

/** A cursor holds a checksum of the order, and the row's sort keys. */
export function cursorOf(keys: readonly SortKey[]): string {
  return `TO_HEX(JSON_STRINGIFY([${checksumOf(keys)}, ${keys.map(storedOf).join(', ')}]))`;
}

/**
 * Returns one or two conditions, which select consecutive ranges of the rows after a cursor. The nulls of a column are
 * a range of their own, because an index has them at its other end.
 */
export function rangesAfter(
  writer: QueryWriter,
  keys: readonly SortKey[],
  cursor: string,
): string[] {
  writer.spend(cursor.length / 1000);
  const [checksum, ...values] = decode(cursor);
  if (checksum !== checksumOf(keys) || values.length !== keys.length)
    throw new GraphQLError(
      'The argument "after" must be the _cursor of a row from a query with the same order_by.',
    );
  return keys.reduceRight<string[]>((later, key, i) => {
    const { value, column, isDescending } = key;
    const bound = values[i]!;
    const ties = later.join(' OR ') || 'false';
    if (column !== undefined && bound === null)
      return [`${isNull(key)} AND (${ties})`, ...(isDescending ? [isNull(key, false)] : [])];
    const beyond = (orEqual: boolean): string =>
      column === undefined
        ? `${value} ${isDescending ? '<' : '>'}${orEqual ? '=' : ''} ${writer.bind(bound)}`
        : comparison(writer, key, `${isDescending ? '_lt' : '_gt'}${orEqual ? 'e' : ''}`, bound);
    // The redundant first comparison lets an index skip the earlier rows.
    const range =
      later.length === 0 ? beyond(false) : `${beyond(true)} AND (${beyond(false)} OR ${ties})`;
    const endsWithNulls = column !== undefined && column.spec.notNull !== true && !isDescending;
    return endsWithNulls ? [range, isNull(key)] : [range];
  }, []);
}

function checksumOf(keys: readonly SortKey[]): number {
  const order = keys.map(({ value, isDescending }) => `${value} ${isDescending}`).join();
  return crc32c(utf8Encode(order.replace(/`row \d+`/g, ''))) & 0xffff;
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
