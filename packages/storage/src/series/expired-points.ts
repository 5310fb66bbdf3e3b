import { retentionNowMs } from '@themisdb/base';
import { type CollectionInfo, CatalogIndex } from '@themisdb/catalog';
import { unlessUnreadable } from '../contract/errors.ts';
import { CommandWriter } from '../format/command.ts';
import { rangeOf, space } from '../format/keys.ts';
import type { ShardState } from '../mvcc/shard-state.ts';
import { chunkKey, dayOf, freshKey } from './keys.ts';
import { oldestKept } from './retention.ts';
import type { Sealer } from './sealer.ts';

const withRetention = CatalogIndex.where(({ retention }) => retention !== undefined);

/** The interval between runs. It can be long, because reads skip expired points, which only waste space. */
const everyMs = 3_600_000;
const deletesMax = 2000;

/**
 * Deletes the chunks of a time series whose points have all expired. Expired points that have not been
 * compacted yet are compacted first. They cannot simply be deleted, because they may record the removal of a
 * point from a chunk that is kept.
 */
export class ExpiredPoints {
  readonly #context: ShardState & { readonly sealer: Sealer };
  #nextMs = 0;

  constructor(context: ShardState & { readonly sealer: Sealer }) {
    this.#context = context;
  }

  async run(): Promise<void> {
    const { env, views } = this.#context;
    if (env.clock.monotonicMs() < this.#nextMs) return;
    this.#nextMs = env.clock.monotonicMs() + everyMs;
    const nowMs = retentionNowMs(env.clock);
    const { catalog } = views.current;
    for (const collection of catalog.lookupEverywhere(withRetention))
      await this.#clean(collection, oldestKept(collection, nowMs)).catch(unlessUnreadable);
  }

  async #clean({ id }: CollectionInfo, oldest: number): Promise<void> {
    const { engine, keys, sealer } = this.#context;
    let dead: Uint8Array[] = [];
    const records = engine.scan(rangeOf(keys.owned(space.record, id)), { keysOnly: true });
    for await (const batch of records) {
      for (const { key: record } of batch) {
        const fresh = { gte: freshKey(record, 0), lt: freshKey(record, dayOf(oldest)) };
        if (await this.#hasAny(fresh)) sealer.seal(record);
        const chunks = { gte: chunkKey(record, -Infinity), lt: chunkKey(record, oldest) };
        for await (const entries of engine.scan(chunks, { keysOnly: true }))
          for (const { key } of entries) dead.push(key);
        if (dead.length < deletesMax) continue;
        await this.#delete(dead);
        dead = [];
      }
    }
    if (dead.length > 0) await this.#delete(dead);
  }

  async #hasAny(range: { readonly gte: Uint8Array; readonly lt: Uint8Array }): Promise<boolean> {
    const entries = this.#context.engine.scan(range, { keysOnly: true, limit: 1 });
    for await (const _ of entries) return true;
    return false;
  }

  /** Skips validation, because any later write to these keys has expired as well. */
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
