// Atomic changes of a collection that has rows: ALTER TABLE with a table lock and, if needed, a rewrite. The steps
// apply to the private catalog of a `SchemaTransaction`, whether the change comes from SQL or not.
//
// 1. Lock. One step marks the collection, and the targets of its new foreign keys, as `locked`, and adds its
//    new indexes as `building`. Their schema versions increase, so open writers conflict and new writers
//    wait. Readers are not blocked.
// 2. Prepare. Either the new indexes are built and the rows are checked in place, or the rows are copied into
//    a new `hidden` collection that has the new definition.
// 3. Publish. One step installs the new definition, or drops the collection and reveals its copy. It also
//    updates the foreign keys of other collections and releases the locks. It takes effect with the transaction.
//
// After an error, a crash or a change of leader before the commit, `recover` drops the copy and the unfinished
// indexes and releases the locks, which restores the old definition. A change that needs neither rows nor
// new indexes consists of step 3 alone, and a mere validation takes no step 1. An online rewrite commits its step 1
// only after step 2; see `OnlineRewrites`.
//
// Invariants:
// M1. The rows of a locked collection do not change.
// M2. Only a migration's own steps, and `recover`, change a locked or hidden definition.
// M3. A migration publishes only if all its definitions have the versions that it wrote, so it cannot commit
//     after another leader has released its locks.

import { themisError, retryError } from '@themisdb/protocol';
import {
  shownNameIn,
  shownNameOf,
  type CollectionInfo,
  type ForeignKeySpec,
  type IndexInfo,
  type IndexSpec,
  type Migration,
  afterChange,
  afterInternalStep,
  publicVersionOf,
  columnIdsOf,
} from '@themisdb/catalog';
import type { IdSource } from '../contract/id-source.ts';
import type { CatalogEntry, CatalogView } from './catalog.ts';
import { checkIndexCount, defineCollection, defineIndex, isSameIndex } from './definition.ts';
import type { IndexKinds } from './index-kinds.ts';
import { columnPairsOf } from './keys.ts';
import { dependency, mustHaveTargets, referencesTo } from './references.ts';
import { entriesOfStep, type SchemaStep } from './schema-step.ts';
import { firstLayout, nextLayout } from './row-layout.ts';
import { builtUnder, indexInfo } from './index-info.ts';
import { withPartOids } from './oid-assignment.ts';

export interface MigrationsDeps {
  readonly indexKinds: IndexKinds;
  readonly ids: IdSource;
  catalog(): CatalogView;
  isInUse(collectionId: number): boolean;
  commit(step: SchemaStep): Promise<unknown>;
  /** Runs `run` while no other schema change does. */
  exclusive<Result>(run: () => Promise<Result>): Promise<Result>;
  /** Indexes the existing records. */
  build(index: IndexInfo): Promise<void>;
  indexLoaded(index: IndexInfo): Promise<void>;
}

type Step = Extract<SchemaStep, { type: 'collection' }>;

/** The version of each definition that a migration depends on, by collection id. */
type Held = Map<number, number>;

/** Runs the migrations of one catalog. Migrations of unrelated collections may run concurrently. */
export class Migrations {
  readonly #deps: MigrationsDeps;

  constructor(deps: MigrationsDeps) {
    this.#deps = deps;
  }

