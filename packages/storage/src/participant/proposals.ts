import { assert, ByteReader, ByteWriter } from '@themisdb/base';
import { decodeStep } from '../catalog/schema-step.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { getU64 } from '../format/codec/integers.ts';
import { CommandWriter } from '../format/command.ts';
import type { BuiltCommand, Proposal } from '../mvcc/shard-state.ts';
import { EffectsWriter, type CommitTimestamps } from '../transaction/effects-writer.ts';
import { Validation, type Effects, type Locks } from '../transaction/validation.ts';
import type { ParticipantContext } from './context.ts';
import { Prepared, type Decision } from './prepared-transactions.ts';
import { SchemaWriter } from './schema-writer.ts';
import {
  decodeTransfer,
  buildTransfer,
  locksOfTransfer,
  mustHaveArrivedWhole,
  mustOwnStill,
} from './transfer.ts';
import { effectsOf, type ShardWriteSet } from './write-set.ts';

const commandOverhead = 1024;

/** Writes what a part changes into a command, beside other things. */
function applyWriteSet(
  context: ParticipantContext,
  command: CommandWriter,
  writeSet: ShardWriteSet,
  effects: Effects,
  at: CommitTimestamps,
): Omit<BuiltCommand, 'command'> {
  if (writeSet.schema !== undefined)
    return {
      ...new SchemaWriter(context).build(command, decodeStep(writeSet.schema), at),
      version: at.version,
    };
  if (writeSet.transfer !== undefined)
    return {
      ...buildTransfer(context, command, decodeTransfer(writeSet.transfer), at.version),
      version: at.version,
    };
  const writer = new EffectsWriter(context, effects);
  const { counts } = effects;
  return {
    ...writer.write(command, at),
    counts,
    version: at.version,
    applied: () => writer.applied(),
  };
}

function validated(context: ParticipantContext, writeSet: ShardWriteSet): Effects {
  if (writeSet.transfer !== undefined) {
    const transfer = decodeTransfer(writeSet.transfer);
    mustOwnStill(transfer, context.pipeline.catalog.owned);
    mustHaveArrivedWhole(transfer);
  }
  const effects = effectsOf(context, writeSet);
  const locks = locksOfChange(context, writeSet);
  new Validation(context, locks === undefined ? effects : { ...effects, locks }).run();
  return effects;
}

/** What a change of the catalogue, or of the owner of a range, locks beyond keys that it names. */
export function locksOfChange(
  context: ParticipantContext,

  { schema: step, transfer }: ShardWriteSet,
): Locks | undefined {
  if (transfer !== undefined) return locksOfTransfer(context, decodeTransfer(transfer));
  return step && new SchemaWriter(context).locksOf(decodeStep(step));
}

/** Validates a part and locks what is in it, until the transaction is finished or aborted. */
export class PrepareProposal implements Proposal {
  readonly #context: ParticipantContext;
  readonly #given: Pick<Prepared, 'id' | 'primaryShard' | 'bytes'>;
  readonly #writeSet: ShardWriteSet;
  readonly sizeHint: number;

  constructor(
    context: ParticipantContext,
    given: Pick<Prepared, 'id' | 'primaryShard' | 'bytes'>,
    writeSet: ShardWriteSet,
  ) {
    this.#context = context;
    this.#given = given;
    this.#writeSet = writeSet;
    this.sizeHint = given.bytes.length + commandOverhead;
  }

