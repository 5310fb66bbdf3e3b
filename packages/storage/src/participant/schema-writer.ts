import { assert } from '@themisdb/base/shared-state';
import { type IndexInfo, isTemporary, sqlSchemaOf } from '@themisdb/catalog';
import { encodeAnalyzers } from '../catalog/analyzers.ts';
import { encodeColocated, encodeEntry } from '../catalog/catalog-codec.ts';
import type { CatalogEntry, CatalogView } from '../catalog/catalog.ts';
import { encodeGraphs } from '../catalog/graphs.ts';
import { isBuilding } from '../catalog/index-info.ts';
import type { SideEffects } from '../catalog/schema-changes.ts';
import {
  catalogAfter,
  catalogAfterAll,
  clearingsOf,
  entriesOfStep,
  mapEntries,
  stepAt,
  withoutKeys,
  type Clearing,
  type SchemaStep,
  missedDrops,
} from '../catalog/schema-step.ts';
import type { CommandWriter } from '../format/command.ts';
import {
  keyText,
  metaName,
  space,
  textRangeOf,
  type KeySpace,
  type KeyText,
  type TextRange,
} from '../format/keys.ts';
import type { Written } from '../mvcc/recent-writes.ts';
import type { BuiltCommand } from '../mvcc/shard-state.ts';
import type { CommitTimestamps } from '../commit/effects-writer.ts';
import type { Locks } from '../commit/validation.ts';
import type { ParticipantContext } from './context.ts';
import { hasPlacedEntries } from '../catalog/persistent-index.ts';
import { withHistory } from '../catalog/layout-history.ts';
import { deleteRows, droppedRowsKeptMs, forgetEntries } from '../mvcc/dropped-rows.ts';

/** Turns a change of the catalog into a log command of one shard, and names the keys that it locks. */
export class SchemaWriter {
  readonly #context: ParticipantContext;

  constructor(context: ParticipantContext) {
    this.#context = context;
  }