  /** See `TransactionSchema.migrateCollection`. */
  async run(collection: CollectionInfo, migration: Migration): Promise<CollectionInfo> {
    const held: Held = new Map([[collection.id, collection.schemaVersion]]);
    const target = await this.#deps.exclusive(() => this.#begin(collection, migration, held));
    for (const index of target.indexes) {
      if (index.state === 'building') await this.#deps.build(builtUnder(collection, target, index));
    }
    await migration.prepare?.(target);
    if (migration.rewrites) for (const index of target.indexes) await this.#deps.indexLoaded(index);
    await this.#deps.exclusive(() =>
      this.#commit(this.#publication(collection, target, migration, held), held),
    );
    return this.#deps.catalog().entry(target.id)!.info;
  }

  /** See `Store.recoverSchema`. */
  async recover(cancelled: readonly number[] = []): Promise<void> {
    if (this.#findAbandoned(cancelled) === undefined) return;
    await this.#deps.exclusive(async () => {
      for (
        let info = this.#findAbandoned(cancelled);
        info !== undefined;
        info = this.#findAbandoned(cancelled)
      ) {
        const clear = info.indexes.filter(({ state }) => state === 'building').map(({ id }) => id);
        const indexes = info.indexes.filter(({ state }) => state === 'ready');
        await this.#deps.commit(
          info.state === 'hidden'
            ? {
                type: 'collection',
                entry: { ...this.#next(info), isDropped: true },
                clear: 'collection',
              }
            : { type: 'collection', entry: this.#next(info, { indexes, state: undefined }), clear },
        );
      }
    });
  }

  #findAbandoned(cancelled: readonly number[]): CollectionInfo | undefined {
    return this.#deps
      .catalog()
      .migrating.find(({ id }) => cancelled.includes(id) || !this.#deps.isInUse(id));
  }

  /** Takes the locks, and returns the definition that is to be published. */
  async #begin(
    collection: CollectionInfo,
    migration: Migration,
    held: Held,
  ): Promise<CollectionInfo> {
    const { spec, rewrites, prepare } = migration;
    const current = this.#deps.catalog().byId(collection.id);
    if (current?.schemaVersion !== collection.schemaVersion) throw beingChanged(collection);
    const defined = rewrites
      ? await this.#defineCopy(collection, migration)
      : await this.#defineInPlace(collection, migration);
    const target = await withPartOids(this.#deps, withoutStaleGrants(defined), collection);
    const added = rewrites
      ? []
      : target.indexes
          .filter((index) => !has(collection, index))
          .map((index) => builtUnder(collection, target, index));
    const locked = this.#targetsOf(
      collection,
      spec.foreignKeys?.filter((key) => !isKnownToHold(key, collection, migration)),
    );
    for (const each of [collection, ...locked])
      if (each.indexes.some(({ state }) => state === 'building')) throw beingChanged(each);
    // Run the checks of the last step now, so that an invalid change fails early.
    const last = this.#publication(collection, target, migration, held);
    for (const { info } of entriesOfStep(last))
      mustNotBeMigrating(this.#deps.catalog().byId(info.id));
    if (added.length === 0 && (prepare === undefined || migration.isValidation === true))
      return target;
    const entry = this.#next(collection, {
      state: 'locked',
      indexes: [...collection.indexes, ...added],
    });
    const related = locked.map((parent) => this.#next(parent, { state: 'locked' }));
    await this.#commit({ type: 'collection', entry, related }, held);
    if (rewrites) await this.#commit({ type: 'collection', entry: this.#next(target) }, held);
    return target;
  }

  async #defineCopy(
    collection: CollectionInfo,
    { spec, indexes: wanted, keptColumns }: Migration,
  ): Promise<CollectionInfo> {
    const { namespace } = collection;
    const colocatedIn = this.#deps.catalog().isColocated(namespace) ? namespace : undefined;
    const copy = await defineCollection(
      spec.shardKey === undefined ? collection : { namespace, colocatedIn },
      { ...spec, oid: collection.oid, partOids: collection.partOids },
      this.#deps,
    );
    const indexes = await this.#indexesOf(copy, wanted);
    const publicVersion = publicVersionOf(collection);
    const layout = firstLayout(spec, nextLayout(collection.layout, spec.columns, { keptColumns }));
    const { originId = collection.id } = collection;
    return {
      ...copy,
      originId,
      layout,
      indexes: indexes.map(asReady),
      state: 'hidden',
      publicVersion,
    };
  }

  async #defineInPlace(collection: CollectionInfo, migration: Migration): Promise<CollectionInfo> {
    const { spec, indexes } = migration;
    const { name, schema, columns, foreignKeys, retention, sql, shardKey } = spec;
    const layout = nextLayout(collection.layout, columns, migration);
    const next = {
      ...collection,
      name,
      schema,
      columns,
      foreignKeys,
      retention,
      sql,
      shardKey,
      layout,
    };
    const kept = collection.indexes.flatMap((index) => {
      const renamed =
        migration.keptIndexes === undefined ? index : migration.keptIndexes.get(index.id);
      if (renamed === undefined) return [];
      // A search index has the names of its attributes in its segments.
      if (this.#deps.indexKinds.isSearched(index))
        return renamed.fields.join() === index.fields.join() ? index : [];
      const { id, collectionId, type, state } = index;
      const { name = index.name, fields, storedValues = [] } = renamed;
      return indexInfo(
        { id, collectionId, name, type, state },
        { ...index, fields, storedValues },
        next,
      );
    });
    return { ...next, indexes: await this.#indexesOf({ ...next, indexes: kept }, indexes) };
  }

  /** Returns an index for each distinct definition in `wanted`: an existing one, or else a new one. */
  async #indexesOf(collection: CollectionInfo, wanted: readonly IndexSpec[]): Promise<IndexInfo[]> {
    const { ids, indexKinds } = this.#deps;
    const indexes: IndexInfo[] = [];
    for (const spec of wanted) {
      const isSame = (index: IndexInfo): boolean => isSameIndex(indexKinds, index, spec);
      if (indexes.some(isSame)) continue;
      const index =
        collection.indexes.find(isSame) ??
        defineIndex(
          indexKinds,
          spec,
          { id: await ids.take('index', 1), collectionId: collection.id },
          collection,
        );
      // A migration by SQL finds indexes by their fields. It can have renamed one, and reused the old name.
      const isTaken = indexes.some(({ name }) => name === index.name);
      if (isTaken && collection.sql !== undefined) {
        indexes.push({ ...index, name: `idx_${index.id}` });
        continue;
      }
      if (isTaken)
        throw themisError('INDEX_EXISTS', {
          message: `collection "${shownNameOf(collection)}" has an index "${index.name}" with another definition; drop it first`,
        });
      indexes.push(index);
    }
    checkIndexCount(shownNameOf(collection), indexes);
    return indexes.sort((a, b) => a.id - b.id);
  }

  /**
   * Builds the schema step that publishes the migration (step 3).
   * @throws COLLECTION_EXISTS, INVALID_GRAPH, FOREIGN_KEY_VIOLATION
   */
  #publication(
    old: CollectionInfo,
    target: CollectionInfo,
    { rewrites, isValidation, keptColumns, changedColumns }: Migration,
    held: Held,
  ): Step {
    const catalog = this.#deps.catalog();
    if (target.name !== old.name) mustBeRenamable(catalog, old, target.name);
    const related = new Map<number, CatalogEntry>();
    const keys = [...(old.foreignKeys ?? []), ...(target.foreignKeys ?? [])];
    const isSame =
      isValidation === true ||
      (!rewrites && JSON.stringify(old.foreignKeys) === JSON.stringify(target.foreignKeys));
    for (const parent of this.#targetsOf(old, keys))
      if (!isSame || held.has(parent.id))
        related.set(parent.id, this.#next(parent, { state: undefined }, afterChange));
    for (const reference of referencesTo(catalog, old)) {
      const { from, key } = reference;
      const column = columnPairsOf(key)
        .map(({ references }) => references)
        .find((name) => changedColumns.has(name));
      if (column !== undefined)
        throw dependency(
          reference,
          `depends on the values of the column ${shownNameOf(old)}.${column}`,
        );
      const foreignKeys = from.foreignKeys!.map((each) =>
        withRenamedTarget(each, old.name, target.name, keptColumns),
      );
      if (rewrites || JSON.stringify(foreignKeys) !== JSON.stringify(from.foreignKeys))
        related.set(from.id, this.#next(from, { foreignKeys, state: undefined }, afterChange));
    }
    const entry = this.#next(
      target,
      { ...target, indexes: target.indexes.map(asReady), state: undefined },
      afterChange,
    );
    const clear = old.indexes.filter((index) => !has(target, index)).map(({ id }) => id);
    const step: Step = rewrites
      ? {
          type: 'collection',
          entry: { ...this.#next(old), isDropped: true },
          clear: 'collection',
          change: 'rewrite',
          related: [entry, ...related.values()],
        }
      : { type: 'collection', entry, clear, related: [...related.values()] };
    mustHaveTargets(catalog, step);
    return step;
  }

  /** Returns the other collections to which foreign keys refer. */
  #targetsOf(
    { namespace, id }: CollectionInfo,
    keys: readonly ForeignKeySpec[] = [],
  ): CollectionInfo[] {
    const names = new Set(keys.map(({ references }) => references.collection));
    return [...names]
      .sort()
      .flatMap((name) => this.#deps.catalog().find(namespace, name) ?? [])
      .filter((each) => each.id !== id);
  }

  /** Returns the next version of a catalog entry, or the first if the collection is new. */
  #next(
    collection: CollectionInfo,
    change: Partial<CollectionInfo> = {},
    versionsAfter = afterInternalStep,
  ): CatalogEntry {
    const entry = this.#deps.catalog().entry(collection.id);
    if (entry === undefined)
      return { info: { ...collection, ...change }, historyStart: 0n, isDropped: false };
    return {
      ...entry,
      info: { ...entry.info, ...change, ...versionsAfter(entry.info) },
    };
  }

  async #commit(step: Step, held: Held): Promise<void> {
    const catalog = this.#deps.catalog();
    for (const [id, version] of held) {
      const { info } = catalog.entry(id)!;
      if (info.schemaVersion !== version) throw beingChanged(info);
    }
    const written = entriesOfStep(step).map(({ info }) => info);
    for (const { id } of written) if (!held.has(id)) mustNotBeMigrating(catalog.byId(id));
    for (const { id, schemaVersion } of written) held.set(id, schemaVersion);
    await this.#deps.commit(step);
  }
}

