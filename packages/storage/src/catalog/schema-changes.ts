import { hasCode, isThemisError, type Env, type ValueObject } from '@themisdb/base';
import { mustName, themisError, systemNamespace } from '@themisdb/protocol';
import {
  homeForWholeTable,
  liesWithNamespace,
  mustHaveNoGlobalIndex,
  shownNameOf,
  type AlterableSpec,
  type AnalyzerInfo,
  type CollectionInfo,
  type CollectionSpec,
  type GraphInfo,
  type GraphOptions,
  type GraphSpec,
  type IndexInfo,
  type IndexSpec,
  afterChange,
  afterInternalStep,
  byOwnedOid,
  databaseEntryName,
  withUnfinishedIndexes,
} from '@themisdb/catalog';
import type { Home } from '@themisdb/sharding';
import type { IdSource } from '../contract/id-source.ts';
import { defineAnalyzer, isSameAnalyzer } from './analyzers.ts';
import type { CatalogEntry, CatalogView } from './catalog.ts';
import {
  belongsToCollection,
  checkColumns,
  checkIndexCount,
  columnIndexes,
  defineClone,
  defineCollection,
  defineIndex,
  indexOfSql,
  isSameIndex,
} from './definition.ts';
import { defineGraph, isSameGraph } from './graphs.ts';
import { isBuilding } from './index-info.ts';
import type { IndexKinds } from './index-kinds.ts';
import { beingChanged, Migrations, mustNotBeMigrating } from './migrations.ts';
import { mustHaveTargets } from './references.ts';
import { entriesOfStep, type SchemaStep } from './schema-step.ts';
import { nextLayout } from './row-layout.ts';
import type { StagedCollection } from '../contract/locks.ts';
import { withPartOids, takeOids } from './oid-assignment.ts';

/** The pause after a resumed index build has failed. */
const resumePauseMs = 3000;

/** The writes of a schema change in addition to the catalog entry. */
export type SideEffects = Pick<Extract<SchemaStep, { type: 'collection' }>, 'clear' | 'change'>;

/** Called with the number of records indexed so far, and their estimated total. */
export type IndexProgress = (done: number, total: number) => void;

export interface SchemaChangesDeps {
  readonly indexKinds: IndexKinds;
  readonly ids: IdSource;
  /** Whether the steps take effect only when an enclosing transaction commits. */
  readonly isInTransaction?: boolean;
  /** See `TransactionOptions.isReplay`. */
  readonly isReplay?: boolean | undefined;
  /** Returns the current catalog. */
  catalog(): CatalogView;
  /** Whether this node may change the catalog. */
  isLeading(): boolean;
  /** Whether a transaction still needs a locked or hidden collection, so that it must not be recovered. */
  isInUse(collectionId: number): boolean;
  /** Commits a step, atomically on all shards. */
  commit(step: SchemaStep): Promise<unknown>;
  /** Throws if an empty collection would refuse the document. */
  checkInsert?(collection: CollectionInfo, document: ValueObject): void;
  /** Writes the entries of a new index for the existing records. */
  fillIndex(index: IndexInfo, onProgress: IndexProgress | undefined): Promise<void>;
  /** Resolves when a new search index can be searched. @throws DISK_FULL */
  indexLoaded(index: IndexInfo): Promise<void>;
}

/**
 * Executes schema changes (DDL), one at a time and each as one command. Every change writes the
 * collection's catalog key, which all writers to that collection validate. No transaction can therefore
 * commit index entries computed from an outdated definition.
 *
 * Collections are created, altered and dropped in the private catalog of a `SchemaTransaction`. The leader of the catalog
 * shard commits only the steps of jobs directly, and the changes of graphs, analyzers and namespaces.
 */
export class SchemaChanges {
  readonly migrations: Migrations;
  readonly #deps: SchemaChangesDeps;
  readonly #builds = new Map<number, Promise<IndexInfo>>();
  #resumeAfterMs = -Infinity;
  #last: Promise<unknown> = Promise.resolve();

  constructor(deps: SchemaChangesDeps) {
    this.#deps = deps;
    this.migrations = new Migrations({
      ...deps,
      exclusive: (run) => this.#exclusive(run),
      build: (index) => this.#fill(index, undefined),
    });
  }

