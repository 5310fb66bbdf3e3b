import { themisError } from '@themisdb/protocol';
import { idempotencySuffix, decodeIdempotencyRecord } from '../changes/idempotency-records.ts';
import type { IdempotencyRecord, Timestamp } from '../contract/transaction.ts';
import { expiredUpTo } from '../format/timestamp.ts';
import { CommandWriter } from '../format/command.ts';
import type { Written } from '../mvcc/recent-writes.ts';
import type { BuiltCommand, Proposal } from '../mvcc/shard-state.ts';
import type { ShardContext } from './context.ts';
import { EffectsWriter } from './effects-writer.ts';
import type { TransactionState } from './state.ts';
import { Validation, type Effects } from './validation.ts';
import type { BulkWrites } from './write-buffer.ts';

/** Validates a single-shard transaction in the commit pipeline, and encodes its writes as a command. */
export class TransactionProposal implements Proposal {
  readonly #context: ShardContext;
  readonly #effects: Effects;

  constructor(context: ShardContext, effects: Effects) {
    this.#context = context;
    this.#effects = effects;
  }

  get sizeHint(): number {
    return this.#effects.writeBuffer.bytes + 1024;
  }

  build(timestamp: Timestamp): BuiltCommand {
    new Validation(this.#context, this.#effects).run();
    return this.buildValidated(timestamp);
  }

  /** Encodes writes that the caller has just validated. */
  buildValidated(timestamp: Timestamp): BuiltCommand {
    const { bulk } = this.#effects.writeBuffer;
    if (bulk !== undefined) return this.#buildBulk(bulk, timestamp);
    const writer = new EffectsWriter(this.#context, this.#effects);
    const command = new CommandWriter(timestamp, this.sizeHint);
    const { written, undo } = writer.write(command, { timestamp, version: timestamp });
    const { counts } = this.#effects;
    return { command: command.finish(), written, undo, counts, applied: () => writer.applied() };
  }

  #buildBulk(bulk: BulkWrites, timestamp: Timestamp): BuiltCommand {
    const built = bulk.build(timestamp);
    const command = new CommandWriter(timestamp, this.sizeHint, built.writes);
    command.changes(built.changes);
    const written: Written[] = [built.written];
    const writer = new EffectsWriter(this.#context, this.#effects);
    const undo = writer.writeCountsAndIdempotencyRecords(
      command,
      { timestamp, version: timestamp },
      written,
    );
    const { counts } = this.#effects;
    return { command: command.finish(), written, undo, counts, applied: built.applied };
  }
}

/**
 * Rejects a commit whose idempotency key already has a record in the snapshot, because the request was
 * already executed. Validation catches records written after the snapshot.
 */
export async function mustBeUnused(
  state: TransactionState,
  key: string,
  { fingerprint }: IdempotencyRecord,
): Promise<void> {
  const idempotencyRecord = await findIdempotencyRecord(state, key);
  if (idempotencyRecord === undefined) return;
  if (idempotencyRecord.fingerprint !== fingerprint)
    throw themisError('IDEMPOTENCY_MISMATCH', {
      message: 'the idempotency key was used before with another request',
    });
  throw themisError('WRITE_CONFLICT', {
    message: 'a request with this idempotency key was already executed; read its stored response',
  });
}

/** Returns the unexpired idempotency record for `key` in the transaction's snapshot. */
export async function findIdempotencyRecord(
  state: TransactionState,
  key: string,
): Promise<IdempotencyRecord | undefined> {
  const { keys, engine, env } = state.context;
  const stored = await engine.get(keys.idempotencyRecord(idempotencySuffix(key)), {
    snapshot: state.snapshot(),
  });
  const idempotencyRecord = stored && decodeIdempotencyRecord(stored);
  if (idempotencyRecord !== undefined && idempotencyRecord.expires > expiredUpTo(env.clock)) {
    const { fingerprint, body, timestamp } = idempotencyRecord;
    return { fingerprint, body, timestamp };
  }
  state.unusedKeys.add(key);
  return undefined;
}