/**
 * Whether a foreign key needs no new check after a migration, because the same constraint already held before
 * it.
 */
export function isKnownToHold(
  key: ForeignKeySpec,
  old: CollectionInfo,
  { spec, keptColumns, changedColumns }: Pick<Migration, 'spec' | 'keptColumns' | 'changedColumns'>,
): boolean {
  const textOf = (
    each: ForeignKeySpec,
    ownName: string,
    rename: (column: string) => string | undefined,
  ): string => {
    const isOwn = each.references.collection === ownName;
    const pairs = columnPairsOf(each).map(({ column, references }) => [
      rename(column),
      isOwn && references !== '_key' ? rename(references) : references,
    ]);
    return JSON.stringify([
      isOwn || each.references.collection,
      pairs,
      each.isMatchFull,
      each.includesShardKey,
    ]);
  };
  const wanted = textOf(key, spec.name, (column) => column);
  const renamed = (column: string): string | undefined =>
    changedColumns.has(column) ? undefined : keptColumns.get(column);
  return (
    old.foreignKeys?.some(
      (each) => (!each.isNotValid || key.isNotValid) && textOf(each, old.name, renamed) === wanted,
    ) === true
  );
}

/** Returns a copy of a foreign key that uses the new names of its target collection and column. */
export function withRenamedTarget(
  key: ForeignKeySpec,
  from: string,
  to: string,
  keptColumns: ReadonlyMap<string, string>,
): ForeignKeySpec {
  const { collection, column } = key.references;
  if (collection !== from) return key;
  return {
    ...key,
    references: {
      collection: to,
      ...(column !== undefined && { column: keptColumns.get(column) ?? column }),
    },
    ...(key.moreColumns && {
      moreColumns: key.moreColumns.map((pair) => ({
        ...pair,
        references: keptColumns.get(pair.references) ?? pair.references,
      })),
    }),
  };
}