  createCollection(
    namespace: string,
    spec: CollectionSpec,
    firstDocument?: ValueObject,
  ): Promise<CollectionInfo> {
    return this.#exclusive(async () => {
      const info = await withPartOids(this.#deps, await this.#define(namespace, spec));
      if (firstDocument !== undefined) this.#deps.checkInsert?.(info, firstDocument);
      await this.#put({ info, historyStart: 0n, isDropped: false });
      return info;
    });
  }

  /** Creates several collections in one step, with exactly the given indexes. */
  createCollections(wanted: readonly StagedCollection[]): Promise<CollectionInfo[]> {
    return this.#exclusive(async () => {
      const { ids, indexKinds } = this.#deps;
      const infos: CollectionInfo[] = [];
      for (const { namespace, spec, layout, indexes: specs } of wanted) {
        const info = await this.#define(namespace, spec);
        const { namespaceId } = infos.find((each) => each.namespace === namespace) ?? info;
        const first = await ids.take('index', specs.length);
        const indexes = specs.map((index, n): IndexInfo => ({
          ...defineIndex(indexKinds, index, { id: first + n, collectionId: info.id }, info),
          state: 'ready',
        }));
        infos.push(
          await withPartOids(this.#deps, {
            ...info,
            namespaceId,
            layout: layout ?? info.layout,
            indexes,
          }),
        );
      }
      const [entry, ...related] = infos.map((info) => ({
        info,
        historyStart: 0n,
        isDropped: false,
      }));
      await this.#commit({ type: 'collection', entry: entry!, related });
      return infos;
    });
  }

  async #define(namespace: string, spec: CollectionSpec): Promise<CollectionInfo> {
    if (this.#catalog.find(namespace, spec.name) !== undefined)
      throw themisError('COLLECTION_EXISTS', {
        message: `namespace "${namespace}" has a collection "${spec.name}" already`,
      });
    const rival =
      spec.oid === undefined ? undefined : this.#catalog.lookup(namespace, byOwnedOid, spec.oid)[0];
    if (rival !== undefined && rival.name !== databaseEntryName && namespace !== systemNamespace)
      throw themisError('COLLECTION_EXISTS', {
        message: `"${shownNameOf(spec)}" has the same oid as "${shownNameOf(rival)}"; restore it into an empty namespace`,
      });
    const colocatedIn = this.#catalog.isColocated(namespace) ? namespace : undefined;
    const isWhole = spec.isWhole === true && (colocatedIn ?? spec.shardKey) === undefined;
    const home = isWhole ? homeForWholeTable(this.#catalog, namespace) : undefined;
    return await defineCollection({ namespace, colocatedIn, home }, spec, this.#deps);
  }

  /** See `TransactionSchema.takeOids`. */
  takeOids(owner: Pick<CollectionInfo, 'namespace' | 'name'>, count: number): Promise<number> {
    return takeOids(this.#deps, owner, count);
  }

  async alterCollection(
    collection: CollectionInfo,
    change: AlterableSpec,
  ): Promise<CollectionInfo> {
    await this.#alter(collection.id, ({ info, ...rest }) => {
      // Reject a keyring that was built from an outdated collection definition. Storing it could overwrite an
      // encryption key that was added in the meantime.
      if (change.encryption !== undefined && info.schemaVersion !== collection.schemaVersion) {
        const message = `the collection ${shownNameOf(info)} was changed while its keys were; try again`;
        throw themisError('WRITE_CONFLICT', { message });
      }
      const next = { ...info, ...change };
      checkColumns(next, info.model);
      return { ...rest, info: { ...next, layout: nextLayout(info.layout, next.columns) } };
    });
    return this.#catalog.byId(collection.id)!;
  }

  /** See `TransactionSchema.replayDefinition`. */
  replayDefinition(
    id: number,
    { vector: _, isWhole: _isWhole, ...spec }: CollectionSpec,
    layout: CollectionInfo['layout'],
    indexes: readonly IndexInfo[],
  ): Promise<CollectionInfo> {
    return this.#alter(id, (entry) => {
      const unset: Required<AlterableSpec> = {
        schema: undefined,
        columns: undefined,
        foreignKeys: undefined,
        retention: undefined,
        encryption: undefined,
        sql: undefined,
        access: undefined,
        partOids: undefined,
      };
      return {
        ...entry,
        info: { ...entry.info, ...unset, ...(spec as AlterableSpec), layout, indexes },
      };
    });
  }

  async dropCollection(collection: CollectionInfo): Promise<void> {
    await this.#alter(collection.id, (entry) => ({ ...entry, isDropped: true }), {
      clear: 'collection',
      change: 'drop',
    });
  }

  dropNamespace(namespace: string): Promise<void> {
    return this.#exclusive(async () => {
      const catalog = this.#catalog;
      if (!catalog.namespaces().includes(namespace))
        throw themisError('NAMESPACE_NOT_FOUND', { message: `there is no namespace ${namespace}` });
      const names = catalog.collections(namespace).map(({ name }) => name);
      const remains = (each: GraphInfo | AnalyzerInfo): boolean => each.namespace !== namespace;
      await this.#commit({
        type: 'namespace',
        related: this.#related(namespace, names).map((entry) => ({ ...entry, isDropped: true })),
        graphs: catalog.named.graphs.filter(remains),
        analyzers: catalog.named.analyzers.filter(remains),
        colocated: this.#colocatedWith(namespace, undefined),
      });
    });
  }

  /** @param sinceMs See `NamedEntries.colocated`. */
  setColocated(namespace: string, isColocated: boolean, sinceMs = 0): Promise<void> {
    return this.#exclusive(async () => {
      mustName(namespace, 'namespace');
      if (this.#catalog.isColocated(namespace) === isColocated) return;
      const isInTheWay = (info: CollectionInfo): boolean =>
        info.namespace === namespace && !(isColocated && liesWithNamespace(info));
      if (this.#catalog.all().some(isInTheWay))
        throw themisError('COLLECTION_EXISTS', {
          message: isColocated
            ? `namespace "${namespace}" has gained a collection while it was being co-located; try again`
            : `namespace "${namespace}" has collections, so it stays co-located; copy the data into a new namespace`,
          details: { namespace },
        });
      mustHaveNoGlobalIndex(this.#catalog.collections(namespace));
      await this.#commit({
        type: 'colocated',
        colocated: this.#colocatedWith(namespace, isColocated ? sinceMs : undefined),
      });
    });
  }

  /**
   * Gives collections another home, in one step. It moves no data, so each shard must own the same rows in both homes.
   * @throws MOVE_REFUSED if one does not or a namespace is co-located, or WRITE_CONFLICT while a collection is being changed.
   */
  setHome(collections: readonly CollectionInfo[], home: Home): Promise<void> {
    return this.#exclusive(async () => {
      const [entry, ...related] = collections.map(({ id }): CatalogEntry => {
        const { info, ...rest } = this.#mustFind(id);
        if (info.indexes.some(({ state }) => state === 'building')) throw beingChanged(info);
        if (this.#catalog.isColocated(info.namespace))
          throw themisError('MOVE_REFUSED', {
            message: `namespace "${info.namespace}" is co-located, so its tables stay together`,
          });
        return { ...rest, info: { ...info, home, ...afterInternalStep(info) } };
      });
      await this.#commit({ type: 'collection', entry: entry!, related });
    });
  }

  #colocatedWith(namespace: string, sinceMs: number | undefined): ReadonlyMap<string, number> {
    const names = new Map(this.#catalog.named.colocated);
    if (sinceMs === undefined) names.delete(namespace);
    else names.set(namespace, sinceMs);
    return names;
  }

  /** Replaces the collection by an empty one, so that the change log can still refer to the old rows. */
  truncateCollection({ id }: CollectionInfo): Promise<CollectionInfo> {
    return this.#exclusive(async () => {
      const entry = this.#mustFind(id);
      if (entry.info.indexes.some(({ state }) => state === 'building'))
        throw beingChanged(entry.info);
      const info = await defineClone(entry.info, this.#deps.ids);
      await this.#commit({
        type: 'collection',
        entry: { ...nextVersion(entry, entry), isDropped: true },
        related: [{ info, historyStart: 0n, isDropped: false }],
        clear: 'collection',
        change: 'truncate',
      });
      return this.#catalog.entry(info.id)!.info;
    });
  }

  async createIndex(
    collection: CollectionInfo,
    spec: IndexSpec,
    onProgress?: IndexProgress,
  ): Promise<IndexInfo> {
    const index = await this.#addIndex(collection, spec);
    if (index.state === 'ready') return index;
    try {
      return await this.#buildOnce(index, onProgress);
    } catch (error) {
      // Retryable errors such as NOT_LEADER promise that the request had no effect, but the index remains declared.
      const remains =
        this.#deps.isInTransaction !== true &&
        isBuilding(this.#catalog.byId(index.collectionId), index);
      if (!remains || !isThemisError(error) || !error.retryable || error.code === 'DISK_FULL')
        throw error;
      throw themisError('UNKNOWN_OUTCOME', {
        message: `index "${index.name}" was declared, but its build was interrupted (${error.message}); the build resumes in the background, and repeating the request waits for it`,
        cause: error,
      });
    }
  }

  /** Resumes, in the background, the index builds that are in the catalog but not running. Call it on the leader. */
  resumeBuilds({ clock, log }: Pick<Env, 'clock' | 'log'>): void {
    if (clock.monotonicMs() < this.#resumeAfterMs) return;
    for (const { name, state, indexes } of this.#catalog.lookupEverywhere(withUnfinishedIndexes)) {
      // The unfinished indexes of a migration are removed by `Migrations.recover` instead.
      if (state !== undefined) continue;
      for (const index of indexes) {
        if (index.state === 'ready' || this.#builds.has(index.id)) continue;
        const fields = { collection: name, index: index.name };
        log.write('info', 'resuming an index build', fields);
        void this.#buildOnce(index, undefined).catch((error: unknown) => {
          if (!isThemisError(error)) throw error;
          this.#resumeAfterMs = clock.monotonicMs() + resumePauseMs;
          // The message may quote the values of an entity, which must not be logged.
          log.write('warn', 'a resumed index build has failed', { ...fields, code: error.code });
        });
      }
    }
  }

  #buildOnce(index: IndexInfo, onProgress: IndexProgress | undefined): Promise<IndexInfo> {
    let build = this.#builds.get(index.id);
    if (build === undefined) {
      build = this.#build(index, onProgress).finally(() => this.#builds.delete(index.id));
      this.#builds.set(index.id, build);
    }
    return build;
  }

  async #build(index: IndexInfo, onProgress: IndexProgress | undefined): Promise<IndexInfo> {
    try {
      await this.#fill(index, onProgress);
      return await this.#finishIndex(index);
    } catch (error) {
      const isUnfinished = isBuilding(this.#catalog.byId(index.collectionId), index);
      // An index that is not removed here is resumed later, by this leader or the next.
      if (isUnfinished && !isInterruption(error) && this.#deps.isLeading())
        await this.removeIndex(index).catch((failure: unknown) => {
          if (!isThemisError(failure)) throw failure;
        });
      throw error;
    }
  }

  async #fill(index: IndexInfo, onProgress: IndexProgress | undefined): Promise<void> {
    const { indexKinds } = this.#deps;
    if (indexKinds.checks(index) || !indexKinds.isSearched(index))
      await this.#deps.fillIndex(index, onProgress);
    await this.#deps.indexLoaded(index);
  }

  async dropIndex(collection: CollectionInfo, index: IndexInfo): Promise<void> {
    if (belongsToCollection(collection, index))
      throw themisError('INVALID_INDEX', {
        message: `index "${index.name}" belongs to collection "${shownNameOf(collection)}" and cannot be dropped`,
      });
    await this.removeIndex(index);
  }

  /** Returns the existing index with an equal definition, or adds a new one in state `building`. */
  #addIndex(collection: CollectionInfo, spec: IndexSpec): Promise<IndexInfo> {
    return this.#exclusive(async () => {
      const entry = this.#mustFind(collection.id);
      mustNotBeMigrating(entry.info);
      const { indexes } = entry.info;
      const same = indexes.find((index) => isSameIndex(this.#deps.indexKinds, index, spec));
      if (same !== undefined) return same;
      if (spec.name !== undefined && indexes.some(({ name }) => name === spec.name))
        throw themisError('INDEX_EXISTS', {
          message: `collection "${shownNameOf(collection)}" has an index "${spec.name}" with another definition`,
        });
      const id = await this.#deps.ids.take('index', 1);
      const identity = { id, collectionId: collection.id };
      // A restored index may have the default name of a new one.
      let name = spec.name ?? `idx_${id}`;
      while (indexes.some((other) => other.name === name)) name += '_';
      const index = defineIndex(this.#deps.indexKinds, { ...spec, name }, identity, entry.info);
      checkIndexCount(shownNameOf(collection), [...indexes, index]);
      await this.#put(withIndexes(entry, [...indexes, index]));
      return index;
    });
  }

  /** Ends the transactions that began to write to an index before now, as any schema change does. */
  async fenceWriters(index: IndexInfo): Promise<void> {
    await this.#exclusive(async () => {
      const entry = this.#mustFind(index.collectionId);
      await this.#commit({
        type: 'collection',
        entry: { ...entry, info: { ...entry.info, ...afterInternalStep(entry.info) } },
      });
    });
  }

  async #finishIndex(index: IndexInfo): Promise<IndexInfo> {
    const info = await this.#alter(index.collectionId, (entry) => {
      mustHave(entry, index);
      const indexes = entry.info.indexes.map((each): IndexInfo => {
        return each.id === index.id ? { ...each, state: 'ready' } : each;
      });
      return withIndexes(entry, indexes);
    });
    return info.indexes.find(({ id }) => id === index.id)!;
  }

  /** Removes an index even if it belongs to its collection or is still being built. */
  async removeIndex(index: IndexInfo): Promise<void> {
    await this.#alter(
      index.collectionId,
      (entry) => {
        mustHave(entry, index);
        const declared = entry.info.sql?.indexes?.find((each) =>
          isSameIndex(this.#deps.indexKinds, index, indexOfSql(each)),
        );
        if (declared !== undefined)
          throw themisError('INVALID_INDEX', {
            message: `index "${declared.name}" was declared in SQL; drop it with DROP INDEX or ALTER TABLE … DROP CONSTRAINT`,
          });
        const implied = columnIndexes(entry.info).find(
          (spec) => spec.unique && isSameIndex(this.#deps.indexKinds, index, spec),
        );
        if (implied !== undefined)
          throw themisError('INVALID_INDEX', {
            message: `index "${index.name}" keeps column ${implied.fields[0]} unique; to drop it, alter the column with "unique": false`,
          });
        return withIndexes(
          entry,
          entry.info.indexes.filter(({ id }) => id !== index.id),
        );
      },
      { clear: [index.id] },
    );
  }

  createGraph(namespace: string, spec: GraphSpec, options?: GraphOptions): Promise<GraphInfo> {
    return this.#exclusive(async () => {
      const graph = defineGraph(namespace, spec, this.#catalog, options);
      const existing = this.#catalog.findGraph(namespace, spec.name);
      if (existing === undefined)
        await this.#putGraphs([...this.#catalog.named.graphs, graph], graph);
      else if (!isSameGraph(existing, graph))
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
      if (!this.#catalog.named.graphs.includes(graph))
        throw themisError('INVALID_GRAPH', {
          message: `graph "${name}" is declared by its tables of edges; remove it with ALTER TABLE … RESET (graphs)`,
        });
      await this.#putGraphs(
        this.#catalog.named.graphs.filter((other) => other !== graph),
        graph,
      );
    });
  }

  createAnalyzer(namespace: string, name: string, definition: ValueObject): Promise<AnalyzerInfo> {
    return this.#exclusive(async () => {
      const analyzer = defineAnalyzer(namespace, name, definition);
      const existing = this.#catalog.findAnalyzer(namespace, name);
      const { analyzers } = this.#catalog.named;
      if (existing === undefined)
        await this.#commit({ type: 'analyzers', analyzers: [...analyzers, analyzer] });
      else if (!isSameAnalyzer(existing, analyzer))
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
      // Any query in the namespace may use the analyzer, so increment the version of all its collections.
      const names = this.#catalog.collections(namespace).map((each) => each.name);
      const related = this.#related(namespace, names);
      await this.#commit({ type: 'analyzers', analyzers, related });
    });
  }

  async #putGraphs(graphs: readonly GraphInfo[], changed: GraphInfo): Promise<void> {
    const { namespace, edgeDefinitions, orphanCollections } = changed;
    const names = edgeDefinitions.flatMap(({ collection, from, to }) => [
      collection,
      ...from,
      ...to,
    ]);
    const related = this.#related(namespace, [...names, ...orphanCollections]);
    await this.#commit({ type: 'graphs', graphs, related });
  }

  get #catalog(): CatalogView {
    return this.#deps.catalog();
  }

  #mustFind(id: number): CatalogEntry {
    const entry = this.#catalog.entry(id);
    if (entry !== undefined && !entry.isDropped) return entry;
    throw themisError('COLLECTION_NOT_FOUND', {
      message: `collection ${JSON.stringify(entry ? shownNameOf(entry.info) : `#${id}`)} does not exist`,
    });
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
      return this.#catalog.entry(id)!.info;
    });
  }

  async #commit(step: SchemaStep): Promise<void> {
    const catalog = this.#catalog;
    for (const { info } of entriesOfStep(step)) mustNotBeMigrating(catalog.byId(info.id));
    if (step.type === 'collection' && this.#deps.isReplay !== true) mustHaveTargets(catalog, step);
    await this.#deps.commit(step);
  }

  async #put(given: CatalogEntry, effects: SideEffects = {}): Promise<void> {
    const { id, namespace } = given.info;
    const before = this.#catalog.entry(id);
    // The primary decides which oids a standby forgets.
    const info = await withPartOids(
      this.#deps,
      given.info,
      this.#deps.isReplay === true ? undefined : before?.info,
    );
    const entry =
      before === undefined ? { ...given, info } : nextVersion({ ...given, info }, before);
    // A foreign key constrains deletes from its target collection, so changing the key also increments
    // the target's version.
    const [old, now] = [before, entry].map((each) =>
      each?.isDropped === false ? (each.info.foreignKeys ?? []) : [],
    );
    const isSame = JSON.stringify(old) === JSON.stringify(now);
    const targets = isSame ? [] : [...old!, ...now!].map(({ references }) => references.collection);
    const related = this.#related(namespace, targets).filter((each) => each.info.id !== id);
    await this.#commit({ type: 'collection', entry, ...effects, related });
  }

  /** Returns the next version of each named collection that exists. */
  #related(namespace: string, names: readonly string[]): CatalogEntry[] {
    const catalog = this.#catalog;
    return [...new Set(names)].flatMap((name) => {
      const info = catalog.find(namespace, name);
      const entry = info && catalog.entry(info.id);
      return entry === undefined ? [] : [nextVersion(entry, entry)];
    });
  }
}

