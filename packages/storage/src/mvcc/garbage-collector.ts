import type { KvRange } from '@themisdb/kv';
import { hasCode, retentionNowMs } from '@themisdb/base';
import { assert } from '@themisdb/base/shared-state';
import { tokenOf } from '@themisdb/sharding';
import { unlessUnreadable } from '../contract/errors.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { decodeChanges, type ChangeRecord } from '../format/change-codec.ts';
import { CommandWriter } from '../format/command.ts';
import { changeOfKey, metaName, rangeOf, space } from '../format/keys.ts';
import { encodeRetained, type Retained } from '../format/retained.ts';
import { timestampOfMs } from '../format/timestamp.ts';
import { lostRegions } from './lost-data.ts';
import { movedHistoryUpTo } from './moved-history.ts';
import type { BuiltCommand, ShardState } from './shard-state.ts';
import { loadedChanges, regionOfLoad, sizeOfLoad } from '../format/loaded-changes.ts';

/** The maximum number of deletes per command, kept small so that writers are not delayed. */
const deletesMax = 2000;
/** One run measures at most this much history, so that the checkpoint is not delayed for long. */
const measuredBytesMax = 256 * 1024 * 1024;
/** Younger versions are kept regardless of their size, for reads and change feeds that are in progress. */
const historyMsMin = 10_000;

/** The versions that a run of consecutive commands superseded, and the version of the last command. */
interface Step {
  readonly keys: Uint8Array[];
  /** These have superseded further versions, too many for one command. */
  readonly loads: { readonly version: Timestamp; readonly load: ChangeRecord }[];
  readonly last: Timestamp;
}

/**
 * MVCC garbage collection: deletes old versions and change log entries that are past their retention.
 * The leader runs it at each checkpoint and deletes through ordinary log commands, so all replicas stay
 * identical.
 *
 * An old version is needed until the change that replaced it is past the retention period. Each change record
 * names the version that it replaced, so the collector finds garbage by reading the change log, and never
 * scans the history space:
 *
 * 1. Delete expired versions that arrived with a range move (see `moved-history.ts`).
 * 2. Read the change log from `collectedVersion` up to the cutoff, and delete the versions that those
 * changes superseded.
 * 3. If the history exceeds its size limit, repeat steps 1 and 2 with a later cutoff.
 * 4. Trim the change log by age and by length.
 *
 * Each command carries its deletes together with the new `Retained` watermarks, and is its own commit
 * point. After a crash or leader change at any step, the next run resumes from the stored watermarks.
 * Open transactions are unaffected, because they read engine snapshots.
 *
 * If a damaged file has taken expired changes with it, step 2 cannot find the versions that they superseded. These
 * must not stay, because a historical read would find them once a later removal has expired. The history of their
 * table, or of the shard if the table is unknown, is therefore deleted early. Step 4 then trims the lost changes by age.
 *
 * Invariants:
 * 1. The watermarks never move backwards.
 * 2. Versions are deleted in the same command that raises `historyStart`, so a read that would need them
 * fails with SNAPSHOT_TOO_OLD.
 * 3. A change record is physically deleted only after step 2 has processed it.
 * 4. No change is added at or below a watermark, because the watermarks stay below every prepared transaction.
 */
export class GarbageCollector {
  readonly #context: ShardState;
  /**
   * The sizes of the oldest versions, in version order. The engine's estimate cannot replace them, because it includes
   * deleted versions until they are compacted. Empty while the history is well below its limit.
   */
  #measured: { readonly version: Timestamp; readonly bytes: number }[] = [];
  readonly #closedVersion: () => Timestamp;

  /** `closedVersion` returns a version up to which all changes have been applied. */
  constructor(context: ShardState, closedVersion: () => Timestamp) {
    this.#context = context;
    this.#closedVersion = closedVersion;
  }

