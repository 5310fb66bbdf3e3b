import { orAfter, isThemisError, type TimerHandle } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import {
  describeRun,
  plainOperations,
  mustHaveRoom,
  type KvBatch,
  type KvEntry,
  type KvOperation,
} from '@themisdb/kv';
import { themisError, retryError } from '@themisdb/protocol';
import { decodeEntry } from '../catalog/catalog-codec.ts';
import { isUnreadable } from '../contract/errors.ts';
import type { OwnedRanges } from '../contract/shard.ts';
import {
  watchedPageKeys,
  type IndexedPiece,
  type StagedPart,
  type StagedShare,
  type Stager,
  type StagingCalls,
} from '../contract/staging.ts';
import { CommandWriter } from '../format/command.ts';
import {
  keyText,
  ownerOf,
  rangeOf,
  space,
  spaceOf,
  textRangeOf,
  type KeyText,
  type TextRange,
} from '../format/keys.ts';
import { writesOfRun } from '../format/regions.ts';
import { sizedScan } from '../mvcc/sized-scan.ts';
import type { ShardContext } from '../commit/context.ts';
import { addStatistics } from '../commit/effects-writer.ts';
import { sortPiece } from '../commit/index-build.ts';
import type { Prepared, PreparedTransactions } from './prepared-transactions.ts';

const throttledBytesPerMs = 40_000;
type Context = ShardContext & {
  readonly prepared: PreparedTransactions;
  readonly initialRanges: OwnedRanges;
};

export interface Area {
  lease: TimerHandle | undefined;
  /** Whether a file was logged. */
  hasRuns: boolean;
  /** The last write to each key of a region since `watchIndex`. */
  watch?: StagedPart & { readonly writes: Map<KeyText, KvOperation> };
  /** The only file of a small index. It becomes ordinary writes. */
  small?: Uint8Array | undefined;
  piece?: { readonly progress: { rows: number }; readonly linked: Promise<IndexedPiece> };
}

const leaseMs = 30_000;
const waitMs = 500;
const pollMs = 20;
const watchedKeysMax = 1_000_000;

/**
 * The staging areas of a shard: hidden regions that receive sorted runs through the log, until one command links them
 * into a table or an index. The runs are replicated state. The list of areas is in the leader's memory, as locks are, and
 * goes along with a planned change of leader.
 *
 * Invariants:
 * 1. Only an area that has been open without interruption is linked, so it has all its files.
 * 2. The shard's ring ranges do not change while an area is open, except by the range move that has opened it.
 * 3. The runs of an area are deleted once it is neither open nor part of a prepared transaction. A new leader does that
 *    for its predecessors.
 * 4. A watch has every write to its region that a snapshot taken after `watchIndex` lacks. Otherwise its area is closed.
 */
export class StagingAreas implements Stager {
  readonly #context: Context;
  readonly #areas = new Map<bigint, Area>();
  /** Set while the command that links an index is built. It adds only current entries, so watches ignore it. */
  #isLinking = false;
  #throttledUntilMs = 0;

  constructor(context: Context) {
    this.#context = context;
  }

  get isInUse(): boolean {
    return this.#areas.size > 0;
  }

  get isBuildingIndex(): boolean {
    return this.list().length < this.#areas.size;
  }

