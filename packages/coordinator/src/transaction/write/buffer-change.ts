// Steps 3 and 4 of `TransactionWriter`: a change is checked against the keys that exist, and enters the write buffer.
import { andThen, equalBytes, type Awaitable } from '@themisdb/base';
import { keyExists, modeOfWrite, PendingRecord } from '@themisdb/storage/commit';
import { keyText } from '@themisdb/storage';
import type { KeyText, CommittedRecord } from '@themisdb/storage/format';
import type { TransactionState } from '../state.ts';
import { bufferChanges, checkOwners, type EntryChange } from './index-changes.ts';
import { mustHaveShortParts, partBytesMax } from './long-parts.ts';
import type { RowChange } from './row-change.ts';
import { recordKeyOf } from './value-taken.ts';

/** The values of those keys that exist beneath the write buffer. */
export type StoredValues = ReadonlyMap<KeyText, Uint8Array>;

const noneStored: StoredValues = new Map();

const needsOwner = (entry: EntryChange): boolean => entry.needsOwner;

/** Step 3 for one change. */
export function readStoredFor(state: TransactionState, change: RowChange): Awaitable<StoredValues> {
  return change.mustBeNew || change.entries.some(needsOwner)
    ? readStored(state, [change])
    : noneStored;
}

/** Step 3: reads the keys of new records, and the unique values that the changes take or free, in one round trip. */
export function readStored(
  state: TransactionState,
  changes: readonly RowChange[],
): Awaitable<StoredValues> {
  const keys: Uint8Array[] = [];
  for (const change of changes) {
    if (mustReadRecord(state, change)) keys.push(change.place.key);
    for (const entry of change.entries) if (mustReadOwner(state, entry)) keys.push(entry.key);
  }
  if (keys.length === 0) return noneStored;
  return andThen(state.readKeys(keys), (values) => {
    let found: Map<KeyText, Uint8Array> | undefined;
    for (let i = 0; i < keys.length; i++) {
      const value = values[i];
      if (value !== undefined) (found ??= new Map()).set(keyText(keys[i]!), value);
    }
    return found === undefined ? noneStored : withHolders(state, changes, found);
  });
}

function mustReadRecord(state: TransactionState, change: RowChange): boolean {
  const { place } = change;
  return (
    change.mustBeNew &&
    change.options.isAbsent !== true &&
    state.writes.buffer.records.get(place.text) === undefined &&
    state.reads.fetched?.cache?.lacksRow(place.collectionId, place.uuid) !== true
  );
}

function mustReadOwner(state: TransactionState, entry: EntryChange): boolean {
  const { key, value } = entry;
  if (!entry.needsOwner) return false;
  const text = keyText(key);
  const { fetched, view } = state.reads;
  if (state.writes.buffer.entries.get(text) !== undefined) return false;
  const mayAssume = state.options.assumesUnique === true && value !== undefined;
  if (mayAssume && view.requireAbsent(key)) return false;
  return fetched?.cache?.lacksEntry(text) !== true;
}

/** Adds the records that own conflicting unique values, so that the error can name their keys. */
async function withHolders(
  state: TransactionState,
  changes: readonly RowChange[],
  found: Map<KeyText, Uint8Array>,
): Promise<StoredValues> {
  const keys: Uint8Array[] = [];
  for (const { collection, entries } of changes)
    for (const { key, value } of entries.filter(needsOwner)) {
      const holder = value && found.get(keyText(key));
      if (holder !== undefined && !equalBytes(holder, value!))
        keys.push(recordKeyOf(state, collection, holder));
    }
  if (keys.length === 0) return found;
  const records = await state.readKeys(keys);
  records.forEach((record, i) => {
    if (record !== undefined) found.set(keyText(keys[i]!), record);
  });
  return found;
}

/** Step 4. All checks come first, so a failure leaves the buffer unchanged. */
export function bufferChange(
  state: TransactionState,
  change: RowChange,
  stored: StoredValues,
): PendingRecord {
  const { writes } = state;
  const { buffer } = writes;
  const { collection, place, key: name, before, body } = change;
  // A batch of rows with generated keys never needs their texts.
  const text = change.isKeyGenerated ? undefined : place.text;
  const pending = text === undefined ? undefined : buffer.records.get(text);
  if (
    change.mustBeNew &&
    (pending === undefined ? stored.has(text!) : pending.after !== undefined)
  ) {
    state.noteRead(text!);
    state.statements.noteConflictingRow(text!);
    throw keyExists(collection, name);
  }
  if (body !== undefined) state.mustAdmitRow(collection, body.length);
  if (body !== undefined && body.length > partBytesMax)
    mustHaveShortParts(state, collection, body, before);
  const entries = checkOwners(state, change, place.key, stored);
  state.mustFit(body?.length ?? 0, 1 + entries.length);

  const committed =
    pending === undefined ? (before as CommittedRecord | undefined) : pending.committed;
  const parts = { collection, uuid: place.uuid, name, committed, before, body, cell: state.cell };
  const record = new PendingRecord(place.key, parts, text);
  if (pending === undefined) buffer.records.append(record);
  else buffer.records.set(record);
  bufferChanges(state, entries, pending === undefined);
  const superseded = pending === undefined ? (committed?.envelope.length ?? 0) : 0;
  buffer.bytes += place.key.length + (body?.length ?? 0) + superseded + 110;
  writes.noteBuffered(1);
  if (before !== undefined) state.statements.noteWritten(text!, modeOfWrite(body === undefined));
  const delta = (body === undefined ? 0 : 1) - (before === undefined ? 0 : 1);
  if (delta !== 0) writes.addCount(collection.id, delta);
  return record;
}
