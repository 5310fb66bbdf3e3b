// A drop, a truncation or a rewrite deletes a collection's indexes and points at once. Its records stay, like any old
// version, because the change feed and incremental backups read the documents of earlier changes there. They keep their
// count, and move with their ring range. The catalog entry is deleted once the change log no longer reaches back to the
// drop, and that of a temporary table at once. On shard 1, an entry that asks for a purge of plaintext stays until that has ended.
//
// What a damaged file has taken with it is not kept, because no Raft snapshot of the shard can be read past it.

import { equalBytes, retentionNowMs, TimeSlice } from '@themisdb/base';
import { awaitedPurgeOf, type CollectionInfo } from '@themisdb/catalog';
import { catalogShardId } from '@themisdb/sharding';
import type { CatalogEntry, CatalogView } from '../catalog/catalog.ts';
import { encodeEntry } from '../catalog/catalog-codec.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { decodeChanges } from '../format/change-codec.ts';
import { CommandWriter } from '../format/command.ts';
import { encodeCount } from '../format/counters.ts';
import { metaName, ownerOf, rangeOf, space, textRangeOf } from '../format/keys.ts';
import { regionOfLoad, versionOfPages } from '../format/loaded-changes.ts';
import { msOfTimestamp } from '../format/timestamp.ts';
import { lostRegions } from './lost-data.ts';
import type { BuiltCommand, ShardState } from './shard-state.ts';
import { type ForgottenPage, pagesOf } from '../catalog/forgotten.ts';

/** Younger rows are kept regardless of their size, so that the next scheduled backup can read them. */
const keptMsMin = 60_000;
const collectionsPerCommandMax = 500;

/** Returns for how long the rows of a dropped collection are retained. */
export function droppedRowsKeptMs(
  { retention, diskAdmission }: ShardState,
  { info }: CatalogEntry,
): number {
  const isUnread = info.state === 'hidden' || info.sql?.schema?.startsWith('pg_temp_') === true;
  return isUnread || diskAdmission?.isShort === true
    ? 0
    : Math.min(retention.historyMs, retention.changesMs);
}

/** Deletes the records of a collection with their history. Returns the function that undoes the change to memory. */
export function deleteRows(
  { keys, counters }: ShardState,
  command: CommandWriter,
  id: number,
): () => void {
  command.deletePrefix(keys.owned(space.record, id));
  command.deletePrefix(keys.owned(space.history, id));
  command.put(keys.meta(metaName.count, id), encodeCount(0));
  const count = counters.get(id);
  counters.set(id, 0);
  return () => counters.set(id, count);
}

/** Deletes the entries of collections whose rows are gone. Returns the catalog without them. */
export function forgetEntries(
  { keys }: ShardState,
  command: CommandWriter,
  catalog: CatalogView,
  collections: readonly CollectionInfo[],
  pages: readonly ForgottenPage[] = collections.flatMap(pagesOf),
): CatalogView {
  if (pages.length === 0) return catalog;
  const after = catalog.without(
    collections.map(({ id }) => id),
    pages,
  );
  for (const { number, bits } of after.forgotten.pagesSince(catalog.forgotten))
    command.put(keys.meta(metaName.forgotten, number), bits);
  for (const { id } of collections)
    for (const name of [metaName.collection, metaName.count]) command.delete(keys.meta(name, id));
  return after;
}

/** Deletes the rows of dropped collections when they exceed the age or the size limit of the history, and later their entries. */
export class DroppedRows {
  readonly #context: ShardState;
  readonly #isMoving: () => boolean;

  /** @param isMoving Whether a prepared range move may have counted the rows. */
  constructor(context: ShardState, isMoving: () => boolean) {
    this.#context = context;
    this.#isMoving = isMoving;
  }

