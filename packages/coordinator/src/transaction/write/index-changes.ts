import type { Uuid } from '@themisdb/protocol';
import { equalBytes, type Value } from '@themisdb/base';
import type { CollectionInfo, IndexInfo, SqlIndex } from '@themisdb/catalog';
import { checkedForm, type EntryEncoder, type RawEntry } from '@themisdb/storage/indexes';
import { keyText, type WrittenRow, deferrableOn } from '@themisdb/storage';
import {
  ownerBytes,
  space,
  spaceOf,
  type KeyText,
  BufferedRecord,
  type AnyRecord,
} from '@themisdb/storage/format';
import { PendingEntry, lockModes } from '@themisdb/storage/commit';
import type { TransactionState } from '../state.ts';
import { holderOf, valueTaken } from './value-taken.ts';
import { readRecord } from '../reader.ts';

/**
 * An index entry that a write puts or removes. It may be a claim, the entry that reserves a value of a unique
 * index.
 */
export interface EntryChange {
  readonly index: IndexInfo;
  readonly key: Uint8Array;
  /** The new value, or undefined if the entry is removed. */
  readonly value: Uint8Array | undefined;
  /** Whether the same entity already has an entry with this key. */
  readonly replaces: boolean;
  /**
   * Whether this entry reserves a unique value that another entity may hold. If so, the current holder must
   * be looked up in the snapshot.
   */
  readonly needsOwner: boolean;
}

const none: readonly RawEntry[] = [];

/**
 * Does the slow part of `entryChanges` in advance, in time slices. Returns undefined if there is none.
 * See `IndexKind.precompute`.
 */
export function precomputeEntries(
  state: TransactionState,
  collection: CollectionInfo,
  recordKey: Uint8Array,
  before: Value | undefined,
  after: Value | undefined,
): Promise<void> | undefined {
  const { indexes } = collection;
  let slow: Iterable<void>[] | undefined;
  for (let i = 0; i < indexes.length; i++) {
    const index = indexes[i]!;
    const { precompute } = state.deps.encoderOf(index);
    if (precompute === undefined) continue;
    for (const document of [
      before,
      checkedForm(state.deps.cipher, collection, index, after, recordKey),
    ]) {
      const steps = document === undefined ? undefined : precompute(document);
      if (steps !== undefined) (slow ??= []).push(steps);
    }
  }
  return slow && runSteps(state, slow);
}

async function runSteps(state: TransactionState, all: readonly Iterable<void>[]): Promise<void> {
  for (const steps of all) {
    for (const _ of steps) await state.slice.pause();
    if (state.slice.isOver) await state.slice.pause();
  }
}

/** Returns the index changes of one write. Unchanged entries are omitted. */
export function entryChanges(
  state: TransactionState,
  collection: CollectionInfo,
  recordKey: Uint8Array,
  documents: { readonly before: Value | undefined; readonly after: Value | undefined },
): EntryChange[] {
  const changes: EntryChange[] = [];
  const { before, after } = documents;
  let owner: Uint8Array | undefined;
  for (let i = 0; i < collection.indexes.length; i++) {
    const index = collection.indexes[i]!;
    const encoder = state.deps.encoderOf(index);
    const checked =
      encoder.check && checkedForm(state.deps.cipher, collection, index, after, recordKey);
    if (checked !== undefined) encoder.check!(checked);
    if (before !== undefined && after !== undefined && encoder.isUnaffected(before, after))
      continue;
    owner ??= recordKey.subarray(-ownerBytes);
    const old = before === undefined ? none : encoder.entriesOf(before, owner);
    const now = after === undefined ? none : encoder.entriesOf(after, owner);
    if (old.length === 0) for (let n = 0; n < now.length; n++) add(encoder, now[n]!, changes);
    else {
      // While duplicates can exist, another entity may have reserved the old value.
      const mayShare =
        index.unique &&
        (index.state === 'building' || deferrableOn(collection, index) !== undefined);
      if (now.length === 0) for (const { key } of old) remove(encoder, key, changes, mayShare);
      else difference(encoder, old, now, changes, mayShare);
    }
  }
  return changes;
}

function difference(
  encoder: EntryEncoder,
  old: readonly RawEntry[],
  now: readonly RawEntry[],
  changes: EntryChange[],
  mayShare: boolean,
): void {
  const { index } = encoder;
  const oldByText = new Map(old.map((entry) => [keyText(entry.key), entry]));
  for (const entry of now) {
    const text = keyText(entry.key);
    const same = oldByText.get(text);
    oldByText.delete(text);
    if (same === undefined) add(encoder, entry, changes);
    else if (!equalBytes(same.value, entry.value)) {
      const replaced = { index, ...entry, replaces: true, needsOwner: false };
      changes.push(replaced);
      if (index.global) changes.push({ ...replaced, key: encoder.globalKey(entry.key) });
    }
  }
  for (const { key } of oldByText.values()) remove(encoder, key, changes, mayShare);
}

function add(encoder: EntryEncoder, entry: RawEntry, changes: EntryChange[]): void {
  const { index } = encoder;
  changes.push({ index, key: entry.key, value: entry.value, replaces: false, needsOwner: false });
  const placed = encoder.placedOf(entry);
  if (placed !== undefined)
    changes.push({
      index,
      key: placed.key,
      value: placed.value,
      replaces: false,
      needsOwner: index.unique,
    });
}

