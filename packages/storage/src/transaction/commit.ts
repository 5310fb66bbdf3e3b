import { andThen, type Awaitable } from '@themisdb/base';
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
import { mustBeLive, periodOfKey } from '../format/timed-keys.ts';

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
export function mustBeUnused(
  state: TransactionState,
  key: string,
  { fingerprint }: IdempotencyRecord,
): Awaitable<void> {
  const at = state.context.keys.idempotencyRecord(idempotencySuffix(key));
  // SDKs never reuse a timed key for another request, so the conflict that its shard would report is the right error.
  if (periodOfKey(at) !== undefined && state.view.requireAbsent?.(at) === true) return;
  return andThen(findIdempotencyRecord(state, key), (found) => refuseUsed(found, fingerprint));
}

function refuseUsed(idempotencyRecord: IdempotencyRecord | undefined, fingerprint: string): void {
  if (idempotencyRecord === undefined) return;
  if (idempotencyRecord.fingerprint !== fingerprint)
    throw themisError('IDEMPOTENCY_MISMATCH', {
      message: 'the idempotency key was used before with another request',
    });
  throw themisError('WRITE_CONFLICT', {
    message: 'a request with this idempotency key was already executed; read its stored response',
  });
}

/**
 * Returns the unexpired idempotency record for `key` in the transaction's snapshot.
 * @throws The errors of `mustBeLive`, if a timed key has no record.
 */
export function findIdempotencyRecord(
  state: TransactionState,
  key: string,
): Awaitable<IdempotencyRecord | undefined> {
  const { keys, engine, env, clock } = state.context;
  const at = keys.idempotencyRecord(idempotencySuffix(key));
  const period = periodOfKey(at);
  return andThen(engine.get(at, { snapshot: state.snapshot() }), (stored) => {
    const found = stored && decodeIdempotencyRecord(stored);
    if (found !== undefined && (period !== undefined || found.expires > expiredUpTo(env.clock))) {
      const { fingerprint, body, timestamp } = found;
      return { fingerprint, body, timestamp };
    }
    const [now, read] = [clock.now(), state.view.timestamp];
    mustBeLive(period, now > read ? now : read);
    state.unusedKeys.add(key);
    return undefined;
  });
}
