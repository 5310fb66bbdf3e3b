import { assert, hasCode, type ValueObject } from '@themisdb/base';
import { retryError } from '@themisdb/protocol';
import {
  awaitedPurgeOf,
  type AlterableSpec,
  type CollectionInfo,
  type CollectionSpec,
  type IndexInfo,
  type IndexSpec,
  type Migration,
  mustBePrimary,
  publicVersionOf,
  afterInternalStep,
} from '@themisdb/catalog';
import {
  type Erasure,
  type LockMode,
  type StagedCollection,
  type TransactionSchema,
  type IdCounter,
  isPersistent,
  type CatalogView,
} from '@themisdb/storage';
import {
  beingChanged,
  builtUnder,
  entriesOfStep,
  onlineCopyOf,
  readsDifferently,
  SchemaChanges,
  type CatalogEntry,
  type Clearing,
  type SchemaStep,
} from '@themisdb/storage/catalog';
import { checkInsert } from '../write/check-insert.ts';
import { indexOwnRows } from '../bulk/index-own-rows.ts';
import { type TransactionDeps } from '../deps.ts';
import { recordTableEvent } from '../write/record-event.ts';
import { KeySpace, space, textRangeOf, type KeyText } from '@themisdb/storage/format';
import { schemaChanged, tableKey } from '@themisdb/storage/participant';
import { catalogShardId } from '@themisdb/sharding';
import type { Publication } from '../commit/split.ts';
import { namedKey } from '../../locks/lock-holder.ts';
import { restart } from '../../read/restart.ts';
import { isAnnotation, revokes, validates } from './annotations.ts';
import { OnlineRewrites } from './online-rewrites.ts';
import { type SchemaHost } from './schema-host.ts';

/** A collection as the transaction sees it. */
interface Change {
  readonly entry: CatalogEntry;
  /** The committed entry that it replaces. Undefined for a collection that the transaction has created. */
  readonly original: CatalogEntry | undefined;
  /** For a dropped collection, the operation in the change feed. */
  readonly end?: Clearing['change'];
  /** Whether the writers of the collection continue. See `#sparesWriters`. */
  readonly isShared?: boolean;
  /** Whether only online rewrites have changed it, as they do a table that is related to theirs. */
  readonly isPostponed?: boolean;
  /** Set if the table was changed without staging, because it had no rows: the indexes that it had then. */
  readonly whileEmpty?: readonly IndexInfo[] | undefined;
}

const noChanges: ReadonlyMap<number, Change> = new Map();

/** How long a REVOKE lets the open writers of a table finish. */
const revokeWaitMs = 1000;

/** Private catalogs count downwards, so that no plan cache confuses one with another catalog. */
let lastVersion = 0;

/** The lock that tells the leader of shard 1 that a staged definition is not abandoned. */
export function stagingKey(collectionId: number): KeyText {
  return namedKey(`staged ${collectionId}`);
}

/**
 * The schema changes of a transaction, which may run on any node. They are the ordinary `SchemaChanges`, applied to
 * a private catalog. The commit publishes the net result as one schema step, in the same log commands as the writes.
 *
 * - A changed table is locked on all shards, and a new name on shard 1. These locks only make others wait: the
 *   commit checks the versions of the definitions, and that the names are free.
 * - An object on which a new definition depends is locked on shard 1, in a mode that excludes only its change.
 * - Ids come from the leader of shard 1. They are valid for as long as the transaction's locks there.
 * - Work that is too large for the write buffer is **staged**. A copy of a table is committed as a `hidden`
 *   collection, and a new index of an existing table as `building`. The table itself is then `locked`, which excludes
 *   writers even after a change of leader. Staged data is written in separate transactions. A change of an empty table is
 *   not staged. Instead, each shard checks at the commit that it still has no rows of the table.
 * - A rewrite that has the transaction to itself takes its locks only after the copying. See `OnlineRewrites`.
 *
 * After a rollback, a crash or a change of leader, the locks on shard 1 are gone, and `Migrations.recover` removes
 * whatever was staged.
 *
 * Invariant: only the statement that stages a copy or an index writes its data outside the write buffer. Returning
 * to a savepoint therefore needs only the earlier private catalog.
 */