  get #retained(): Retained {
    return this.#context.retained.current;
  }

  async run(): Promise<void> {
    const ageMsMax = (await this.#fillsDisk()) ? historyMsMin : Infinity;
    const { trimmedVersion, collectedVersion } = this.#retained;
    await this.#collectHistory(this.#ago(Math.min(this.#context.retention.historyMs, ageMsMax)));
    const cutoff = await this.#cutoffBySize();
    if (cutoff !== undefined) await this.#collectHistory(cutoff);
    await this.#trimChanges(ageMsMax, lowest(trimmedVersion, collectedVersion));
  }

  /** Whether old versions remain, which a later run must delete. */
  async hasHistory(): Promise<boolean> {
    const { engine, keys } = this.#context;
    const range = rangeOf(keys.whole(space.history));
    for await (const _ of engine.scan(range, { limit: 1, keysOnly: true })) return true;
    return false;
  }

  #ago(ms: number): Timestamp {
    return timestampOfMs(Math.max(0, retentionNowMs(this.#context.env.clock) - ms));
  }

  /** Returns the timestamp up to which the history must be deleted to fit its size limit, if it is too large. */
  async #cutoffBySize(): Promise<Timestamp | undefined> {
    const { engine, keys, retention } = this.#context;
    const bytesMax = retention.historyBytesMax?.();
    if (bytesMax === undefined) return undefined;
    const estimate = await engine.approximateSize(rangeOf(keys.whole(space.history)));
    const { collectedVersion } = this.#retained;
    this.#measured = this.#measured.filter(
      ({ version }) => version > collectedVersion && estimate > bytesMax / 2,
    );
    if (estimate > bytesMax / 2) await this.#measure().catch(unlessUnreadable);
    if (estimate <= bytesMax) return undefined;
    let excess = this.#measured.reduce((sum, { bytes }) => sum + bytes, -bytesMax);
    if (excess <= 0) return undefined;
    const { version } = this.#measured.find(({ bytes }) => (excess -= bytes) <= 0)!;
    return lowest(version, this.#ago(historyMsMin));
  }

  async #measure(): Promise<void> {
    const { engine } = this.#context;
    const now = this.#context.views.current.timestamp;
    for (let total = 0; total < measuredBytesMax;) {
      const after = this.#measured.at(-1)?.version ?? this.#retained.collectedVersion;
      const step = await this.#supersededAfter(after, now);
      if (step === undefined) return;
      let bytes = step.loads.reduce((sum, { load }) => sum + sizeOfLoad(load).historyBytes, 0);
      // Versions are read in groups of about 4 MB, whatever their size.
      for (let at = 0, count = 1; at < step.keys.length;) {
        const keys = step.keys.slice(at, (at += count));
        const values = await Promise.resolve(engine.multiGet(keys)).catch(unlessUnreadable);
        for (const [i, value] of (values ?? []).entries())
          if (value !== undefined) bytes += keys[i]!.length + value.length;
        count = Math.ceil(Math.min(4 * count, 256, (4e6 * at) / (bytes + 1)));
      }
      this.#measured.push({ version: step.last, bytes });
      total += bytes;
    }
  }

  async #collectHistory(cutoff: Timestamp): Promise<void> {
    const { keys, views } = this.#context;
    // First delete the old versions that arrived with a range move, because they are the oldest. If a newer
    // version were deleted first, a historical read would wrongly find the older one in its place.
    if (this.#context.pipeline.catalog.owned !== undefined) await this.#collectMoved(cutoff);
    for (;;) {
      const step = await this.#supersededAfter(this.#retained.collectedVersion, cutoff).catch(
        async (error: unknown) => {
          this.#mustBeLost(error, keys.whole(space.change));
          const ids = [...views.current.catalog.content.entries].map(({ info }) => info.id);
          await this.#deleteHistory(ids, this.#closedVersion());
        },
      );
      if (step === undefined) return;
      for (const { version, load } of step.loads) await this.#collectLoad(version, load);
      await this.#commit(
        { ...this.#withoutHistoryBefore(step.last), collectedVersion: step.last },
        (command) => step.keys.forEach((key) => command.delete(key)),
      );
    }
  }

  async #collectLoad(version: Timestamp, load: ChangeRecord): Promise<void> {
    const { engine, keys, views } = this.#context;
    try {
      for await (const changes of loadedChanges(engine, keys, version, load))
        await this.#commit(this.#withoutHistoryBefore(version), (command) =>
          this.#addSuperseded(changes, []).forEach((key) => command.delete(key)),
        );
    } catch (error) {
      this.#mustBeLost(error, regionOfLoad(keys, version, load));
      // A dropped table has no historical reads, and `DroppedRows` deletes its history.
      if (views.current.catalog.entry(load.collectionId)?.isDropped === false)
        await this.#deleteHistory([load.collectionId]);
    }
  }

  /** Throws the error of a read again, unless it has met damage that no replica can repair. */
  #mustBeLost(error: unknown, region: Uint8Array): void {
    if (!hasCode(error, 'DATA_CORRUPT') || lostRegions(this.#context, region).length === 0)
      throw error;
  }

  /** Deletes all old versions of some collections, whatever their age. */
  async #deleteHistory(
    ids: readonly number[],
    collectedVersion = this.#retained.collectedVersion,
  ): Promise<void> {
    const { env, keys } = this.#context;
    await this.#commit(
      (timestamp) => ({ ...this.#withoutHistoryBefore(timestamp), collectedVersion }),
      (command) => ids.forEach((id) => command.deletePrefix(keys.owned(space.history, id))),
    );
    env.log.write('warn', 'old versions were deleted early, because their changes are lost', {
      shard: keys.shard,
    });
  }

  async #collectMoved(cutoff: Timestamp): Promise<void> {
    for await (const { version, dead } of movedHistoryUpTo(this.#context, cutoff))
      await this.#commit(this.#withoutHistoryBefore(version), (command) =>
        dead.forEach((key) => command.delete(key)),
      );
  }

  #withoutHistoryBefore(historyStart: Timestamp): Retained {
    const now = this.#retained;
    return historyStart > now.historyStart ? { ...now, historyStart } : now;
  }

  /** Finds the versions that the next few commands between a version and `cutoff` superseded. */
  async #supersededAfter(after: Timestamp, cutoff: Timestamp): Promise<Step | undefined> {
    const { engine } = this.#context;
    const loads: Step['loads'] = [];
    const range = this.#changesBetween(after, cutoff);
    const found: Uint8Array[] = [];
    let last = after;
    for await (const batch of engine.scan(range)) {
      for (const { value } of batch) {
        const { version, changes } = decodeChanges(value);
        if (found.length >= deletesMax && version > last) return { keys: found, loads, last };
        this.#addSuperseded(changes, found);
        for (const load of changes)
          if (load.operation === 'load' && sizeOfLoad(load).historyBytes > 0)
            loads.push({ version, load });
        last = version;
      }
    }
    return last === after ? undefined : { keys: found, loads, last };
  }

  #addSuperseded(changes: readonly ChangeRecord[], found: Uint8Array[]): Uint8Array[] {
    const { keys, views } = this.#context;
    for (const { operation, collectionId, uuid, previousVersion } of changes) {
      if (uuid === undefined || previousVersion === undefined) continue;
      const collection = views.current.catalog.entry(collectionId)?.info;
      if (collection === undefined) continue;
      const record = keys.record(collectionId, tokenOf(collection, uuid), uuid);
      found.push(keys.history(record, previousVersion));
      if (operation === 'remove') found.push(keys.tombstone(record, previousVersion));
    }
    return found;
  }

  /** @param deleted The version up to which earlier runs have deleted the changes. */
  async #trimChanges(ageMsMax: number, deleted: Timestamp): Promise<void> {
    const { keys } = this.#context;
    const trimmedVersion = await this.#lastExpiredChange(ageMsMax);
    const last = lowest(trimmedVersion, this.#retained.collectedVersion);
    if (trimmedVersion === this.#retained.trimmedVersion && last === deleted) return;
    await this.#commit({ ...this.#retained, trimmedVersion }, (command) => {
      command.deleteRange(keys.version(0n), keys.version(last + 1n));
      command.deleteRange(keys.loaded(0n, 0n), keys.loaded(last + 1n, 0n));
    });
  }

  /** Returns the version up to which all changes exceed the age or the length of the change log. */
  async #lastExpiredChange(ageMsMax: number): Promise<Timestamp> {
    const { engine, keys, retention, views } = this.#context;
    const byCount = views.current.index - retention.changesMax;
    const byAge = this.#ago(Math.min(retention.changesMs, ageMsMax));
    let last = this.#retained.trimmedVersion;
    const range = this.#changesBetween(last, views.current.timestamp);
    try {
      for await (const batch of engine.scan(range, { keysOnly: true })) {
        for (const { key } of batch) {
          const { version, index } = changeOfKey(key);
          if (version > byAge && index > byCount) return last;
          last = version;
        }
      }
      return last;
    } catch (error) {
      this.#mustBeLost(error, keys.whole(space.change));
      return byAge > last ? lowest(byAge, this.#closedVersion()) : last;
    }
  }

  /** The events of published tables can make the change log as large as the history. */
  async #fillsDisk(): Promise<boolean> {
    const { engine, keys, retention, diskAdmission } = this.#context;
    if (diskAdmission?.isShort !== true) return false;
    let bytes = 0;
    for (const of of [space.change, space.loaded])
      bytes += await engine.approximateSize(rangeOf(keys.whole(of)));
    return bytes > (retention.historyBytesMax?.() ?? Infinity);
  }

  /** Returns the keys of the changes in (after, upTo], as far as no further change can join them (invariant 4). */
  #changesBetween(after: Timestamp, upTo: Timestamp): KvRange {
    const { keys } = this.#context;
    const last = lowest(upTo, this.#closedVersion());
    return { gte: keys.version(lowest(after, last) + 1n), lt: keys.version(last + 1n) };
  }

  async #commit(
    watermarks: Retained | ((timestamp: Timestamp) => Retained),
    write: (command: CommandWriter) => void,
  ): Promise<void> {
    const { keys, pipeline } = this.#context;
    const build = (timestamp: Timestamp): BuiltCommand => {
      const next = typeof watermarks === 'function' ? watermarks(timestamp) : watermarks;
      const now = this.#retained;
      assert(next.historyStart >= now.historyStart, 'invariant 1: historyStart never decreases');
      assert(
        next.collectedVersion >= now.collectedVersion,
        'invariant 1: collectedVersion never decreases',
      );
      assert(
        next.trimmedVersion >= now.trimmedVersion,
        'invariant 1: trimmedVersion never decreases',
      );
      const command = new CommandWriter(timestamp, 64 * deletesMax);
      write(command);
      command.put(keys.meta(metaName.retention), encodeRetained(next));
      return {
        command: command.finish(),
        written: [],
        applied: () => (this.#context.retained.current = next),
      };
    };
    await pipeline.submit({ build, sizeHint: 64 * deletesMax });
  }
}

/** Whether all versions that were superseded up to a timestamp have been deleted. */
export async function isCollectedUpTo(context: ShardState, timestamp: Timestamp): Promise<boolean> {
  const { engine, keys, retained } = context;
  for await (const _ of movedHistoryUpTo(context, timestamp)) return false;
  const after = lowest(retained.current.collectedVersion, timestamp);
  const range = { gte: keys.version(after + 1n), lt: keys.version(timestamp + 1n) };
  for await (const _ of engine.scan(range, { limit: 1, keysOnly: true })) return false;
  return true;
}

function lowest(a: Timestamp, b: Timestamp): Timestamp {
  return a < b ? a : b;
}
