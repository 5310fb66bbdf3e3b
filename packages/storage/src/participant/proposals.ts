import { assert, ByteReader, ByteWriter } from '@themisdb/base';
import { getU64 } from '../codec/integers.ts';
import { decodeStep } from '../catalog/schema-step.ts';
import type { SchemaChanges } from '../catalog/schema-changes.ts';
import type { Timestamp } from '../contract/transaction.ts';
import type { StoreContext } from '../context.ts';
import { CommandWriter } from '../log/command.ts';
import type { Formed, Proposal } from '../log/pipeline.ts';
import {
  decodeTransfer,
  formTransfer,
  locksOfTransfer,
  mustHaveArrivedWhole,
  mustOwnStill,
} from '../transfer/transfer.ts';
import { EffectsWriter, type CommitStamps } from '../transaction/effects-writer.ts';
import { Validation, type Effects } from '../transaction/validation.ts';
import { effectsOf, type Part } from './part.ts';
import { Prepared, type Decision, type Locks } from './prepared-book.ts';

/** What proposals of a participant work with. */
export interface ParticipantParts {
  readonly context: StoreContext;
  readonly schema: SchemaChanges;
}

const commandOverhead = 1024;

/** Writes what a part changes into a command, beside other things. */
function writePart(
  { context, schema }: ParticipantParts,
  command: CommandWriter,
  part: Part,
  effects: Effects,
  at: CommitStamps,
): Omit<Formed, 'command'> {
  if (part.schema !== undefined)
    return { ...schema.form(command, decodeStep(part.schema), at), version: at.version };
  if (part.transfer !== undefined)
    return {
      ...formTransfer(context, command, decodeTransfer(part.transfer), at.version),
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

function validated({ context, schema }: ParticipantParts, part: Part): Effects {
  if (part.transfer !== undefined) {
    const transfer = decodeTransfer(part.transfer);
    mustOwnStill(transfer, context.pipeline.catalog.owned);
    mustHaveArrivedWhole(transfer);
  }
  const effects = effectsOf(context, part);
  const locks = locksOfChange(context, schema, part);
  new Validation(context, locks === undefined ? effects : { ...effects, locks }).run();
  return effects;
}

/** What a change of the catalogue, or of the owner of a range, locks beyond keys that it names. */
export function locksOfChange(
  context: StoreContext,
  schema: SchemaChanges,
  { schema: step, transfer }: Part,
): Locks | undefined {
  if (transfer !== undefined) return locksOfTransfer(context, decodeTransfer(transfer));
  return step && schema.locksOf(decodeStep(step));
}

/** Validates a part and locks what is in it, until the transaction is finished or aborted. */
export class PrepareProposal implements Proposal {
  readonly #parts: ParticipantParts;
  readonly #given: Pick<Prepared, 'id' | 'decider' | 'bytes'>;
  readonly #part: Part;
  readonly sizeHint: number;

  constructor(
    parts: ParticipantParts,
    given: Pick<Prepared, 'id' | 'decider' | 'bytes'>,
    part: Part,
  ) {
    this.#parts = parts;
    this.#given = given;
    this.#part = part;
    this.sizeHint = given.bytes.length + commandOverhead;
  }

  form(timestamp: Timestamp): Formed {
    const { keys, prepared } = this.#parts.context;
    validated(this.#parts, this.#part);
    const entry = new Prepared({ ...this.#given, stamp: timestamp });
    const command = new CommandWriter(timestamp, this.sizeHint);
    command.put(keys.transaction('prepared', entry.id), encodePrepared(entry));
    prepared.add(entry);
    const undo = (): void => prepared.remove(entry.id);
    return { command: command.finish(), written: [], undo };
  }
}

/** Commits a part that needs no other shard, or whose others have all prepared. */
export class DecideProposal implements Proposal {
  readonly #parts: ParticipantParts;
  readonly #part: Part;
  readonly #decided: { readonly id: string; readonly others: readonly number[] } | undefined;
  readonly sizeHint: number;

  constructor(
    parts: ParticipantParts,
    part: Part,
    bytes: number,
    decided?: { readonly id: string; readonly others: readonly number[] },
  ) {
    this.#parts = parts;
    this.#part = part;
    this.#decided = decided;
    this.sizeHint = bytes * 2 + commandOverhead;
  }

  form(timestamp: Timestamp): Formed {
    const effects = validated(this.#parts, this.#part);
    const command = new CommandWriter(timestamp, this.sizeHint);
    const at = { timestamp, version: timestamp };
    const formed = writePart(this.#parts, command, this.#part, effects, at);
    if (this.#decided === undefined) return { ...formed, command: command.finish() };
    const { keys, prepared } = this.#parts.context;
    const { id, others } = this.#decided;
    const decision = { version: timestamp, others };
    command.put(keys.transaction('decided', id), encodeDecision(decision));
    return {
      ...formed,
      command: command.finish(),
      applied: (place) => {
        prepared.decisions.set(id, decision);
        formed.applied?.(place);
      },
    };
  }
}

/** Ends a prepared part: with its effects at the version of the decision, or without them. */
export class EndProposal implements Proposal {
  readonly #parts: ParticipantParts;
  readonly #entry: Prepared;
  /** Undefined: aborted. */
  readonly #version: Timestamp | undefined;
  readonly sizeHint: number;

  constructor(parts: ParticipantParts, entry: Prepared, version: Timestamp | undefined) {
    this.#parts = parts;
    this.#entry = entry;
    this.#version = version;
    this.sizeHint = entry.bytes.length * 2 + commandOverhead;
  }

  form(timestamp: Timestamp): Formed {
    const { keys, prepared } = this.#parts.context;
    const entry = this.#entry;
    assert(entry.isLocking, 'a prepared part ends once');
    const command = new CommandWriter(timestamp, this.sizeHint);
    command.delete(keys.transaction('prepared', entry.id));
    const formed = this.#effects(command, timestamp);
    entry.isLocking = false;
    return {
      ...formed,
      command: command.finish(),
      undo: () => {
        entry.isLocking = true;
        formed.undo?.();
      },
      applied: (place) => {
        formed.applied?.(place);
        prepared.remove(entry.id);
      },
    };
  }

  #effects(command: CommandWriter, timestamp: Timestamp): Omit<Formed, 'command'> {
    if (this.#version === undefined) return { written: [] };
    const { part } = this.#entry;
    const effects = effectsOf(this.#parts.context, part);
    const at = { timestamp, version: this.#version };
    return writePart(this.#parts, command, part, effects, at);
  }
}

/** `[stamp u64][decider u32][part]`. */
function encodePrepared({ stamp, decider, bytes }: Prepared): Uint8Array {
  const out = new ByteWriter(bytes.length + 12);
  out.u64(stamp);
  out.u32(decider);
  out.raw(bytes);
  return out.slice();
}

export function decodePrepared(id: string, stored: Uint8Array): Prepared {
  const decider = new ByteReader(stored.subarray(8)).u32();
  return new Prepared({ id, stamp: getU64(stored, 0), decider, bytes: stored.subarray(12) });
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