export class SchemaTransaction implements TransactionSchema {
  readonly #deps: TransactionDeps;
  readonly #host: SchemaHost;
  #changes: ReadonlyMap<number, Change> = noChanges;
  /** The staged collections, each with its committed version, and with its entry before the staging if it had one. */
  readonly #staged = new Map<number, Pick<Change, 'original'> & { readonly version: number }>();
  /** The locked tables for which a statement has been repeated on a catalog that is newer than the lock. */
  readonly #rechecked = new Set<number>();
  /** The collections that other transactions fill, until the commit has recorded their events. */
  readonly #filled: number[] = [];
  #last: { base: CatalogView; changes: unknown; staged: number; result: CatalogView } | undefined;
  #editorMade: SchemaChanges | undefined;
  /** Set within `online`. */
  #rewrites: OnlineRewrites | undefined;
  /** Set during the steps of an online rewrite. */
  #postponing: OnlineRewrites | undefined;
  #mayStartAgain = false;

  constructor(deps: TransactionDeps, host: SchemaHost) {
    this.#deps = deps;
    this.#host = host;
  }

  get hasChanges(): boolean {
    return this.#changes.size > 0 || this.hasStaged;
  }

  get hasStaged(): boolean {
    return this.#staged.size > 0;
  }

  get erasures(): readonly Erasure[] {
    return [...this.#changes.values()].flatMap(({ entry, end }) =>
      end === 'drop' || end === 'truncate' ? { collection: entry.info, operation: end } : [],
    );
  }

  hasChanged(id: number): boolean {
    return this.#changes.has(id) || this.#staged.has(id);
  }

  excludesWriters(id: number): boolean {
    return this.hasChanged(id) && this.#changes.get(id)?.isShared !== true;
  }

  /** Whether the transaction has created the collection. */
  isPrivate(id: number): boolean {
    const known = this.#changes.get(id) ?? this.#staged.get(id);
    return known !== undefined && known.original === undefined;
  }

  /** Rows of a staged copy are locked too, because a range move must not separate them from buffered entries. */
  needsRowLocks(id: number): boolean {
    return !this.isPrivate(id) || this.#staged.has(id);
  }

  /** The private catalog, for `rollbackTo`. */
  get mark(): ReadonlyMap<number, Change> {
    return this.#changes;
  }

  rollbackTo(mark: SchemaTransaction['mark']): void {
    this.#changes = mark;
  }