  /** Adds a schema change to a command, except for its entries in the change log. */
  build(
    command: CommandWriter,
    given: SchemaStep,
    at: CommitTimestamps,
    base: CatalogView = this.#context.pipeline.catalog,
  ): Omit<BuiltCommand, 'command'> {
    const versions = { ...this.#context.retained.current, version: at.version };
    const step = mapEntries(withKeysDestroyed(stepAt(given, at.version), base), (entry) =>
      withHistory(entry, base.entry(entry.info.id), versions),
    );
    const written = this.#putDefinitions(command, step);
    const cleared = this.#clearData(command, clearingsOf(step));
    const temporary = entriesOfStep(step).flatMap(({ info, isDropped }) =>
      isDropped && isTemporary(sqlSchemaOf(info)) ? info : [],
    );
    const catalog = forgetEntries(this.#context, command, catalogAfter(base, step), temporary);
    return { written, catalog, ...cleared };
  }

  /**
   * Adds collection definitions that were committed on shard 1 earlier. This is not a schema change, so it
   * does not conflict with other writers. It does conflict with a concurrent range move, which would not know
   * the collection and would leave its first records behind.
   */
  addDefinitions(
    command: CommandWriter,
    steps: readonly SchemaStep[],
  ): Pick<BuiltCommand, 'written' | 'catalog'> {
    if (steps.length === 0) return { written: [], catalog: undefined };
    const { keys, pipeline } = this.#context;
    let { catalog } = pipeline;
    for (const step of steps) {
      this.#putDefinitions(command, step);
      if (step.type !== 'forgotten') continue;
      const missed = missedDrops(catalog, step.pages);
      catalog = forgetEntries(this.#context, command, catalog, missed, step.pages);
    }
    return {
      written: [{ text: definitionsKey(keys) }],
      catalog: catalogAfterAll(
        catalog,
        steps.filter(({ type }) => type !== 'forgotten'),
      ),
    };
  }

  /** Returns the keys that no other transaction may use while the step commits. */
  locksOf(step: SchemaStep): Locks {
    const { keys } = this.#context;
    const locked = entriesOfStep(step).map(({ info }) => keys.meta(metaName.collection, info.id));
    const texts = [...locked, keys.meta(metaName.ownedRanges)].map(keyText);
    const ranges = clearingsOf(step).flatMap(({ entry: { info }, clear }) => {
      const indexes = this.#clearedIndexes(info.id, clear);
      const prefixes = indexes.map(({ id }) => keys.owned(space.index, id));
      if (clear === 'collection') prefixes.push(keys.owned(space.record, info.id));
      return prefixes.map(textRangeOf);
    });
    return { keys: texts, ranges };
  }

  #putDefinitions(command: CommandWriter, step: SchemaStep): Written[] {
    const { keys, ids } = this.#context;
    if ('graphs' in step) command.put(keys.meta(metaName.graphs), encodeGraphs(step.graphs));
    if ('analyzers' in step)
      command.put(keys.meta(metaName.analyzers), encodeAnalyzers(step.analyzers));
    if ('colocated' in step)
      command.put(keys.meta(metaName.colocated), encodeColocated(step.colocated));
    const written = entriesOfStep(step).map((entry) => {
      const { id } = entry.info;
      const key = keys.meta(metaName.collection, id);
      command.put(key, encodeEntry(entry));
      ids.noteDefinition(entry.info);
      this.#startKeyFilters(entry);
      this.#endBuilds(command, entry);
      return { text: keyText(key) };
    });
    command.put(keys.meta(metaName.ids), ids.encode());
    return written;
  }

  #clearData(
    command: CommandWriter,
    clearings: readonly Clearing[],
  ): Pick<BuiltCommand, 'ranges' | 'applied' | 'undo'> {
    const { keys, statistics } = this.#context;
    const ranges: TextRange[] = [];
    const cleared = clearings.flatMap(({ entry, clear }) =>
      this.#clearedIndexes(entry.info.id, clear),
    );
    for (const index of cleared) {
      command.delete(keys.meta(metaName.statistics, index.id));
      this.#context.keyFilters.drop(space.placed, index.id);
      ranges.push(this.#clear(command, keys.owned(space.index, index.id)));
      if (hasPlacedEntries(index))
        ranges.push(this.#clear(command, keys.owned(space.placed, index.id)));
    }
    const undos = clearings
      .filter(({ clear }) => clear === 'collection')
      .map(({ entry }) => this.#clearRecords(command, entry, ranges));
    return {
      ranges,
      applied: () => cleared.forEach((index) => statistics.drop(index.id)),
      undo: () => undos.forEach((undo) => undo?.()),
    };
  }

  /** The indexes to clear as the catalog has them now; the caller may hold an older description. */
  #clearedIndexes(id: number, clear: SideEffects['clear']): readonly IndexInfo[] {
    const indexes = this.#context.views.current.catalog.entry(id)?.info.indexes ?? [];
    if (clear === undefined || clear === 'collection') return clear === undefined ? [] : indexes;
    return indexes.filter((index) => clear.includes(index.id));
  }

  /** Deletes the positions of the index builds that the new definition completes or abandons. */
  #endBuilds(command: CommandWriter, { info, isDropped }: CatalogEntry): void {
    const { keys, pipeline } = this.#context;
    for (const index of pipeline.catalog.byId(info.id)?.indexes ?? [])
      if (index.state === 'building' && (isDropped || !isBuilding(info, index)))
        command.delete(keys.meta(metaName.indexBuild, index.id));
  }

  /** Starts Bloom filters for new collections and unique indexes, which are known to be empty. */
  #startKeyFilters(entry: CatalogEntry): void {
    if (entry.isDropped) return;
    const { keyFilters } = this.#context;
    const known = this.#context.pipeline.catalog.entry(entry.info.id);
    if (known === undefined) keyFilters.start(space.record, entry.info.id);
    for (const index of entry.info.indexes) {
      const isNew = known?.info.indexes.every(({ id }) => id !== index.id) ?? true;
      if (index.unique && isNew) keyFilters.start(space.placed, index.id);
    }
  }

  #clearRecords(
    command: CommandWriter,
    entry: CatalogEntry,
    ranges: TextRange[],
  ): (() => void) | undefined {
    const { keys, columns } = this.#context;
    const { id, model } = entry.info;
    assert(entry.isDropped, 'only a dropped collection loses its rows');
    columns.drop(id);
    this.#context.keyFilters.drop(space.record, id);
    ranges.push(textRangeOf(keys.owned(space.record, id)));
    if (model === 'timeseries') this.#clear(command, keys.owned(space.series, id));
    return droppedRowsKeptMs(this.#context, entry) > 0
      ? undefined
      : deleteRows(this.#context, command, id);
  }

  #clear(command: CommandWriter, prefix: Uint8Array): TextRange {
    command.deletePrefix(prefix);
    return textRangeOf(prefix);
  }
}

/** Extends the destruction of data keys to the namespace's dropped collections, whose rows may still be retained. */
function withKeysDestroyed(step: SchemaStep, base: CatalogView): SchemaStep {
  if (step.type !== 'collection' || step.entry.info.encryption?.keyring?.state !== 'destroyed')
    return step;
  const dropped = base.dropped.filter(
    ({ info }) => info.namespace === step.entry.info.namespace && info.encryption?.keyring?.wrapped,
  );
  return { ...step, related: [...(step.related ?? []), ...dropped.map(withoutKeys)] };
}

/**
 * Returns a virtual key that represents the addition of a definition in read sets and write sets. It is
 * never stored.
 */
export function definitionsKey(keys: KeySpace): KeyText {
  return keyText(keys.meta(metaName.collection));
}
