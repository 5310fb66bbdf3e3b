import { concatBytes } from '@themisdb/base';
import { CommandWriter } from '../format/command.ts';
import { idAtEnd, metaName, ownerOf, rangeOf, space } from '../format/keys.ts';
import type { ShardState } from './shard-state.ts';

/**
 * The number of entries scanned per checkpoint. The limit keeps the scan from delaying the checkpoint for
 * long.
 */
const claimsPerRun = 1_000_000;
const deletesMax = 2000;

interface Walk {
  readonly ids: ReadonlySet<number>;
  /** The next key to look at. */
  from: Uint8Array;
}

/**
 * Deletes the claims (the entries that reserve unique values) that a dropped index or a truncation has left
 * behind. They are interleaved with the claims of other indexes, so finding them takes a scan of all claims.
 * One scan deletes every claim that was obsolete when it began, and may be spread over several checkpoints. A
 * new leader starts the scan from the beginning.
 */
export class ObsoleteClaimCollector {
  readonly #context: ShardState;
  #walk: Walk | undefined;

  constructor(context: ShardState) {
    this.#context = context;
  }

  async run(): Promise<void> {
    const { keys } = this.#context;
    this.#walk ??= await this.#begin();
    if (this.#walk === undefined) return;
    const { ids } = this.#walk;
    if (!(await this.#continue(this.#walk))) return;
    await this.#delete([...ids].map((id) => keys.meta(metaName.voidClaims, id)));
    this.#walk = undefined;
  }

  async #begin(): Promise<Walk | undefined> {
    const { engine, keys } = this.#context;
    const ids = new Set<number>();
    for await (const batch of engine.scan(rangeOf(keys.meta(metaName.voidClaims))))
      for (const { key } of batch) ids.add(idAtEnd(key));
    return ids.size === 0 ? undefined : { ids, from: keys.whole(space.placed) };
  }

  /** Continues the pass, and returns whether it reached the end. */
  async #continue(walk: Walk): Promise<boolean> {
    const { engine, keys } = this.#context;
    const range = { gte: walk.from, lt: rangeOf(keys.whole(space.placed)).lt };
    const options = { limit: claimsPerRun, batchEntries: deletesMax };
    let looked = 0;
    for await (const batch of engine.scan(range, options)) {
      const dead = batch.map(({ key }) => key).filter((key) => walk.ids.has(ownerOf(key)));
      if (dead.length > 0) await this.#delete(dead);
      looked += batch.length;
      walk.from = concatBytes(batch.at(-1)!.key, new Uint8Array(1));
    }
    return looked < claimsPerRun;
  }

  /** Deletes without validation, since no transaction reads or writes these keys any more. */
  async #delete(dead: readonly Uint8Array[]): Promise<void> {
    const sizeHint = 64 * dead.length;
    await this.#context.pipeline.submit({
      sizeHint,
      build: (timestamp) => {
        const command = new CommandWriter(timestamp, sizeHint);
        for (const key of dead) command.delete(key);
        return { command: command.finish(), written: [] };
      },
    });
  }
}
