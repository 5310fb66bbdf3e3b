import type { Timestamp } from '../contract/transaction.ts';
import { CommandWriter } from '../format/command.ts';
import type { Written } from '../mvcc/recent-writes.ts';
import type { BuiltCommand, Proposal } from '../mvcc/shard-state.ts';
import type { ShardContext } from './context.ts';
import { EffectsWriter } from './effects-writer.ts';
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
