// The stored state of a sequence, which is the only entity of its collection.
import { objectFrom, type Value } from '@themisdb/base';
import { themisError, type Uuid } from '@themisdb/protocol';
import { uuidOfKey } from '@themisdb/sharding';
import type { CollectionInfo } from '@themisdb/catalog';
import type { SequencePosition } from './sequences.ts';
import type { Transaction } from './transaction.ts';

const stateKey = 'state';

export interface SequenceState extends SequencePosition {
  /** Rises whenever the values that a node has logged ahead become invalid. */
  readonly epoch: number;
}

export function incrementOf({ sql }: CollectionInfo): bigint {
  return BigInt(sql!.sequence!.increment);
}

/** Whether a position lies past the last value. */
export function isExhausted({ sql }: CollectionInfo, next: bigint): boolean {
  const { min, max } = sql!.sequence!;
  return next < BigInt(min) || next > BigInt(max);
}

/** Takes up to `wanted` values. @throws 2200H */
export function drawValues(
  sequence: CollectionInfo,
  { next, epoch }: SequenceState,
  wanted: bigint,
): { readonly first: bigint; readonly size: bigint; readonly after: SequenceState } {
  const definition = sequence.sql!.sequence!;
  const [increment, low, high] = [definition.increment, definition.min, definition.max].map(
    BigInt,
  ) as [bigint, bigint, bigint];
  const [start, last] = increment > 0n ? [low, high] : [high, low];
  const isOver = isExhausted(sequence, next);
  if (isOver && !definition.cycles)
    throw themisError('SQL_INVALID_DATA', {
      message: `nextval: reached ${increment > 0n ? 'maximum' : 'minimum'} value of sequence "${sequence.sql!.name ?? sequence.name}" (${last})`,
      details: { sqlstate: '2200H' },
    });
  const first = isOver ? start : next;
  const left = (last - first) / increment + 1n;
  const size = wanted < left ? wanted : left;
  return { first, size, after: { next: first + size * increment, isCalled: true, epoch } };
}

/** Sets the next value, and invalidates the values that any node has logged ahead. */
export async function overwriteSequence(
  transaction: Transaction,
  sequence: CollectionInfo,
  { next, isCalled }: SequencePosition,
): Promise<void> {
  const { epoch } = await readSequence(transaction, sequence);
  await writeSequence(transaction, sequence, { next, isCalled, epoch: epoch + 1 });
}

export function uuidOfSequenceState(sequence: CollectionInfo): Uuid {
  return uuidOfKey(sequence, stateKey);
}

export async function readSequence(
  transaction: Transaction,
  sequence: CollectionInfo,
): Promise<SequenceState> {
  const record = await transaction.reader(sequence).get(uuidOfSequenceState(sequence));
  return stateOfSequence(sequence, record?.document());
}

export function stateOfSequence(
  sequence: CollectionInfo,
  stored: Record<string, Value> = {},
): SequenceState {
  const { next = sequence.sql!.sequence!.start, isCalled = false, epoch = 0 } = stored;
  return { next: BigInt(next as string), isCalled: isCalled === true, epoch: Number(epoch) };
}

export async function writeSequence(
  transaction: Transaction,
  sequence: CollectionInfo,
  { next, isCalled, epoch }: SequenceState,
): Promise<void> {
  await transaction
    .writer(sequence)
    .put(objectFrom({ _key: stateKey, next: String(next), isCalled, epoch }));
}
