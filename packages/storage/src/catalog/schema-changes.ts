import type { ValueObject } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type {
  AlterableSpec,
  CollectionInfo,
  CollectionSpec,
  AnalyzerInfo,
  GraphInfo,
  GraphSpec,
  IndexInfo,
  IndexSpec,
} from '../contract/catalog.ts';
import type { IdSource } from '../contract/id-source.ts';
import type { Timestamp } from '../contract/transaction.ts';
import { encodeChanges } from '../changes/change-codec.ts';
import type { StoreContext } from '../context.ts';
import { keyText, metaName, rangeOf, space } from '../keys.ts';
import { CommandWriter } from '../log/command.ts';
import { encodeCount } from '../log/counters.ts';
import type { Formed } from '../log/pipeline.ts';
import type { Locks } from '../participant/prepared-book.ts';
import type { CommitStamps } from '../transaction/effects-writer.ts';
import type { TextRange } from '../transaction/recent-writes.ts';
import { encodeEntry } from './catalog-codec.ts';
import type { CatalogEntry, CatalogView } from './catalog.ts';
import { defineAnalyzer, encodeAnalyzers, isSameAnalyzer } from './analyzers.ts';
import { defineGraph, encodeGraphs, isSameGraph } from './graphs.ts';
import type { SchemaStep } from './schema-step.ts';
import { StoredIds, type NextIds } from './stored-ids.ts';
import {
  checkColumns,
  columnIndexes,
  defineCollection,
  defineIndex,
  isSameIndex,
} from './definition.ts';

const noValue = new Uint8Array(0);

/** What a schema change writes beside the catalog entry. */
type SideEffects = Pick<Extract<SchemaStep, { type: 'collection' }>, 'clear' | 'change'>;

/**
 * Changes of the catalog: one at a time, each one command. Every change writes the collection's
 * catalog key, which transactions that write to the collection validate: none commits that computed
 * its index entries from an older definition.
 */
export class SchemaChanges {
  readonly #context: StoreContext;
  /** The next ids as the catalog remembers them, whichever source they come from. */
  readonly #ids: StoredIds;
  readonly #source: IdSource;
  #last: Promise<unknown> = Promise.resolve();
  /** Commits a step. With several shards it has to be the same transaction on all of them. */
  commit: (step: SchemaStep) => Promise<unknown>;

  /** `ids`: the source that all shards share; without it, this store counts for itself. */
  constructor(context: StoreContext, next: NextIds, ids: IdSource | undefined) {
    this.#context = context;
    this.#ids = new StoredIds(next);
    this.#source = ids ?? this.#ids;
    const form = (timestamp: Timestamp, step: SchemaStep): Formed => {
      const command = new CommandWriter(timestamp, 1024);
      const formed = this.form(command, step, { timestamp, version: timestamp });
      return { command: command.finish(), ...formed };
    };
    this.commit = (step) =>
      context.pipeline.submit({ form: (timestamp) => form(timestamp, step), sizeHint: 1024 });
  }

  /** Another replica took ids. */
  setIds(ids: NextIds): void {
    this.#ids.set(ids);
  }

  /** Takes ids for what the next change makes. */
  async take(of: keyof NextIds, count: number): Promise<number> {
    const first = await this.#source.take(of, count);
    this.#ids.noteTaken(of, first + count);
    return first;
  }