  /** The versions that the committed definitions must have at the commit. */
  expectedVersions(): readonly (readonly [number, number])[] {
    const changed = [...this.#changes].flatMap(([id, { original }]) =>
      original === undefined ? [] : [[id, original.info.schemaVersion] as const],
    );
    return [...changed, ...[...this.#staged].map(([id, { version }]) => [id, version] as const)];
  }

  /** Lays the changes over a committed catalog. */
  readonly overlay = (base: CatalogView): CatalogView =>
    this.hasChanges ? this.#withChanges(base) : base;

  #withChanges(base: CatalogView): CatalogView {
    const [changes, staged] = [this.#changes, this.#staged.size];
    if (this.#last?.base === base && this.#last.changes === changes && this.#last.staged === staged)
      return this.#last.result;
    const own = this.#finalChanges();
    const result = withOwnEntries(
      base,
      [...own.values()].map(({ entry }) => entry),
    );
    this.#last = { base, changes, staged, result };
    return result;
  }

  catalog(): CatalogView {
    return this.#host.state.catalog;
  }

  createCollection(
    namespace: string,
    spec: CollectionSpec,
    firstDocument?: ValueObject,
  ): Promise<CollectionInfo> {
    return this.#editor.createCollection(namespace, spec, firstDocument);
  }

  async stageCollections(collections: readonly StagedCollection[]): Promise<CollectionInfo[]> {
    const infos = await this.#editor.createCollections(collections);
    await this.#stage(infos);
    for (const { id } of infos) this.#filled.push(id);
    return infos.map(({ id }) => this.#deps.catalog().entry(id)!.info);
  }

  takeOids(...given: Parameters<TransactionSchema['takeOids']>): Promise<number> {
    return this.#editor.takeOids(...given);
  }

  alterCollection(collection: CollectionInfo, change: AlterableSpec): Promise<CollectionInfo> {
    return this.#editor.alterCollection(collection, change);
  }

  replayDefinition(
    ...given: Parameters<TransactionSchema['replayDefinition']>
  ): Promise<CollectionInfo> {
    return this.#editor.replayDefinition(...given);
  }

  dropCollection(collection: CollectionInfo): Promise<void> {
    return this.#editor.dropCollection(collection);
  }

  createIndex(collection: CollectionInfo, spec: IndexSpec): Promise<IndexInfo> {
    return this.#editor.createIndex(collection, spec);
  }

  dropIndex(collection: CollectionInfo, index: IndexInfo): Promise<void> {
    return this.#editor.dropIndex(collection, index);
  }

  mayFollow(id: number): boolean {
    const rewrites = this.#rewrites;
    if (rewrites === undefined || rewrites.hasSwitched) return false;
    // A copy is made from the committed rows, so they must still have their committed form.
    if (this.isPrivate(id) || (this.hasChanged(id) && this.#changes.get(id)?.isPostponed !== true))
      return false;
    // A waiter for an earlier lock would wait for the copying too.
    return rewrites.isPending || [...this.#changes.values()].every(({ original }) => !original);
  }

  get isJoint(): boolean {
    return this.#rewrites?.isJoint === true;
  }

  originalOf(id: number): CollectionInfo | undefined {
    return this.#changes.get(id)?.original?.info;
  }

  async afterSwitch(check: () => Promise<void>): Promise<void> {
    if (this.#rewrites?.isPending === true) return void this.#rewrites.checks.push(check);
    await this.refresh();
    await check();
  }

  async switchNow(): Promise<void> {
    if (this.#rewrites?.isPending === true) await this.refresh();
  }

  get mayStartAgain(): boolean {
    return this.#mayStartAgain;
  }

  async online<Result>(statement: () => Promise<Result>, isJoint = false): Promise<Result> {
    const rewrites = (this.#rewrites = new OnlineRewrites(this.#deps, this.#host, isJoint));
    try {
      const result = await statement();
      await this.#switchOver();
      for (const check of rewrites.checks) await check();
      return result;
    } catch (error) {
      const mayBeCancelled = this.#mayStartAgain && hasCode(error, 'WRITE_CONFLICT');
      const cancellation = mayBeCancelled ? await rewrites.cancellation() : undefined;
      throw cancellation ?? error;
    } finally {
      this.#rewrites = undefined;
      rewrites.close();
    }
  }

  async #switchOver(): Promise<void> {
    if (this.#rewrites?.isPending !== true) return;
    this.#postponing = undefined;
    await this.#rewrites.switchOver((tables) => this.#stage(tables));
    await this.refresh();
  }

  async migrateCollection(old: CollectionInfo, migration: Migration): Promise<CollectionInfo> {
    const rewrites =
      migration.canFollow === true && this.mayFollow(old.id) ? this.#rewrites : undefined;
    const prepare = async (target: CollectionInfo): Promise<void> => {
      if (migration.rewrites && (await this.#host.transaction.reader(old).count()) > 0)
        await this.#stage([target]);
      await migration.prepare!(target);
      if (migration.rewrites) await this.refresh();
    };
    const prepareOnline = async (target: CollectionInfo): Promise<void> => {
      this.#mayStartAgain = true;
      // A partitioned table has no rows of its own.
      if (old.sql?.partitioning === undefined) await this.#stage([target]);
      await migration.prepare!(target, (copy) => rewrites!.follow(target, copy));
    };
    if (rewrites === undefined && migration.prepare !== undefined) await this.#switchOver();
    // Other changes of the table must wait, as they would for its lock.
    if (migration.isValidation === true) await this.dependOn([old]);
    this.#postponing = rewrites;
    try {
      return await this.#editor.migrations.run(old, {
        ...migration,
        prepare: migration.prepare && (rewrites === undefined ? prepare : prepareOnline),
      });
    } finally {
      this.#postponing = undefined;
    }
  }

  /** Replaces the collection by an empty one. The caller is responsible for the foreign keys to it. */
  async truncateCollection(collection: CollectionInfo): Promise<CollectionInfo> {
    const empty = await this.#editor.truncateCollection(collection);
    recordTableEvent(this.#host.state, empty, 'truncate');
    return empty;
  }

  async dependOn(collections: readonly CollectionInfo[]): Promise<void> {
    const ids = collections.map(({ id }) => id).filter((id) => !this.hasChanged(id));
    if (ids.length === 0) return;
    const seen = this.#host.state.reads.view.committedCatalog;
    for (const id of ids) await this.#host.lockKey(tableKey(new KeySpace(1), id), 'key share');
    await this.#deps.syncCatalog();
    const current = ids.flatMap((id) => this.#deps.catalog().byId(id) ?? []);
    if (current.length < ids.length || differ(seen, current)) throw restart('schema changed');
  }

  async lockName(
    name: string,
    mode: LockMode,
    concerns?: (changed: CollectionInfo) => boolean,
  ): Promise<void> {
    const seen = this.#host.state.reads.view.committedCatalog;
    await this.#host.lockKey(namedKey(name), mode);
    if (concerns === undefined) return;
    await this.#deps.syncCatalog();
    if (
      this.#deps
        .catalog()
        .changesSince(seen)
        .some(({ after }) => after !== undefined && concerns(after))
    )
      throw restart('schema changed');
  }

  async refresh(): Promise<void> {
    await this.#switchOver();
    if (this.hasStaged) await this.advance();
  }

  async advance(): Promise<void> {
    await this.#host.lockAndValidate();
    await this.#host.refresh();
  }

  /** Tells logical replication of the rows that hidden tables were given. Call this at the commit, whose publications apply. */
  recordFills(): void {
    for (const id of this.#filled.splice(0)) {
      const table = this.catalog().byId(id);
      if (table !== undefined) recordTableEvent(this.#host.state, table, 'fill');
    }
  }

  /** Returns the schema step of the commit, or undefined if there is nothing to change. */
  publication(): Publication | undefined {
    if (!this.hasChanges) return undefined;
    const catalog = this.catalog();
    const committed = this.#host.state.reads.view.committedCatalog;
    for (const { entry } of this.#host.state.options.isReplay === true
      ? []
      : this.#changes.values())
      mustBePrimary(this.#deps.catalog(), entry.info);
    const versions = new Map(this.expectedVersions());
    const [related, clearings, published] = [
      [] as CatalogEntry[],
      [] as Clearing[],
      [] as number[],
    ];
    const changes = [...this.#finalChanges().values()];
    const isRewritten = ({ namespace, name }: CollectionInfo): boolean => {
      const successor = catalog.find(namespace, name);
      return successor !== undefined && this.#staged.has(successor.id);
    };
    const reported = new Set<string>();
    for (const { entry: own, original, end } of changes) {
      const { id, name } = own.info;
      // A staged copy that is not needed any more is left to `Migrations.recover`.
      if (own.isDropped && original === undefined) continue;
      // A dropped entry keeps its committed definition, unless a standby has just marked it for a purge.
      const isMarked =
        this.#host.state.options.isReplay === true && awaitedPurgeOf(own.info) !== undefined;
      const { info } = own.isDropped && !isMarked ? original! : own;
      const schemaVersion = (versions.get(id) ?? 0) + 1;
      const publicVersion =
        publicVersionOf(own.info) === schemaVersion ? undefined : publicVersionOf(own.info);
      const entry = { ...own, info: { ...info, schemaVersion, publicVersion } };
      related.push(entry);
      if (own.isDropped) {
        const change = isRewritten(info)
          ? 'rewrite'
          : end === 'truncate' && !catalog.find(info.namespace, name)
            ? 'drop'
            : end;
        if (change === 'rewrite') reported.add(name);
        clearings.push({ entry, clear: 'collection', change });
        continue;
      }
      const clear = (committed.byId(id)?.indexes ?? [])
        .map((index) => index.id)
        .filter((index) => !info.indexes.some((kept) => kept.id === index));
      if (original === undefined && this.#staged.has(id)) published.push(id);
      // ATTACH and DETACH move rows without an event for each. New and dropped partitions have events of their own.
      const movesRows =
        original !== undefined &&
        (hasOtherPartition(info, original.info, committed) ||
          hasOtherPartition(original.info, info, catalog));
      const event = original && eventOf(original.info, info);
      clearings.push({ entry, clear, change: movesRows && event !== 'rename' ? 'rewrite' : event });
    }
    // The change feed lacks the staged rows, so its readers have to copy the whole collection.
    const step: SchemaStep = {
      type: 'transaction',
      related,
      published,
      empty: changes.flatMap(({ entry, whileEmpty, original }) =>
        whileEmpty && original ? entry.info.id : [],
      ),
      clearings: clearings.map((each) =>
        published.includes(each.entry.info.id) && !reported.has(each.entry.info.name)
          ? { ...each, change: 'rewrite' }
          : each,
      ),
    };
    return { step, isEverywhere: related.some(({ info }) => info.schemaVersion > 1) };
  }

  /** The changes, and the original entries of the tables whose changes were staged and then undone. */
  #finalChanges(): ReadonlyMap<number, Change> {
    const undone = [...this.#staged].flatMap(([id, { original }]) =>
      original === undefined ? [] : [[id, { entry: original, original }] as const],
    );
    return new Map<number, Change>([...undone, ...this.#changes]);
  }

  get #editor(): SchemaChanges {
    return (this.#editorMade ??= new SchemaChanges({
      indexKinds: this.#deps.catalogShard.indexKinds,
      ids: { take: (of, count) => this.#takeIds(of, count) },
      catalog: () => this.catalog(),
      isInTransaction: true,
      isReplay: this.#host.state.options.isReplay,
      // After an error, the statement is undone as a whole.
      isLeading: () => false,
      isInUse: () => true,
      commit: async (step) => {
        this.#deps.schemaCommitter.mustAdmit(step, this.catalog());
        await this.#apply(step);
      },
      checkInsert: (collection, document) => checkInsert(this.#deps, collection, document),
      fillIndex: (index) => this.#fill(index),
      indexLoaded: async (index) => {
        if (this.#staged.has(index.collectionId)) await this.#deps.indexLoaded(index);
      },
    }));
  }

  async #takeIds(of: IdCounter, count: number): Promise<number> {
    await this.#host.lockKey(namedKey('ids'), 'key share');
    return await this.#deps.shards.get(catalogShardId)!.takeIds(of, count);
  }

  /** Applies a step to the private catalog, and stages it if it is going to need the existing rows. */
  async #apply(step: SchemaStep): Promise<void> {
    assert(step.type === 'collection', 'a transaction changes only collections');
    if (this.#host.state.options.isReplay !== true)
      mustBePrimary(this.#deps.catalog(), { ...step.entry.info, state: undefined });
    const needsNoLock = ({ info }: CatalogEntry): boolean =>
      this.hasChanged(info.id) || this.catalog().byId(info.id) === undefined;
    if (this.#postponing === undefined && !entriesOfStep(step).every(needsNoLock))
      await this.#switchOver();
    const changes = new Map(this.#changes);
    for (const entry of entriesOfStep(step)) {
      const isShared = await this.#sparesWriters(entry);
      const original = await this.#lock(entry, isShared);
      await this.#lockName(entry);
      const before = changes.get(entry.info.id);
      changes.set(entry.info.id, {
        entry,
        original,
        isShared,
        isPostponed: this.#postponing !== undefined && before?.isPostponed !== false,
        whileEmpty: before?.whileEmpty,
        end: entry.isDropped ? step.change : undefined,
      });
    }
    if (this.#last?.changes === this.#changes)
      this.#last = {
        ...this.#last,
        changes,
        result: withOwnEntries(this.#last.result, entriesOfStep(step)),
      };
    this.#changes = changes;
    const committed = this.#deps.catalog();
    const stored = entriesOfStep(step).filter(({ info, isDropped }) => {
      const known = isDropped ? undefined : committed.byId(info.id);
      if (known === undefined) return false;
      return (
        (info.state === 'locked' && known.state === undefined) ||
        newIndexes(info, known).some(
          ({ id }) => !changes.get(info.id)!.whileEmpty?.some((each) => each.id === id),
        )
      );
    });
    if (stored.length === 0) return;
    const postponing = this.#postponing;
    if (postponing !== undefined)
      return stored.forEach(({ info }) => postponing.postponeMark(info.id));
    await this.#switchOver();
    const { info } = step.entry;
    if (!(await this.#needsNoStaging(info)))
      return await this.#stage(stored.map((each) => each.info));
    changes.set(info.id, { ...changes.get(info.id)!, whileEmpty: info.indexes });
  }

  /** Whether a locked table has no rows to check or to index. A search index needs its shards to know it all the same. */
  async #needsNoStaging(info: CollectionInfo): Promise<boolean> {
    const known = this.#deps.catalog().byId(info.id);
    if (this.#staged.has(info.id) || this.#hasWritten(info.id)) return false;
    if (known === undefined) return true;
    if (
      !newIndexes(info, known).every(isPersistent) ||
      known.indexes.some(({ state }) => state === 'building')
    )
      return false;
    await this.#host.lockAndValidate();
    await this.#host.refresh();
    return (await this.#host.transaction.reader(known).count()) === 0;
  }

  #hasWritten(id: number): boolean {
    const { state } = this.#host;
    const { gte, lt } = textRangeOf(state.deps.keys.owned(space.record, id));
    return (
      state.writes.buffer.records.slice(gte, lt).length > 0 ||
      state.layers.some(({ collectionId }) => collectionId === id)
    );
  }

  /**
   * Whether an annotation (see `isAnnotation`) does without the table lock. A sequence must go on committing its values, so that
   * no rollback returns them. A role must not be able to hold off its REVOKE, so a slow writer that loses a privilege fails instead.
   */
  async #sparesWriters({ info, isDropped }: CatalogEntry): Promise<boolean> {
    const before = this.catalog().byId(info.id);
    if (
      isDropped ||
      before === undefined ||
      this.excludesWriters(info.id) ||
      !isAnnotation(before, info)
    )
      return false;
    if (info.sql?.kind === 'sequence' || validates(before, info) || this.hasChanged(info.id))
      return true;
    return (
      revokes(before, info) &&
      (await this.#host.tryLockTables([info.id], revokeWaitMs)) !== undefined
    );
  }

  /** Locks the name that a collection takes when it is created or renamed. */
  async #lockName({ info, isDropped }: CatalogEntry): Promise<void> {
    const { id, namespace, name, state } = info;
    if (isDropped || state === 'hidden' || this.catalog().find(namespace, name)?.id === id) return;
    const seen = this.#host.state.reads.view.committedCatalog;
    await this.#host.lockKey(namedKey(`name ${namespace}/${name}`), 'update');
    await this.#deps.syncCatalog();
    if (this.#deps.catalog().find(namespace, name)?.id !== seen.find(namespace, name)?.id)
      throw restart('schema changed');
  }

  /** Locks a table, unless it is new. Returns the committed entry that the change replaces, if any. */
  async #lock({ info }: CatalogEntry, isShared: boolean): Promise<CatalogEntry | undefined> {
    const { id, namespace } = info;
    const seen = this.#host.state.reads.view.committedCatalog;
    const known = this.#changes.get(id) ?? this.#staged.get(id);
    if (known?.original !== undefined) {
      if (!isShared && !this.excludesWriters(id)) {
        // The statement must see the writes for which it has waited.
        await this.#host.lockTable(id);
        await this.#host.lockAndValidate();
        await this.#host.refresh();
      }
      return known.original;
    }
    const original = known === undefined ? seen.entry(id) : undefined;
    if (original === undefined) return undefined;
    const { schemaCommitter, shards } = this.#deps;
    if (this.#rechecked.size === 0) await schemaCommitter.mustBeAvailable(shards.keys());
    if (!isShared) await this.#awaitRewrite(id);
    if (isShared) await this.#host.lockKey(namedKey(`annotation ${id}`), 'update');
    else if (this.#postponing !== undefined) this.#postponing.postponeLock(original.info);
    else if (await this.#host.lockTable(id)) this.#rechecked.delete(id);
    await this.#deps.syncCatalog();
    if (this.#deps.catalog().entry(id)?.info.schemaVersion !== original.info.schemaVersion)
      throw restart('schema changed');
    if (this.#rechecked.has(id)) return original;
    // A dependent object, such as a view, may have been committed before the lock was granted.
    this.#rechecked.add(id);
    const changed = this.#deps
      .catalog()
      .changesSince(seen)
      .flatMap(({ after }) =>
        after?.namespace === namespace && after.state !== 'hidden' ? after : [],
      );
    if (differ(seen, changed)) throw restart('schema changed');
    return original;
  }

  /** Lets the online rewrite of another transaction finish. That could not if this one has a lock on the table already. */
  async #awaitRewrite(id: number): Promise<void> {
    const copy = onlineCopyOf(this.#deps.catalog(), id);
    if (copy !== undefined && !this.#staged.has(copy.id) && !this.#host.holdsTable(id))
      await this.#host.awaitKey(stagingKey(copy.id));
  }

  /** Commits as much of the definitions as is needed to write their data outside the transaction. */
  async #stage(infos: readonly CollectionInfo[]): Promise<void> {
    await this.#host.lockAndValidate();
    const committed = this.#deps.catalog();
    const expected = new Map(this.expectedVersions());
    const entries = infos.map((info): CatalogEntry => {
      const known = committed.entry(info.id);
      if (known === undefined)
        return {
          info: { ...info, state: 'hidden', schemaVersion: 1 },
          historyStart: 0n,
          isDropped: false,
        };
      if (known.info.schemaVersion !== expected.get(info.id)) throw schemaChanged(info.name);
      // Recovery would remove the index of a concurrent build together with the staged ones.
      if (
        !this.#staged.has(info.id) &&
        known.info.indexes.some(({ state }) => state === 'building')
      )
        throw beingChanged(info);
      const added = newIndexes(info, known.info).map((index) =>
        builtUnder(known.info, info, index),
      );
      const indexes = [...known.info.indexes, ...added];
      const state = known.info.state ?? 'locked';
      return {
        ...known,
        info: { ...known.info, ...afterInternalStep(known.info), indexes, state },
      };
    });
    let grant = 0;
    for (const { id } of infos) grant = await this.#host.lockKey(stagingKey(id), 'key share');
    const [entry, ...related] = entries;
    try {
      await this.#deps.schemaCommitter.stage({ type: 'collection', entry: entry!, related }, grant);
      await this.#deps.syncCatalog();
    } catch (error) {
      // The step may have been committed, so the transaction no longer knows the versions of its tables.
      this.#host.transaction.rollback();
      if (!hasCode(error, 'UNKNOWN_OUTCOME', 'WRITE_CONFLICT')) throw error;
      throw retryError('locks lost', `the schema change was interrupted (${error.message})`);
    }
    for (const { info } of entries) {
      const { original } = this.#staged.get(info.id) ?? this.#changes.get(info.id) ?? {};
      this.#staged.set(info.id, { original, version: info.schemaVersion });
    }
    await this.#host.refresh();
  }

  /** The shards build an index themselves, unless the transaction has written rows that they cannot see. */
  async #fill(index: IndexInfo): Promise<void> {
    const { state } = this.#host;
    const id = index.collectionId;
    if (this.#hasWritten(id)) return await indexOwnRows(state, index);
    if (!this.#staged.has(id)) return;
    try {
      await this.#deps.indexBuilder.fill(
        index,
        () => this.#host.checkAborted(),
        this.catalog().byId(id),
      );
    } catch (error) {
      // The table is locked, so only recovery can have removed the index, after the locks were lost.
      if (!hasCode(error, 'INDEX_NOT_FOUND')) throw error;
      throw retryError('locks lost', `the schema change was interrupted (${error.message})`);
    }
    await this.refresh();
  }
}

/** Returns a private catalog. A collection that has taken one of the names meanwhile is left out, and the commit is going to fail. */
function withOwnEntries(base: CatalogView, entries: readonly CatalogEntry[]): CatalogView {
  const rivals = entries.flatMap(({ info, isDropped }) => {
    const other =
      isDropped || info.state === 'hidden' ? undefined : base.find(info.namespace, info.name);
    return other === undefined ? [] : { ...base.entry(other.id)!, isDropped: true };
  });
  return base.with([...rivals, ...entries]).asVersion(--lastVersion);
}

/** Whether one of the collections is missing from a catalog, or has another definition there. */
function differ(catalog: CatalogView, collections: readonly CollectionInfo[]): boolean {
  return collections.some(
    ({ id, schemaVersion }) => catalog.entry(id)?.info.schemaVersion !== schemaVersion,
  );
}

/** The event in the change feed for a new definition that has left the rows in place. */
function eventOf(before: CollectionInfo, after: CollectionInfo): Clearing['change'] {
  if (before.name !== after.name) return 'rename';
  return readsDifferently(before.layout, after.layout) ? 'alter' : undefined;
}

function newIndexes(wanted: CollectionInfo, known: CollectionInfo): IndexInfo[] {
  return wanted.indexes.filter(({ id }) => !known.indexes.some((index) => index.id === id));
}

/** Whether a table has a partition that another version of it lacks, although the catalog of that version has such a table. */
function hasOtherPartition(
  table: CollectionInfo,
  other: CollectionInfo,
  catalog: CatalogView,
): boolean {
  const known = new Set(other.sql?.partitioning?.partitions.map(({ name }) => name));
  return (table.sql?.partitioning?.partitions ?? []).some(
    ({ name }) => !known.has(name) && catalog.find(table.namespace, name) !== undefined,
  );
}
