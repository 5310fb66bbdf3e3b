// The buffered writes and the locks of a transaction, as another node needs them to run its next statement.
import { equalBytes } from '@themisdb/base';
import {
  decodeWriteSet,
  emptyWriteSet,
  encodeWriteSet,
  keyBytes,
  keyText,
  type ShardWriteSet,
  type Timestamp,
  type TransactionImage,
} from '@themisdb/storage';
import { PendingRecord } from '@themisdb/storage/commit';
import type { KeyText } from '@themisdb/storage/format';
import { effectsOf, type EntryWrite, type RecordWrite } from '@themisdb/storage/participant';
import type { HolderImage } from '../../locks/lock-holder.ts';
import type { TransactionState } from '../state.ts';
import type { StatementLocks } from './statement-locks.ts';

/** Each statement sends all earlier writes and locks, so a larger transaction stays on its node. */
const bytesMax = 128 * 1024;
const locksMax = 1000;

/** What blind writes have read; see `PessimisticLocks`. */
export interface BlindReads {
  readonly unconfirmed: number[];
  readonly proposedVersion: Timestamp;
}

interface Fields {
  /** One character for each byte. */
  readonly writeSet: KeyText;
  /** The keys of the rows that were written more than once. */
  readonly rewritten: readonly KeyText[];
  readonly writeCount: number;
  readonly provisionalVersion: string;
  readonly holder: HolderImage;
  readonly essential: readonly number[];
  readonly unconfirmed: number[];
  readonly proposedVersion: string;
}

export function fitsImage(
  { writes, reads }: TransactionState,
  { holder }: StatementLocks,
): boolean {
  const { buffer } = writes;
  const others = writes.points ?? writes.violations ?? buffer.events ?? reads.constraintReads;
  return (
    buffer.bytes <= bytesMax &&
    holder.mark <= locksMax &&
    others === undefined &&
    writes.layers.length + writes.idempotencyRecords.size + reads.guards.size === 0
  );
}

export async function exportImage(
  state: TransactionState,
  rows: StatementLocks,
  { unconfirmed, proposedVersion }: BlindReads,
  isLast: boolean,
): Promise<TransactionImage> {
  const rewritten: KeyText[] = [];
  state.writes.buffer.records.forEach(
    (record) => isRewritten(record) && rewritten.push(record.text),
  );
  const fields: Fields = {
    writeSet: keyText(encodeWriteSet({ ...writeSetOf(state), schema: rows.written })),
    rewritten,
    writeCount: state.writes.count,
    provisionalVersion: String(state.cell.version),
    holder: await rows.holder.exportImage(isLast),
    essential: [...rows.essential],
    unconfirmed,
    proposedVersion: String(proposedVersion),
  };
  return JSON.stringify(fields);
}

export async function adoptImage(
  state: TransactionState,
  rows: StatementLocks,
  image: TransactionImage,
): Promise<BlindReads> {
  const fields = JSON.parse(image) as Fields;
  const writeSet = decodeWriteSet(keyBytes(fields.writeSet));
  rows.holder.adoptImage(fields.holder);
  for (const shard of fields.essential) rows.essential.add(shard);
  for (const [id, version] of writeSet.schema) rows.written.set(id, version);
  state.cell.version = BigInt(fields.provisionalVersion);
  await adoptWrites(state, writeSet, new Set(fields.rewritten));
  state.writes.noteBuffered(fields.writeCount - state.writes.count);
  return { unconfirmed: fields.unconfirmed, proposedVersion: BigInt(fields.proposedVersion) };
}

function writeSetOf({ writes, reads }: TransactionState): ShardWriteSet {
  const records: RecordWrite[] = [];
  const entries: EntryWrite[] = [];
  writes.buffer.records.forEach(({ key, parts: { body, committed } }) =>
    records.push({ key, body, committed: committed?.envelope }),
  );
  writes.buffer.entries.forEach((entry) => entries.push(entry));
  const after = reads.after > reads.view.timestamp ? reads.after : reads.view.timestamp;
  return { ...emptyWriteSet, records, entries, after };
}

/** Buffers those of the writes that the transaction lacks. */
async function adoptWrites(
  state: TransactionState,
  writeSet: ShardWriteSet,
  rewritten: ReadonlySet<KeyText>,
): Promise<void> {
  const { deps, writes, reads, cell } = state;
  const isOutdated = ([id, version]: readonly [number, number]): boolean =>
    (deps.catalog().byId(id)?.schemaVersion ?? -1) < version;
  if ([...writeSet.schema].some(isOutdated)) await deps.syncCatalog();
  state.mustBeOpen();
  const { writeBuffer: given, counts } = effectsOf(deps.catalog(), writeSet);
  const { records, entries } = writes.buffer;
  given.records.forEach((record) => {
    const { key, text, parts } = record;
    const [own, isAgain] = [records.get(text), rewritten.has(text)];
    if (own && isSame(own.parts.body, parts.body) && isRewritten(own) === isAgain) return;
    // Once a write has ended, it only matters whether the state before it was the committed one.
    const before = isAgain ? record.after : parts.committed;
    records.set(new PendingRecord(key, { ...parts, before, cell }, text));
  });
  given.entries.forEach((entry) => {
    const own = entries.get(entry.text);
    if (own === undefined || !isSame(own.value, entry.value)) entries.set(entry);
  });
  writes.buffer.bytes = given.bytes;
  for (const [id, change] of counts) writes.addCount(id, change - (writes.counts.get(id) ?? 0));
  reads.commitAfter(writeSet.after);
}

function isRewritten({ parts }: PendingRecord): boolean {
  return parts.before !== parts.committed;
}

function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === undefined || b === undefined ? a === b : equalBytes(a, b);
}