function has({ indexes }: CollectionInfo, { id }: IndexInfo): boolean {
  return indexes.some((index) => index.id === id);
}

function asReady(index: IndexInfo): IndexInfo {
  return { ...index, state: 'ready' };
}

function mustBeRenamable(
  catalog: CatalogView,
  { namespace, name }: CollectionInfo,
  to: string,
): void {
  if (catalog.find(namespace, to) !== undefined)
    throw themisError('COLLECTION_EXISTS', {
      message: `namespace "${namespace}" has a collection "${to}" already`,
    });
  for (const graph of catalog.graphs(namespace)) {
    const names = graph.edgeDefinitions.flatMap((each) => [
      each.collection,
      ...each.from,
      ...each.to,
    ]);
    if (!names.includes(name) && !graph.orphanCollections.includes(name)) continue;
    throw themisError('INVALID_GRAPH', {
      message: `collection "${shownNameIn(catalog, namespace, name)}" cannot be renamed while it belongs to graph "${graph.name}": drop the graph, rename the collection, update _from and _to of its edges, and create the graph again`,
    });
  }
}

/**
 * Enforces invariant M2.
 * @throws WRITE_CONFLICT if the collection is being migrated.
 */
export function mustNotBeMigrating(collection: CollectionInfo | undefined): void {
  if (collection?.state !== undefined) throw beingChanged(collection);
}

/** Returns the hidden copy that is being filled while a collection is still written. */
export function onlineCopyOf(catalog: CatalogView, id: number): CollectionInfo | undefined {
  const table = catalog.byId(id);
  if (table === undefined || table.state !== undefined) return undefined;
  const origin = table.originId ?? id;
  return catalog.migrating.find(({ state, originId }) => state === 'hidden' && originId === origin);
}

export function beingChanged(collection: CollectionInfo): Error {
  return retryError(
    'migration',
    `the definition of collection "${shownNameOf(collection)}" is being changed; try again when that has finished`,
    { collection: collection.name },
  );
}

/** The privileges on a column end with it. */
function withoutStaleGrants(table: CollectionInfo): CollectionInfo {
  const { access, layout } = table;
  if (access?.grants === undefined) return table;
  const ids = new Set(columnIdsOf(layout).values());
  const grants = access.grants.filter(({ column }) => column === undefined || ids.has(column));
  return { ...table, access: { ...access, grants } };
}
