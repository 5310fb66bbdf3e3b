// The parts of a row that are copied into keys, locks and caches have a lower limit than the row.
import { isObject, type Value, type ValueObject } from '@themisdb/base';
import { shownNameOf, type CollectionInfo } from '@themisdb/catalog';
import { encodeTuple } from '@themisdb/kv';
import { themisError } from '@themisdb/protocol';
import { decodeBody, ownerBytes } from '@themisdb/storage/format';
import type { TransactionState } from '../state.ts';

/** Above what a B-tree of PostgreSQL takes, even after compression. A smaller row needs no check. */
export const partBytesMax: number = 512 * 1024;

const anyOwner = new Uint8Array(ownerBytes);

/**
 * Checks a row of more than `partBytesMax`. What is stored already stays as it is: restores, standbys and rewrites copy any row,
 * and a row with a long part can still be updated.
 *
 * @throws LIMIT_EXCEEDED
 */
export function mustHaveShortParts(
  state: TransactionState,
  collection: CollectionInfo,
  body: Uint8Array,
  before?: { document(): ValueObject },
): void {
  if (state.origin.writer === undefined || collection.state === 'hidden') return;
  const part = longPartOf(state, collection, decodeBody(collection, body, 0));
  if (part === undefined || (before && longPartOf(state, collection, before.document()) === part))
    return;
  throw themisError('LIMIT_EXCEEDED', {
    message: `${part} in "${shownNameOf(collection)}" would take more than ${partBytesMax} bytes; use a shorter value, such as its hash`,
    details: { limit: 'key', max: partBytesMax, sqlstate: '54000' },
  });
}

function longPartOf(
  { deps }: TransactionState,
  { model, sql, indexes }: CollectionInfo,
  row: ValueObject,
): string | undefined {
  // The record of a series holds nothing but its tags.
  if (model === 'timeseries') return isLong([row]) ? 'the tags of a series' : undefined;
  if (isLong(sql?.primaryKey?.columns.map((name) => row[name]!) ?? [])) return 'a primary key';
  for (const index of indexes)
    for (const { key } of deps.encoderOf(index).entriesOf(row, anyOwner))
      if (key.length > partBytesMax) return `an entry of index "${index.name}"`;
  return hasLongName(row) ? 'the name of an attribute' : undefined;
}

function isLong(values: readonly Value[]): boolean {
  return encodeTuple(values).length > partBytesMax;
}

function hasLongName(value: Value): boolean {
  if (Array.isArray(value)) return value.some(hasLongName);
  return (
    isObject(value) &&
    Object.entries(value).some(([name, each]) => name.length > partBytesMax || hasLongName(each))
  );
}
