import { hasCode } from '@themisdb/base';
import { entriesOfBlock, filterBlock, scanBlocks, type KvBlock, type KvEntry } from '@themisdb/kv';
import { metaName, ownerOf, rangeOf, space, spaceOf } from '../format/keys.ts';
import type { ReadView } from '../mvcc/read-views.ts';
import type { ShardContext } from '../commit/context.ts';
import { isUnreadable } from '../contract/errors.ts';
import { KeysInRanges } from '../catalog/key-placement.ts';

const retryMs = 1000;

/**
 * Hides and then deletes the index entries of the entities that a shard gave away in a split.
 *
 * Index entries are ordered by value, so the split command cannot delete them with a range deletion. It only
 * sets the meta key `disowned`. Each replica then deletes the entries in the background, without log
 * commands, and finally deletes that key. The key makes the work resume after a restart, and on any replica that
 * receives a Raft snapshot in the meantime.
 *
 * Invariants:
 * 1. No read returns a disowned entry.
 * 2. A shard gains no ring tokens while it has disowned entries, which would otherwise become visible again.
 */
export class DisownedEntries {
  readonly #context: ShardContext;
  /** Views up to this log index may contain disowned entries. */
  #lastIndex = -1;
  #work: Promise<void> | undefined;
  #isStopped = false;
  #interrupt: (() => void) | undefined;

  constructor(context: ShardContext) {
    this.#context = context;
  }

  /** Resolves when the entries are deleted. Undefined if there are none. */
  get pending(): Promise<void> | undefined {
    return this.#work;
  }

  /** Returns a filter for scans from `key` in `view`, or undefined if such a scan finds no disowned entries. */
  filterFor(
    view: ReadView,
    key: Uint8Array | undefined,
  ): ((entry: KvEntry) => boolean) | undefined {
    if (view.index > this.#lastIndex || key === undefined || spaceOf(key) !== space.index)
      return undefined;
    const { catalog } = view;
    const owned = catalog.owned && new KeysInRanges(catalog, catalog.owned);
    return owned && ((entry) => owned.has(entry.key));
  }

  /** Starts the deletion. The current view must include the split. */
  start(): void {
    this.#lastIndex = Infinity;
    this.#isStopped = false;
    // A mirror goes on filtering, and leaves the deletion to its owner.
    if (this.#context.isMirror) return;
    this.#work ??= this.#run()
      .catch((error: unknown) => this.#context.pipeline.fail(error))
      .finally(() => (this.#work = undefined));
  }

  /** Abandons the deletion, because the store is closing or a Raft snapshot is replacing its state. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#interrupt?.();
    await this.#work;
  }

  async #run(): Promise<void> {
    const { env, views } = this.#context;
    while (!this.#isStopped) {
      try {
        if (await this.#deleteAll()) this.#lastIndex = views.current.index;
        return;
      } catch (error) {
        if (!hasCode(error, 'DISK_FULL') && !isUnreadable(error)) throw error;
        await env.timers.sleep(retryMs);
      }
    }
  }

  /** Returns false if it was stopped. */
  async #deleteAll(): Promise<boolean> {
    const { engine, keys, views, statistics } = this.#context;
    const { catalog } = views.current;
    const owned = new KeysInRanges(catalog, catalog.owned!);
    const select = (block: KvBlock, isKept: boolean): KvBlock =>
      filterBlock(
        block,
        (places, at) => owned.has(block.bytes, places[at], places[at + 1]) === isKept,
      );
    for (const { id } of catalog.all().flatMap(({ indexes }) => indexes)) {
      const pruning = engine.prune?.(keys.owned(space.index, id), (block) => {
        const kept = this.#isStopped ? block : select(block, true);
        statistics.noteRemoved(id, (block.places.length - kept.places.length) / 4);
        return kept;
      });
      await Promise.race([pruning, new Promise<void>((resolve) => (this.#interrupt = resolve))]);
      if (this.#isStopped) return false;
    }
    for await (const block of scanBlocks(engine, rangeOf(keys.whole(space.index)))) {
      if (this.#isStopped) return false;
      // A later index has no disowned entries, and this catalog cannot tell where its table lies.
      const dead = entriesOfBlock(select(block, false)).filter(
        ({ key }) => catalog.indexById(ownerOf(key)) !== undefined,
      );
      await engine.write(dead.map(({ key }) => ({ type: 'delete', key })));
      for (const { key } of dead) statistics.noteRemoved(ownerOf(key), 1);
    }
    if (this.#isStopped) return false;
    await engine.write([{ type: 'delete', key: keys.meta(metaName.disowned) }]);
    return true;
  }
}
