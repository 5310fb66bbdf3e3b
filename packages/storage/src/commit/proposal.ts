import type { Timestamp } from '../contract/transaction.ts';
import { CommandWriter } from '../format/command.ts';
import type { BuiltCommand, Proposal } from '../mvcc/shard-state.ts';
import type { ShardContext } from './context.ts';
import { EffectsWriter } from './effects-writer.ts';
import { Validation, type Effects } from './validation.ts';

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
    const writer = new EffectsWriter(this.#context, this.#effects);
    const command = new CommandWriter(timestamp, this.sizeHint);
    const { written, undo } = writer.write(command, { timestamp, version: timestamp });
    const { counts } = this.#effects;
    return { command: command.finish(), written, undo, counts, applied: () => writer.applied() };
  }
}
