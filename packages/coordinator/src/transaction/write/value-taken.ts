import { concatBytes, type Value } from '@themisdb/base';
import { TupleReader } from '@themisdb/kv';
import { stringifyJson, themisError } from '@themisdb/protocol';
import { type CollectionInfo, type IndexInfo, encryptionOf } from '@themisdb/catalog';
import { claimPrefixBytes, space, type KeyText, CommittedRecord } from '@themisdb/storage/format';
import { sqlIndexNameOf, keyText } from '@themisdb/storage';
import type { TransactionState } from '../state.ts';
import { keyNamesOf } from '@themisdb/storage/catalog';

const shownCharacters = 100;

/**
 * Returns the record key of the entity that holds a unique value, given the ring token and uuid stored in the
 * unique index.
 */
export function recordKeyOf(
  state: TransactionState,
  { id }: CollectionInfo,
  owner: Uint8Array,
): Uint8Array {
  return concatBytes(state.deps.keys.owned(space.record, id), owner);
}

/** Returns the `_key` of the entity that holds a unique value, or undefined if its record was not read. */
export function holderOf(
  state: TransactionState,
  collection: CollectionInfo,
  owner: Uint8Array,
  stored: ReadonlyMap<KeyText, Uint8Array | undefined>,
): string | undefined {
  const key = recordKeyOf(state, collection, owner);
  const text = keyText(key);
  const pending = state.writes.buffer.records.get(text);
  if (pending !== undefined) return pending.after?.key;
  const envelope = stored.get(text);
  return envelope && new CommittedRecord(collection, key, envelope).key;
}

/**
 * Builds a UNIQUE_VIOLATION error that names the rejected entity, the duplicate values, and the entity
 * that already has them.
 */
export function valueTaken(
  claim: { readonly index: IndexInfo; readonly key: Uint8Array },
  { collection, key }: { readonly collection: CollectionInfo; readonly key: string },
  holder: string | undefined,
): Error {
  const { name } = claim.index;
  const fields = keyNamesOf(collection, claim.index);
  const values = valuesOfClaim(claim.key);
  const shown = fields
    .map((field, i) =>
      encryptionOf(collection, field) || claim.index.paths[i]!.expression !== undefined
        ? `this ${field}`
        : `${field} ${show(values[i] ?? null)}`,
    )
    .join(', ');
  const other = holder === undefined ? 'another one' : `the one with the key ${show(holder)}`;
  return themisError('UNIQUE_VIOLATION', {
    message: `the entity with the key ${show(key)} cannot have ${shown}: ${other} has it already, and index "${sqlIndexNameOf(collection, name)}" is unique`,
    details: {
      index: name,
      fields,
      key,
      ...(holder === undefined ? {} : { holder }),
      // The statement may have named only the partitioned table.
      ...(collection.sql?.partitionOf && { collection: collection.name }),
    },
  });
}

function valuesOfClaim(key: Uint8Array): Value[] {
  const reader = new TupleReader(key, claimPrefixBytes);
  const values: Value[] = [];
  while (reader.position < key.length) values.push(reader.value());
  return values;
}

function show(value: Value): string {
  const text = stringifyJson(value);
  return text.length <= shownCharacters ? text : `${text.slice(0, shownCharacters)}…`;
}