  build(timestamp: Timestamp): BuiltCommand {
    const { keys, prepared } = this.#context;
    validated(this.#context, this.#writeSet);
    const entry = new Prepared({ ...this.#given, prepareTimestamp: timestamp });
    const command = new CommandWriter(timestamp, this.sizeHint);
    command.put(keys.transaction('prepared', entry.id), encodePrepared(entry));
    prepared.add(entry);
    const undo = (): void => prepared.remove(entry.id);
    return { command: command.finish(), written: [], undo };
  }
}

/** Commits a part that needs no other shard, or whose others have all prepared. */
export class DecideProposal implements Proposal {
  readonly #context: ParticipantContext;
  readonly #writeSet: ShardWriteSet;
  readonly #decided: { readonly id: string; readonly others: readonly number[] } | undefined;
  readonly sizeHint: number;

  constructor(
    context: ParticipantContext,
    writeSet: ShardWriteSet,
    bytes: number,
    decided?: { readonly id: string; readonly others: readonly number[] },
  ) {
    this.#context = context;
    this.#writeSet = writeSet;
    this.#decided = decided;
    this.sizeHint = bytes * 2 + commandOverhead;
  }

  build(timestamp: Timestamp): BuiltCommand {
    const effects = validated(this.#context, this.#writeSet);
    const command = new CommandWriter(timestamp, this.sizeHint);
    const at = { timestamp, version: timestamp };
    const built = applyWriteSet(this.#context, command, this.#writeSet, effects, at);
    if (this.#decided === undefined) return { ...built, command: command.finish() };
    const { keys, prepared } = this.#context;
    const { id, others } = this.#decided;
    const decision = { version: timestamp, others };
    command.put(keys.transaction('decided', id), encodeDecision(decision));
    return {
      ...built,
      command: command.finish(),
      applied: (place) => {
        prepared.decisions.set(id, decision);
        built.applied?.(place);
      },
    };
  }
}

/** Ends a prepared part: with its effects at the version of the decision, or without them. */
export class EndProposal implements Proposal {
  readonly #context: ParticipantContext;
  readonly #entry: Prepared;
  /** Undefined: aborted. */
  readonly #version: Timestamp | undefined;
  readonly sizeHint: number;

  constructor(context: ParticipantContext, entry: Prepared, version: Timestamp | undefined) {
    this.#context = context;
    this.#entry = entry;
    this.#version = version;
    this.sizeHint = entry.bytes.length * 2 + commandOverhead;
  }

  build(timestamp: Timestamp): BuiltCommand {
    const { keys, prepared } = this.#context;
    const entry = this.#entry;
    assert(entry.isLocking, 'a prepared part ends once');
    const command = new CommandWriter(timestamp, this.sizeHint);
    command.delete(keys.transaction('prepared', entry.id));
    const built = this.#effects(command, timestamp);
    entry.isLocking = false;
    return {
      ...built,
      command: command.finish(),
      undo: () => {
        entry.isLocking = true;
        built.undo?.();
      },
      applied: (place) => {
        built.applied?.(place);
        prepared.remove(entry.id);
      },
    };
  }

  #effects(command: CommandWriter, timestamp: Timestamp): Omit<BuiltCommand, 'command'> {
    if (this.#version === undefined) return { written: [] };
    const { writeSet } = this.#entry;
    const effects = effectsOf(this.#context, writeSet);
    const at = { timestamp, version: this.#version };
    return applyWriteSet(this.#context, command, writeSet, effects, at);
  }
}

/** `[stamp u64][primaryShard u32][part]`. */
function encodePrepared({ prepareTimestamp, primaryShard, bytes }: Prepared): Uint8Array {
  const out = new ByteWriter(bytes.length + 12);
  out.u64(prepareTimestamp);
  out.u32(primaryShard);
  out.raw(bytes);
  return out.slice();
}

export function decodePrepared(id: string, stored: Uint8Array): Prepared {
  const primaryShard = new ByteReader(stored.subarray(8)).u32();
  return new Prepared({
    id,
    prepareTimestamp: getU64(stored, 0),
    primaryShard,
    bytes: stored.subarray(12),
  });
}

/** `[version u64]`, then each shard as u32. */
function encodeDecision({ version, others }: Decision): Uint8Array {
  const out = new ByteWriter(8 + 4 * others.length);
  out.u64(version);
  for (const shard of others) out.u32(shard);
  return out.slice();
}

export function decodeDecision(stored: Uint8Array): Decision {
  const from = new ByteReader(stored.subarray(8));
  const others: number[] = [];
  while (!from.isAtEnd) others.push(from.u32());
  return { version: getU64(stored, 0), others };
}