  /** The dropped collections that still have rows, newest first. */
  get #retained(): CatalogEntry[] {
    const { views, counters } = this.#context;
    return views.current.catalog.dropped
      .filter(({ info }) => counters.get(info.id) > 0)
      .sort((a, b) => Number(b.historyStart - a.historyStart));
  }

  async run(): Promise<void> {
    await this.#deleteRows();
    const { dropped } = this.#context.views.current.catalog;
    await this.#delete(
      dropped.filter((entry) => this.#hasExpired(entry)),
      true,
    );
    await this.#deleteLost();
  }

  /** Deletes the rows of dropped collections before their time. A follower only checks. Resolves with whether all are gone. */
  async erase(entries: readonly CatalogEntry[]): Promise<boolean> {
    const { pipeline, engine, keys } = this.#context;
    const left: CatalogEntry[] = [];
    const hasKeys = async (prefix: Uint8Array): Promise<boolean> => {
      for await (const batch of engine.scan(rangeOf(prefix), { batchEntries: 1 }))
        if (batch.length > 0) return true;
      return false;
    };
    for (const entry of entries)
      if (
        (await hasKeys(keys.owned(space.record, entry.info.id))) ||
        (await hasKeys(keys.owned(space.history, entry.info.id)))
      )
        left.push(entry);
    if (pipeline.isLeading) await this.#delete(left, false);
    return left.length === 0;
  }

  /** See `Store.endPurgeOfDropped`. No other shard acts on the mark, so this is no schema change. */
  async endPurge(keyrings: readonly string[]): Promise<void> {
    const { keys, pipeline } = this.#context;
    const sizeHint = 1024 * keyrings.length;
    const build = (timestamp: Timestamp): BuiltCommand => {
      const command = new CommandWriter(timestamp, sizeHint);
      const entries = pipeline.catalog.dropped.flatMap(({ info, ...rest }) => {
        if (!keyrings.some((id) => id === awaitedPurgeOf(info))) return [];
        const { needsPurge: _, ...keyring } = info.encryption!.keyring!;
        return { ...rest, info: { ...info, encryption: { ...info.encryption!, keyring } } };
      });
      const written = entries.map((entry) => {
        command.put(keys.meta(metaName.collection, entry.info.id), encodeEntry(entry));
        return { text: keys.definitionText(entry.info.id) };
      });
      const catalog = entries.length === 0 ? undefined : pipeline.catalog.with(entries);
      return { command: command.finish(), written, catalog };
    };
    await pipeline.submit({ sizeHint, build });
  }

  async #deleteLost(): Promise<void> {
    const context = this.#context;
    const { keys, views, pipeline } = context;
    const ids = [space.record, space.history].flatMap((of) =>
      lostRegions(context, keys.whole(of)).map(ownerOf),
    );
    await this.#delete(
      views.current.catalog.dropped.filter(({ info }) => ids.includes(info.id)),
      false,
    );
    for (const pages of lostRegions(context, keys.whole(space.loaded))) {
      if (!(await this.#isOfDropped(pages))) continue;
      const build = (timestamp: Timestamp): BuiltCommand => {
        const command = new CommandWriter(timestamp, 128);
        command.deletePrefix(pages);
        return { command: command.finish(), written: [] };
      };
      await pipeline.submit({ sizeHint: 128, build });
    }
  }

  /** Whether a region has the change pages of a dropped collection. The change feed notices if they are missing. */
  async #isOfDropped(pages: Uint8Array): Promise<boolean> {
    const { engine, keys, views } = this.#context;
    const version = versionOfPages(pages);
    for await (const batch of engine.scan(rangeOf(keys.version(version))))
      for (const load of batch.flatMap(({ value }) => decodeChanges(value).changes))
        if (load.operation === 'load' && equalBytes(regionOfLoad(keys, version, load), pages))
          return views.current.catalog.entry(load.collectionId)?.isDropped === true;
    return false;
  }

  /** The change feed reads the entries of shard 1. Another shard can lack the drop in its own change log. */
  #hasExpired({ info, historyStart }: CatalogEntry): boolean {
    const { env, keys, retained, retention } = this.#context;
    if (keys.shard === catalogShardId && awaitedPurgeOf(info) !== undefined) return false;
    return (
      historyStart <= retained.current.trimmedVersion ||
      (keys.shard !== catalogShardId &&
        retentionNowMs(env.clock) - msOfTimestamp(historyStart) > retention.changesMs)
    );
  }

  async #deleteRows(): Promise<void> {
    const { env, engine, keys, retention } = this.#context;
    let bytesLeft = retention.historyBytesMax?.() ?? Infinity;
    const expired: CatalogEntry[] = [];
    const slice = TimeSlice.urgent(env);
    for (const entry of this.#retained) {
      const { id } = entry.info;
      const ageMs = Math.max(0, retentionNowMs(env.clock) - msOfTimestamp(entry.historyStart));
      const bytes = await engine.approximateSize(rangeOf(keys.owned(space.record, id)));
      const keptMs = Math.min(
        droppedRowsKeptMs(this.#context, entry),
        bytes > bytesLeft ? keptMsMin : Infinity,
      );
      if (ageMs < keptMs) bytesLeft -= bytes;
      else expired.push(entry);
      await slice.next();
    }
    await this.#delete(expired, false);
  }

  /** Deletes the rows of collections, and with `forgets` also their entries. */
  async #delete(entries: readonly CatalogEntry[], forgets: boolean): Promise<void> {
    for (let at = 0; at < entries.length; at += collectionsPerCommandMax) {
      const collections = entries.slice(at, at + collectionsPerCommandMax).map(({ info }) => info);
      const sizeHint = 256 * collections.length;
      await this.#context.pipeline.submit({
        sizeHint,
        build: (timestamp) =>
          this.#build(new CommandWriter(timestamp, sizeHint), collections, forgets),
      });
    }
  }

  #build(
    command: CommandWriter,
    collections: readonly CollectionInfo[],
    forgets: boolean,
  ): BuiltCommand {
    if (this.#isMoving()) return { command: command.finish(), written: [] };
    const context = this.#context;
    const undos = collections.map(({ id }) => deleteRows(context, command, id));
    const catalog = forgets
      ? forgetEntries(context, command, context.pipeline.catalog, collections)
      : undefined;
    return {
      command: command.finish(),
      written: [],
      catalog,
      // A range move that has read the rows must conflict.
      ranges: collections.map(({ id }) => textRangeOf(context.keys.owned(space.record, id))),
      undo: () => undos.forEach((undo) => undo()),
    };
  }
}