function remove(
  encoder: EntryEncoder,
  key: Uint8Array,
  changes: EntryChange[],
  needsOwner: boolean,
): void {
  const { index } = encoder;
  const removed = { index, value: undefined, replaces: true };
  changes.push({ index, key, value: undefined, replaces: true, needsOwner: false });
  if (index.global) changes.push({ ...removed, key: encoder.globalKey(key), needsOwner: false });
  if (!encoder.hasClaim(key)) return;
  changes.push({ ...removed, key: encoder.claimOf(key).key, needsOwner });
}

/**
 * Checks who holds the unique values that a write reserves or frees. A value that another entity holds is not
 * freed. `stored` has the snapshot's entry for each change with `needsOwner`.
 * @throws UNIQUE_VIOLATION if the write reserves a value that another entity holds.
 */
export function checkOwners(
  state: TransactionState,
  draft: {
    readonly collection: CollectionInfo;
    readonly entries: readonly EntryChange[];
    readonly key: string;
    readonly uuid: Uuid;
    readonly body: Uint8Array | undefined;
    readonly before: AnyRecord | undefined;
  },
  recordKey: Uint8Array,
  stored: ReadonlyMap<KeyText, Uint8Array | undefined>,
): readonly EntryChange[] {
  const changes = draft.entries;
  if (changes.length === 0 || !changes.some(({ needsOwner }) => needsOwner)) return changes;
  return changes.filter((change) => {
    if (!change.needsOwner) return true;
    const text = keyText(change.key);
    const pending = state.writes.buffer.entries.get(text);
    const holder = pending === undefined ? stored.get(text) : pending.value;
    const isFree = holder === undefined;
    const isOwn = !isFree && equalBytes(holder, recordKey.subarray(-ownerBytes));
    if (change.value === undefined) {
      // The index build may be about to reserve this value for the entity, and must see that it is freed.
      return isOwn || isFree;
    }
    if (!isFree && !isOwn) {
      if (tryDeferClaim(state, draft, change)) return false;
      state.noteRead(text);
      state.statements.noteConflictingRow(text);
      // The duplicate may have been computed from a version of the row that is being replaced.
      if (draft.before !== undefined) state.statements.choose(keyText(recordKey), lockModes.update);
      const holderKey = holderOf(state, draft.collection, holder, stored);
      throw valueTaken(change, draft, holderKey);
    }
    return true;
  });
}

/** `isFresh` means that the entity has no buffered write yet, and therefore no buffered index entries. */
export function bufferChanges(
  state: TransactionState,
  changes: readonly EntryChange[],
  isFresh: boolean,
): void {
  const writeBuffer = state.writes.buffer;
  for (let i = 0; i < changes.length; i++) {
    const { index, key, value, replaces } = changes[i]!;
    if (isFresh && spaceOf(key) !== space.placed) {
      writeBuffer.entries.append(new PendingEntry(key, { index, existed: replaces, value }));
    } else {
      const existed = writeBuffer.entries.get(keyText(key))?.existed ?? replaces;
      writeBuffer.entries.set(new PendingEntry(key, { index, existed, value }));
    }
    writeBuffer.bytes += key.length + (value?.length ?? 0) + 8;
  }
}

/** Lets a row have a duplicate under a deferrable constraint. It claims the value at the end of its statement or transaction. */
function tryDeferClaim(
  state: TransactionState,
  { collection: table, uuid, body }: Parameters<typeof checkOwners>[1],
  { index }: EntryChange,
): boolean {
  const declared = table.state === 'hidden' ? undefined : deferrableOn(table, index);
  if (declared === undefined) return false;
  const { name, deferrable } = declared;
  const row = { collection: table, after: new BufferedRecord(table, uuid, body!, state.cell) };
  const run = ({ collection, after }: WrittenRow): Promise<void> =>
    claimValue(state, collection, after!.uuid, declared);
  const action = { table, name, deferrable: deferrable!, variant: 'unique', run };
  if (state.writes.constraints.tryDefer(action, row)) return true;
  if (state.statements.writing?.isQueueing !== true) return false;
  state.statements.writing.check(declared, row, run);
  return true;
}

/** Claims the value that a row has now. @throws UNIQUE_VIOLATION */
async function claimValue(
  state: TransactionState,
  collection: CollectionInfo,
  uuid: Uuid,
  declared: SqlIndex,
): Promise<void> {
  const row = (await readRecord(state, collection, uuid))?.document();
  if (row === undefined) return;
  const changes = entryChanges(state, collection, state.recordKey(collection, uuid), {
    before: undefined,
    after: row,
  });
  const claim = changes.find(
    ({ index, needsOwner }) => needsOwner && index.fields.join() === declared.claimFields!.join(),
  );
  if (claim === undefined) return;
  const text = keyText(claim.key);
  const pending = state.writes.buffer.entries.get(text);
  const holder = pending === undefined ? await state.stored().getOne(claim.key) : pending.value;
  if (holder === undefined) return bufferChanges(state, [claim], false);
  if (equalBytes(holder, claim.value!)) return;
  state.noteRead(text);
  state.statements.await(text, lockModes.probe);
  throw (
    state.rulesOf(collection)?.duplicate?.(declared, row) ??
    valueTaken(claim, { collection, key: row['_key'] as string }, undefined)
  );
}
