import { getU64 } from '../codec/integers.ts';
import type { Timestamp } from '../contract/transaction.ts';
import type { StoreContext } from '../context.ts';
import { metaName } from '../keys.ts';
import { CommandWriter } from '../log/command.ts';
import type { Formed } from '../log/pipeline.ts';
import { timestampBytes, timestampOfMs } from '../timestamp.ts';
import { isBeyondHorizon } from './rules.ts';

/** How far ahead of the wall clock it is put, so that it is written once in a while only. */
const aheadMs = 3000;

/**
 * The moment up to which this shard may have served reads. The next leader knows nothing of reads, and must not
 * stamp a commit below a moment that was read already: so the log says how far they may go, and every replica's
 * clock follows. Written only while somebody reads several shards.
 */
export class Horizon {
  readonly #context: StoreContext;
  #reached: Timestamp = 0n;
  #underWay: Promise<void> | undefined;

  constructor(context: StoreContext) {
    this.#context = context;
  }

  /** Another leader may have written it, and gone further: forget. */
  clear(): void {
    this.#reached = 0n;
  }

  /** Resolves when reads at `moment` may be served. NOT_LEADER, UNKNOWN_OUTCOME. */
  async reach(moment: Timestamp): Promise<void> {
    const { pipeline } = this.#context;
    while (
      isBeyondHorizon(moment, { applied: pipeline.applied.timestamp, horizon: this.#reached })
    ) {
      this.#underWay ??= this.#write(moment).finally(() => (this.#underWay = undefined));
      await this.#underWay;
    }
  }

  async #write(moment: Timestamp): Promise<void> {
    const { env, pipeline, keys } = this.#context;
    const ahead = timestampOfMs(env.clock.nowMs() + aheadMs);
    const horizon = moment > ahead ? moment : ahead;
    const form = (timestamp: Timestamp): Formed => {
      const command = new CommandWriter(timestamp, 64);
      command.put(keys.meta(metaName.horizon), timestampBytes(horizon));
      return { command: command.finish(), written: [] };
    };
    await pipeline.submit({ form, sizeHint: 64 });
    this.#reached = horizon;
  }
}

export function decodeHorizon(stored: Uint8Array | undefined): Timestamp {
  return stored === undefined ? 0n : getU64(stored, 0);
}