  /** Returns the areas that another leader can continue. That of an index depends on its watch. */
  list(): bigint[] {
    return [...this.#areas].flatMap(([id, { watch }]) => (watch === undefined ? id : []));
  }

  /** Opens the areas that the previous leader has listed in its last command. */
  adopt(ids: readonly bigint[]): void {
    for (const id of ids) {
      this.#areas.set(id, { lease: undefined, hasRuns: true });
      this.#renew(id);
    }
  }

  /** Extends all leases, for a writer that is known to exist although it does not run. An area does not know its writer. */
  renewAll(): void {
    for (const id of this.#areas.keys()) this.#renew(id);
  }

  async stage<Name extends keyof StagingCalls>(
    call: Name,
    argument: StagingCalls[Name][0],
  ): Promise<StagingCalls[Name][1]> {
    this.#context.pipeline.mustLead();
    const id = call === 'closeArea' ? undefined : (argument as { id: bigint } | undefined)?.id;
    if (id !== undefined) this.#renew(id);
    const result = await this.#calls[call](argument);
    // A read is complete only if no sweep can have overtaken it.
    if (id !== undefined) this.mustHave(id);
    return result;
  }

  /** @throws WRITE_CONFLICT or NOT_LEADER unless the area is open. */
  mustHave(id: bigint): Area {
    const area = this.#areas.get(id);
    if (area !== undefined) return area;
    // The next leader may have adopted it.
    this.#context.pipeline.mustLead();
    throw retryError(
      'locks lost',
      `the data that was staged on shard ${this.#context.keys.shard} is gone, usually because its leader has changed; run the request again`,
    );
  }

  /** Upholds invariant 2. */
  mustBeUnused(own: readonly StagedShare[] = []): void {
    if (this.#hasOthersThan(own))
      throw themisError('WRITE_CONFLICT', { message: 'the shard is staging a load or an index' });
  }

  /** Waits briefly until no other area is open. */
  async awaitEnd(own: readonly StagedShare[] = []): Promise<void> {
    for (let ms = 0; this.#hasOthersThan(own) && ms < waitMs; ms += pollMs)
      await this.#context.env.timers.sleep(pollMs);
  }

  #hasOthersThan(own: readonly StagedShare[]): boolean {
    return [...this.#areas.keys()].some((id) => !own.some((share) => share.id === id));
  }

  /** Forgets all areas, because the replica no longer leads. */
  clear(): void {
    for (const { lease } of this.#areas.values()) lease?.cancel();
    this.#areas.clear();
  }

  /** Receives the operations of every command that the leader builds. */
  noteBuilt(batch: KvBatch): void {
    if (this.#isLinking) return void (this.#isLinking = false);
    if (!this.isInUse) return;
    for (const [id, { watch }] of this.#areas) {
      if (watch === undefined) continue;
      const isWatched = (key: Uint8Array): boolean =>
        spaceOf(key) === watch.space && ownerOf(key) === watch.owner;
      for (const write of plainOperations(batch))
        if (write.type !== 'deleteRange' && isWatched(write.key))
          watch.writes.set(keyText(write.key), copyOf(write));
      const isOverwritten = batch.some((write) =>
        write.type === 'link'
          ? isWatched(write.region)
          : write.type === 'deleteRange' && isWatched(write.gte),
      );
      if (isOverwritten || watch.writes.size > watchedKeysMax) this.#close(id);
    }
  }

  /** Call this when built commands did not reach the log. */
  noteUndone(): void {
    for (const [id, { watch }] of this.#areas) if (watch !== undefined) this.#close(id);
  }

  /** Upholds invariant 3. */
  async sweep(): Promise<void> {
    if (await this.#hasAbandonedData())
      await this.#log(1024, (command) =>
        this.#gaps().forEach(({ gte, lt }) => command.deleteRange(gte, lt)),
      );
  }

  /** After a failure, the next checkpoint or the next leader sweeps. */
  sweepSoon(): void {
    this.#settle(() => false)
      .then(() => this.sweep())
      .catch((error: unknown) => {
        if (!isThemisError(error)) this.#context.pipeline.fail(error);
      });
  }

  readonly #calls: {
    [Name in keyof StagingCalls]: (
      argument: StagingCalls[Name][0],
    ) => Promise<StagingCalls[Name][1]>;
  } = {
    openArea: async () => {
      const { clock, pipeline, initialRanges } = this.#context;
      const id = clock.next();
      this.#areas.set(id, { lease: undefined, hasRuns: false });
      this.#renew(id);
      await this.#settle(({ writeSet }) => writeSet.transfer !== undefined);
      return { id, owned: pipeline.catalog.owned ?? initialRanges };
    },
    touchArea: () => Promise.resolve(),
    closeArea: async ({ id }) => this.#close(id),
    addRun: ({ id, file, ...part }) => this.#add(id, part, file),
    settleWrites: async ({ collectionId }) => {
      const { prepared, counters } = this.#context;
      await this.#settle((entry) => prepared.locksOf(entry).collections.has(collectionId));
      return counters.get(collectionId);
    },
    getNewest: async ({ keys }) => await this.#context.engine.multiGet(keys),
    scanNewest: async ({ gte, lt, reverse }) => {
      const found: KvEntry[] = [];
      for await (const batch of sizedScan(this.#context.engine, { gte, lt }, { reverse }))
        if (found.push(...batch) > batch.length) break;
      return found;
    },
    watchIndex: async ({ id, ...part }) => {
      this.mustHave(id).watch ??= { ...part, writes: new Map() };
      // The schema change that declares the index may still be in its second phase here.
      await this.#settle(({ writeSet }) => writeSet.schemaStep !== undefined);
    },
    linkIndex: ({ id }) => this.#link(id, undefined),
    watchedKeys: async ({ id, skip }) =>
      [...this.mustHave(id).watch!.writes.values()]
        .slice(skip, skip + watchedPageKeys)
        .flatMap((write) => ('key' in write ? write.key : [])),
    indexPiece: async (request) => {
      const progress = { rows: 0 };
      const piece = (this.mustHave(request.id).piece ??= {
        progress,
        linked: this.#index(request, progress),
      });
      const linked = await orAfter(piece.linked, this.#context.env.timers, waitMs, undefined);
      return linked ?? { ...piece.progress, isLinked: false, next: undefined };
    },
  };

  #renew(id: bigint): void {
    const area = this.mustHave(id);
    area.lease?.cancel();
    area.lease = this.#context.env.timers.after(leaseMs, () => this.#close(id));
  }

  #close(id: bigint): void {
    const area = this.#areas.get(id);
    area?.lease?.cancel();
    this.#areas.delete(id);
    if (area?.hasRuns !== false) this.sweepSoon();
  }

  async #hasAbandonedData(): Promise<boolean> {
    try {
      for (const gap of this.#gaps())
        for await (const _ of this.#context.engine.scan(gap, { limit: 1, keysOnly: true }))
          return true;
      return false;
    } catch (error) {
      // A damaged file is deleted like any other.
      if (isUnreadable(error)) return true;
      throw error;
    }
  }

  /** The key ranges between the areas that are still needed. */
  #gaps(): { gte: Uint8Array; lt: Uint8Array }[] {
    const { keys, prepared } = this.#context;
    const ids = [
      ...this.#areas.keys(),
      ...prepared.all.flatMap(({ writeSet }) => writeSet.staged?.map(({ id }) => id) ?? []),
    ];
    const kept = [...new Set(ids)]
      .sort((a, b) => (a < b ? -1 : 1))
      .map((id) => rangeOf(keys.staged(id)));
    const whole = rangeOf(keys.whole(space.staged));
    return [...kept, undefined].map((next, i) => ({
      gte: kept[i - 1]?.lt ?? whole.gte,
      lt: next?.gte ?? whole.lt,
    }));
  }

  /** Waits for some prepared transactions, and for all commands that are built. */
  async #settle(isRelevant: (entry: Prepared) => boolean): Promise<void> {
    const { prepared, pipeline, clock, env } = this.#context;
    await Promise.all(prepared.all.filter(isRelevant).map((entry) => entry.ended(env.timers)));
    await pipeline.visibleUpTo(clock.last);
  }

  async #log(
    sizeHint: number,
    fill: (command: CommandWriter) => void,
    adds = false,
    ranges: readonly TextRange[] = [],
  ): Promise<void> {
    await this.#context.pipeline.submit({
      sizeHint,
      kind: () => (adds ? 'adds' : 'other'),
      build(timestamp) {
        const command = new CommandWriter(timestamp, sizeHint);
        fill(command);
        return { command: command.finish(), written: [], ranges };
      },
    });
  }

  async #add(id: bigint, part: StagedPart, file: Uint8Array): Promise<boolean> {
    const { keys, engine, limits } = this.#context;
    const area = this.mustHave(id);
    const target = keys.owned(part.space, part.owner);
    const region = keys.staged(id, target);
    // A large merge takes minutes, so a load must not stop until its end.
    const congestion = Math.max(...[region, target].map((each) => engine.congestion?.(each) ?? 0));
    const nowMs = this.#context.env.clock.monotonicMs();
    if (congestion > 1) {
      if (nowMs < this.#throttledUntilMs) return false;
      this.#throttledUntilMs = nowMs + (congestion ** 2 * file.length) / throttledBytesPerMs;
    }
    // A file that cannot be applied must not enter the log.
    describeRun(file);
    await mustHaveRoom(this.#context.env.disk, 8 * file.length);
    const files = area.small === undefined ? [file] : [area.small, file];
    const isSmall =
      area.watch !== undefined &&
      !area.hasRuns &&
      files.length === 1 &&
      file.length < limits.bulkBytesMin / 4;
    area.small = isSmall ? file : undefined;
    area.hasRuns ||= !isSmall;
    for (const each of isSmall ? [] : files) {
      const logging = this.#log(
        each.length + 64,
        (command) => {
          this.mustHave(id);
          command.write({ type: 'ingest', region, file: each });
        },
        true,
      );
      await this.#whileDiskHasRoom(id, 2 * each.length, logging);
    }
    return true;
  }

  /**
   * A command in the log waits for disk space without end. Nobody sees a staged file yet, so its writer can fail instead.
   * The file may still arrive, and the area is therefore closed.
   * @throws DISK_FULL
   */
  async #whileDiskHasRoom(id: bigint, bytes: number, logging: Promise<void>): Promise<void> {
    const { disk, timers } = this.#context.env;
    while ((await orAfter(logging, timers, waitMs, 'late')) === 'late')
      await mustHaveRoom(disk, bytes).catch((error: unknown) => {
        this.#close(id);
        throw error;
      });
  }

  async #link(id: bigint, sketch: Uint8Array | undefined): Promise<void> {
    const { keys, limits, pipeline, keyFilters, statistics } = this.#context;
    const area = this.mustHave(id);
    const { watch, small, hasRuns } = area;
    assert(watch !== undefined, 'invariant 4: an index is watched before it is linked');
    if (small === undefined && !hasRuns) return;
    const region = keys.owned(watch.space, watch.owner);
    const fill = (command: CommandWriter): void => {
      this.mustHave(id);
      if (pipeline.catalog.indexById(watch.owner) === undefined)
        throw themisError('INDEX_NOT_FOUND', {
          message: 'the index was dropped while it was being built',
        });
      keyFilters.drop(watch.space, watch.owner);
      if (small !== undefined)
        for (const write of writesOfRun({ region, file: small }, limits)) command.write(write);
      else command.write({ type: 'link', region, from: keys.staged(id, region) });
      if (hasRuns && sketch !== undefined) addStatistics(command, keys, watch.owner, sketch);
      for (const write of watch.writes.values()) command.write(write);
      this.#isLinking = true;
    };
    // A range move derives index entries from its records, but copies claims and global entries as it has read them.
    const ranges = watch.space === space.placed ? [textRangeOf(region)] : [];
    await this.#log(2 * (small?.length ?? 0) + 100 * watch.writes.size + 2048, fill, true, ranges);
    if (!hasRuns && sketch !== undefined) statistics.merge(watch.owner, sketch);
  }

  async #index(
    { id, collectionId, definition, index, ranges }: StagingCalls['indexPiece'][0],
    progress: { rows: number },
  ): Promise<IndexedPiece> {
    const part = { space: space.index, owner: index };
    await this.#calls.watchIndex({ id, ...part });
    const { next, sketch } = await sortPiece(
      this.#context,
      decodeEntry(collectionId, definition).info,
      index,
      ranges[0]!,
      {
        onRows: (rows) => {
          this.mustHave(id);
          progress.rows = rows;
        },
        onFile: async (file) => {
          while (!(await this.#add(id, part, file))) await this.#context.env.timers.sleep(pollMs);
        },
      },
    );
    await this.#link(id, sketch);
    return { ...progress, isLinked: true, next };
  }
}

/** The original refers to the buffer of its whole command. */
function copyOf(write: Exclude<KvOperation, { type: 'deleteRange' }>): KvOperation {
  return {
    ...write,
    key: write.key.slice(),
    ...(write.type === 'put' && { value: write.value.slice() }),
  };
}