  createCollection(namespace: string, spec: CollectionSpec): Promise<CollectionInfo> {
    return this.#exclusive(async () => {
      if (this.#catalog.find(namespace, spec.name) !== undefined)
        throw themisError('COLLECTION_EXISTS', {
          message: `namespace "${namespace}" has a collection "${spec.name}" already`,
        });
      const kinds = this.#context.indexKinds;
      const info = await defineCollection(namespace, spec, { ids: this, kinds });
      await this.#put({ info, historyStart: 0n, isDropped: false });
      return info;
    });
  }

  alterCollection(collection: CollectionInfo, change: AlterableSpec): Promise<CollectionInfo> {
    return this.#alter(collection.id, ({ info, ...rest }) => {
      // A keyring that was made from an older one would lose a key.
      if (change.encryption !== undefined && info.schemaVersion !== collection.schemaVersion) {
        const message = `the collection ${info.name} was changed while its keys were; try again`;
        throw themisError('WRITE_CONFLICT', { message });
      }
      const next = { ...info, ...change, schemaVersion: info.schemaVersion + 1 };
      checkColumns(next, info.model);
      return { ...rest, info: next };
    });
  }

  /** Indexes that columns and foreign keys of a changed declaration ask for and that are missing. */
  missingIndexes(collection: CollectionInfo): IndexSpec[] {
    const info = this.#mustFind(collection.id).info;
    return columnIndexes(info).filter(
      (spec) => !info.indexes.some((index) => isSameIndex(this.#context.indexKinds, index, spec)),
    );
  }

  async dropCollection(collection: CollectionInfo): Promise<void> {
    await this.#alter(collection.id, (entry) => ({ ...entry, isDropped: true }), {
      clear: 'collection',
      change: 'drop',
    });
  }

  async truncateCollection(collection: CollectionInfo): Promise<void> {
    await this.#alter(collection.id, (entry) => this.#withFreshClaims(entry), {
      clear: 'collection',
      change: 'truncate',
    });
  }

  /** Unique indexes go on under new numbers, so that no value from before counts as taken. */
  async #withFreshClaims(entry: CatalogEntry): Promise<CatalogEntry> {
    const count = entry.info.indexes.filter(({ unique }) => unique).length;
    if (count === 0) return entry;
    let next = await this.take('index', count);
    const indexes = entry.info.indexes.map((index) =>
      index.unique ? { ...index, claimsId: next++ } : index,
    );
    return { ...entry, info: { ...entry.info, indexes } };
  }

  /** The index there is, or a new one in state `building`. */
  addIndex(collection: CollectionInfo, spec: IndexSpec): Promise<IndexInfo> {
    return this.#exclusive(async () => {
      const entry = this.#mustFind(collection.id);
      const { indexes } = entry.info;
      const same = indexes.find((index) => isSameIndex(this.#context.indexKinds, index, spec));
      if (same !== undefined) return same;
      if (spec.name !== undefined && indexes.some(({ name }) => name === spec.name))
        throw themisError('INDEX_EXISTS', {
          message: `collection "${collection.name}" has an index "${spec.name}" with another definition`,
        });
      const id = await this.take('index', 1);
      const place = { id, collectionId: collection.id };
      const index = defineIndex(this.#context.indexKinds, spec, place);
      await this.#put(withIndexes(entry, [...indexes, index]));
      return index;
    });
  }

  async finishIndex(index: IndexInfo): Promise<IndexInfo> {
    const info = await this.#alter(index.collectionId, (entry) => {
      mustHave(entry, index);
      const indexes = entry.info.indexes.map((each): IndexInfo => {
        return each.id === index.id ? { ...each, state: 'ready' } : each;
      });
      return withIndexes(entry, indexes);
    });
    return info.indexes.find(({ id }) => id === index.id)!;
  }

  async dropIndex(index: IndexInfo): Promise<void> {
    await this.#alter(
      index.collectionId,
      (entry) => {
        mustHave(entry, index);
        return withIndexes(
          entry,
          entry.info.indexes.filter(({ id }) => id !== index.id),
        );
      },
      { clear: index.id },
    );
  }

  createGraph(namespace: string, spec: GraphSpec): Promise<GraphInfo> {
    return this.#exclusive(async () => {
      const graph = defineGraph(namespace, spec, this.#catalog);
      const there = this.#catalog.findGraph(namespace, spec.name);
      if (there === undefined) await this.#putGraphs([...this.#catalog.named.graphs, graph]);
      else if (!isSameGraph(there, graph))
        throw themisError('GRAPH_EXISTS', {
          message: `namespace "${namespace}" has a graph "${spec.name}" with another definition`,
        });
      return graph;
    });
  }

  dropGraph(namespace: string, name: string): Promise<void> {
    return this.#exclusive(async () => {
      const graph = this.#catalog.findGraph(namespace, name);
      if (graph === undefined)
        throw themisError('GRAPH_NOT_FOUND', {
          message: `namespace "${namespace}" has no graph "${name}"`,
        });
      await this.#putGraphs(this.#catalog.named.graphs.filter((other) => other !== graph));
    });
  }

  createAnalyzer(namespace: string, name: string, definition: ValueObject): Promise<AnalyzerInfo> {
    return this.#exclusive(async () => {
      const analyzer = defineAnalyzer(namespace, name, definition);
      const there = this.#catalog.findAnalyzer(namespace, name);
      const { analyzers } = this.#catalog.named;
      if (there === undefined)
        await this.commit({ type: 'analyzers', analyzers: [...analyzers, analyzer] });
      else if (!isSameAnalyzer(there, analyzer))
        throw themisError('ANALYZER_EXISTS', {
          message: `namespace "${namespace}" has an analyzer "${name}" with another definition`,
        });
      return analyzer;
    });
  }

  dropAnalyzer(namespace: string, name: string): Promise<void> {
    return this.#exclusive(async () => {
      const analyzer = this.#catalog.findAnalyzer(namespace, name);
      if (analyzer === undefined)
        throw themisError('ANALYZER_NOT_FOUND', {
          message: `namespace "${namespace}" has no analyzer "${name}"`,
        });
      const analyzers = this.#catalog.named.analyzers.filter((other) => other !== analyzer);
      await this.commit({ type: 'analyzers', analyzers });
    });
  }

  async #putGraphs(graphs: readonly GraphInfo[]): Promise<void> {
    await this.commit({ type: 'graphs', graphs });
  }

  get #catalog(): CatalogView {
    return this.#context.views.current.catalog;
  }

  #mustFind(id: number): CatalogEntry {
    const entry = this.#catalog.entry(id);
    if (entry !== undefined && !entry.isDropped) return entry;
    throw themisError('COLLECTION_NOT_FOUND', {
      message: `collection ${JSON.stringify(entry?.info.name ?? `#${id}`)} does not exist`,
    });
  }

  /** Runs something during which the catalogue stays as it is. */
  hold<T>(run: () => Promise<T>): Promise<T> {
    return this.#exclusive(run);
  }

  #exclusive<T>(run: () => Promise<T>): Promise<T> {
    const result = this.#last.then(run, run);
    this.#last = result.catch(() => undefined);
    return result;
  }

  #alter(
    id: number,
    change: (entry: CatalogEntry) => CatalogEntry | Promise<CatalogEntry>,
    effects: SideEffects = {},
  ): Promise<CollectionInfo> {
    return this.#exclusive(async () => {
      const next = await change(this.#mustFind(id));
      await this.#put(next, effects);
      return next.info;
    });
  }

  async #put(entry: CatalogEntry, effects: SideEffects = {}): Promise<void> {
    await this.commit({ type: 'collection', entry, ...effects });
  }

  /** Writes a step into a command. */
  form(command: CommandWriter, step: SchemaStep, at: CommitStamps): Omit<Formed, 'command'> {
    if (step.type === 'collection') return this.#formEntry(command, step, at);
    const { keys, pipeline } = this.#context;
    const { type, ...named } = step;
    const encoded =
      step.type === 'graphs' ? encodeGraphs(step.graphs) : encodeAnalyzers(step.analyzers);
    command.put(keys.meta(metaName[type]), encoded);
    return { written: [], ranges: [], catalog: pipeline.catalog.withNamed(named) };
  }

  /** What nobody else may use while a step is being committed. */
  locksOf(step: SchemaStep): Locks {
    const { keys } = this.#context;
    if (step.type !== 'collection')
      return { keys: [keyText(keys.meta(metaName[step.type]))], ranges: [] };
    const { id } = step.entry.info;
    const ranges = this.#clearedIndexes(id, step.clear).map(({ id: index }) =>
      textRangeOf(keys.owned(space.index, index)),
    );
    if (step.clear === 'collection') ranges.push(textRangeOf(keys.owned(space.record, id)));
    const transfers = keyText(keys.meta(metaName.ownedRanges));
    return { keys: [keyText(keys.meta(metaName.collection, id)), transfers], ranges };
  }

  #formEntry(
    command: CommandWriter,
    { entry: given, clear, change }: Extract<SchemaStep, { type: 'collection' }>,
    at: CommitStamps,
  ): Omit<Formed, 'command'> {
    const { keys, statistics } = this.#context;
    const { id, indexes } = given.info;
    const entry = clear === 'collection' ? { ...given, historyStart: at.version } : given;
    const key = keys.meta(metaName.collection, id);
    command.put(key, encodeEntry(entry));
    // Where another shard gave the ids, this one learns of them here.
    this.#ids.noteTaken('collection', id + 1);
    for (const index of indexes)
      this.#ids.noteTaken('index', Math.max(index.id, index.claimsId) + 1);
    command.put(keys.meta(metaName.ids), this.#ids.encode());
    this.#startPresence(entry);
    const ranges: TextRange[] = [];
    const cleared = this.#clearedIndexes(id, clear);
    for (const index of cleared) {
      ranges.push(this.#clear(command, keys.owned(space.index, index.id)));
      // Claims are spread over all tokens: they become void at once, and go later.
      if (index.unique) command.put(keys.meta(metaName.voidClaims, index.claimsId), noValue);
    }
    const undo = clear === 'collection' ? this.#clearRecords(command, id, ranges) : undefined;
    if (change !== undefined) {
      const extras = at.version === at.timestamp ? undefined : { version: at.version };
      const changes = [{ operation: change, collectionId: id }];
      command.changes(encodeChanges(at.timestamp, changes, extras));
    }
    return {
      written: [{ text: keyText(key) }],
      ranges,
      catalog: this.#context.pipeline.catalog.with(entry),
      applied: () => cleared.forEach((index) => statistics.drop(index.id)),
      ...(undo && { undo }),
    };
  }

  /** The indexes to clear as the catalog has them now; the caller may hold an older description. */
  #clearedIndexes(id: number, clear: SideEffects['clear']): readonly IndexInfo[] {
    const indexes = this.#catalog.entry(id)?.info.indexes ?? [];
    if (clear === undefined || clear === 'collection') return clear === undefined ? [] : indexes;
    return indexes.filter((index) => index.id === clear);
  }

  /** What is new has nothing in it: all that comes, from the builder of an index too, is known. */
  #startPresence(entry: CatalogEntry): void {
    const { presence } = this.#context;
    const known = this.#catalog.entry(entry.info.id);
    if (known === undefined) presence.start(space.record, entry.info.id);
    for (const index of entry.info.indexes) {
      const isNew =
        known?.info.indexes.every(({ claimsId }) => claimsId !== index.claimsId) ?? true;
      if (index.unique && isNew) presence.start(space.placed, index.claimsId);
    }
  }

  #clearRecords(command: CommandWriter, id: number, ranges: TextRange[]): () => void {
    const { keys, counters, pages } = this.#context;
    pages.drop(id);
    ranges.push(this.#clear(command, keys.owned(space.record, id)));
    this.#clear(command, keys.owned(space.history, id));
    if (this.#catalog.entry(id)?.info.model === 'timeseries')
      this.#clear(command, keys.owned(space.series, id));
    command.put(keys.meta(metaName.count, id), encodeCount(0));
    const count = counters.get(id);
    counters.set(id, 0);
    return () => counters.set(id, count);
  }

  #clear(command: CommandWriter, prefix: Uint8Array): TextRange {
    const { gte, lt } = rangeOf(prefix);
    command.deleteRange(gte, lt);
    return textRangeOf(prefix);
  }
}

function textRangeOf(prefix: Uint8Array): TextRange {
  const { gte, lt } = rangeOf(prefix);
  return { gte: keyText(gte), lt: keyText(lt) };
}

function withIndexes(entry: CatalogEntry, indexes: readonly IndexInfo[]): CatalogEntry {
  const { info } = entry;
  return { ...entry, info: { ...info, indexes, schemaVersion: info.schemaVersion + 1 } };
}

function mustHave({ info }: CatalogEntry, index: IndexInfo): void {
  if (info.indexes.some(({ id }) => id === index.id)) return;
  throw themisError('INDEX_NOT_FOUND', {
    message: `collection "${info.name}" has no index "${index.name}"`,
  });
}