/** Whether a build may succeed later. On a full disk it is abandoned instead, which frees the space of its entries. */
function isInterruption(error: unknown): boolean {
  if (!isThemisError(error) || error.code === 'DISK_FULL') return false;
  return error.retryable || hasCode(error, 'UNKNOWN_OUTCOME', 'STORE_FAILED');
}

function withIndexes(entry: CatalogEntry, indexes: readonly IndexInfo[]): CatalogEntry {
  const { info } = entry;
  return { ...entry, info: { ...info, indexes } };
}

function mustHave({ info }: CatalogEntry, index: IndexInfo): void {
  if (info.indexes.some(({ id }) => id === index.id)) return;
  throw themisError('INDEX_NOT_FOUND', {
    message: `collection "${shownNameOf(info)}" has no index "${index.name}"`,
  });
}

/** Adding or removing an unfinished index is not a change that users see. */
function nextVersion(entry: CatalogEntry, { info: before }: CatalogEntry): CatalogEntry {
  const { info } = entry;
  const readyIn = ({ indexes }: CollectionInfo): number =>
    indexes.filter(({ state }) => state === 'ready').length;
  const isInternal =
    info.indexes.length !== before.indexes.length && readyIn(info) === readyIn(before);
  return { ...entry, info: { ...info, ...(isInternal ? afterInternalStep : afterChange)(before) } };
}
