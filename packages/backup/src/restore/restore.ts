// Restore and point-in-time recovery, into a running database or a new one. The leader of shard 1 runs it.
//
// 1. Read the headers of all parts. They give the collections at the target time, and their earlier definitions.
// 2. Begin a schema transaction, and stage those collections as hidden ones. To replace a namespace, the transaction first
//    drops its collections, so their writers wait from here on.
// 3. Fill them from the full part. Its run files are staged on the shards that own their keys, and linked. Then replay
//    the changes in the incremental parts up to the target time.
// 4. Build the indexes that could not be maintained meanwhile, and add the foreign keys.
// 5. Save the ids of the collections, and commit the transaction, which reveals them. This is the commit point.
// 6. Create the analyzers, graphs, search indexes and users.
//
// After a crash or an error before the commit point, the hidden collections are dropped like those of any abandoned
// transaction. A later attempt finds by the saved ids whether it has to repeat only step 6, which is idempotent.
//
// Invariants:
// R1. Clients see all restored collections with all their rows, or none.
// R2. No change after the target time is applied.
// R3. A restore never changes a collection that it has not created, except that it drops those which it replaces, at the commit point.
// R4. Rows come back as they were stored. A hidden collection has no rules, so no default or check applies to them.
// R5. No version that a later erasure has taken is ever written (see erased-rows.ts).

import { assert, hasCode, type ValueObject } from '@themisdb/base';
import type { ListedErasure, OpenDatabase } from '@themisdb/database';
import {
  policyCommand,
  shortSource,
  systemNamespace,
  type PolicyDefinition,
  type RestoreRequest,
} from '@themisdb/protocol';
import {
  inSchemaTransaction,
  runTransaction,
  type StagedCollection,
  type TransactionSchema,
} from '@themisdb/storage';
import {
  erasuresCollection,
  isWholeByDefault,
  shownNameOf,
  hasServerKeys,
  isEncryptedSearchIndex,
  type EncryptionSpec,
} from '@themisdb/catalog';
import type { BackedUpIndex } from '../format/format.ts';
import { notePredecessor } from './predecessors.ts';
import { findErasedRows, missingTables, type ErasedRows } from './erased-rows.ts';
import { PartReader, readHead, type Part, type RowSink } from './part-reader.ts';
import {
  checkCompleteness,
  mustBeVacant,
  restoredNamespace,
  select,
  type Selected,
} from './selection.ts';
import { CollectionSink, UsersSink } from './sinks.ts';
import { Timeline } from './timeline.ts';
import { restoreForeignKey, unvalidatedKeys } from './foreign-keys.ts';
import { dropContents, dropOtherNamed, withPresentAudit } from './replace.ts';
import { withNewOids } from './restored-oids.ts';

export interface RestoreOptions {
  /** The last version to restore. */
  readonly upTo?: string | undefined;
  /** The people to leave out. */
  readonly erasures?: readonly ListedErasure[] | undefined;
  /** The source of the backup, if it is another cluster. Later erasures then apply to its backups too. */
  readonly predecessor?: string | undefined;
  /** Default: the whole backup. */
  readonly request?: RestoreRequest | undefined;
  /** Set for a database that is in use. Otherwise, users and encrypted attributes are copied as they are. */
  readonly online?: OnlineRestore | undefined;
  readonly signal?: AbortSignal | undefined;
  /** Called with the number of documents, changes and points that have been read. */
  readonly onProgress?: ((count: number) => void) | undefined;
  /** Called with the name of an index before it is built. */
  readonly onIndex?: ((name: string) => void) | undefined;
}

export interface OnlineRestore {
  /** Adds the users, roles and API keys. Returns false, and changes nothing, if the database has users of its own. */
  restoreUsers(records: readonly ValueObject[]): Promise<boolean>;
  /** Durably saves the ids of the new collections. */
  saveIds(ids: readonly number[]): Promise<void>;
  /** The ids that an earlier attempt has saved. */
  readonly savedIds?: readonly number[] | undefined;
}

export interface Restored {
  /** The number of documents and points in the restored collections. */
  readonly count: number;
  readonly warnings: readonly string[];
}

/**
 * @param parts A full backup, followed by its incremental backups in order.
 * @throws BACKUP_CORRUPT, COLLECTION_EXISTS, ENCRYPTION_KEY_MISSING; COLLECTION_NOT_FOUND or NAMESPACE_NOT_FOUND if the
 * backup lacks the requested one.
 */
export function restore(
  database: OpenDatabase,
  parts: readonly Part[],
  options: RestoreOptions = {},
): Promise<Restored> {
  return new Restore(database, parts, options).run();
}

/** Throws the errors of a whole restore that the first header reveals, before a new database is created for it. */
export async function checkFirstPart(part: Part, request: RestoreRequest): Promise<void> {
  const timeline = new Timeline(undefined);
  timeline.add(await readHead(part));
  checkCompleteness(timeline, timeline.collections, request);
}

const warningsMax = 20;

class Restore {
  readonly #database: OpenDatabase;
  readonly #parts: readonly Part[];
  readonly #options: RestoreOptions;
  readonly #timeline: Timeline;
  readonly #sinks = new Map<number, RowSink>();
  readonly #warnings: string[] = [];

  constructor(database: OpenDatabase, parts: readonly Part[], options: RestoreOptions) {
    this.#database = database;
    this.#parts = parts;
    this.#options = options;
    this.#timeline = new Timeline(options.upTo);
  }

  async run(): Promise<Restored> {
    const { request = {}, online, predecessor } = this.#options;
    let policies: readonly PolicyDefinition[] = [];
    for (const part of this.#parts) {
      const head = await readHead(part);
      this.#timeline.add(head);
      policies = head.policies ?? [];
    }
    const all = select(this.#timeline, request, this.#database.store.catalog());
    this.#warnings.push(
      ...checkCompleteness(
        this.#timeline,
        all.map(({ history }) => history),
        request,
      ),
    );
    const selected = all.filter(
      ({ namespace, spec }) =>
        namespace !== systemNamespace || (online === undefined && spec.name !== erasuresCollection),
    );
    const users = new UsersSink();
    for (const { id, namespace, spec } of online === undefined ? [] : all)
      if (namespace === systemNamespace && spec.name === 'access') this.#sinks.set(id, users);
    await this.#placeNamespaces();
    const isIdle = selected.length === 0 && this.#replaced === undefined;
    let ids = isIdle ? [] : await this.#publishedIds();
    if (ids === undefined) {
      const erased = await this.#findErased(selected);
      const remaining = selected.map((each) =>
        erased.get(each.id)?.isEmptied === true ? this.#unpopulated(each) : each,
      );
      ids = await this.#createCollections(remaining, erased);
    } else await this.#readParts();
    if (predecessor !== undefined && (request.collection ?? request.as) === undefined)
      await notePredecessor(this.#database, predecessor, request.namespace);
    if (this.#replaced !== undefined)
      await dropOtherNamed(this.#database.store, this.#replaced, this.#timeline.named);
    await this.#createNamed();
    let count = 0;
    for (const [n, each] of selected.entries()) {
      count += await this.#sizeOf(ids[n]!);
      await this.#buildSearchIndexes(each, ids[n]!);
      this.#warnAbout(each);
      if (request.collection !== undefined) await this.#link(each, ids[n]!);
    }
    const records = [...users.documents.values()].filter((record) => 'type' in record);
    if (records.length > 0 && !(await online!.restoreUsers(records)))
      this.#warnings.unshift(
        'the cluster already has users, so the users, roles and API keys of the backup were not restored',
      );
    return {
      count,
      warnings: [
        ...this.#missingPolicies(policies, selected),
        ...this.#warnings.slice(0, warningsMax),
      ],
    };
  }

  /** Policies are not restored, because the regions may differ, and a secured cluster needs a signed request for each. */
  #missingPolicies(policies: readonly PolicyDefinition[], selected: readonly Selected[]): string[] {
    const present = this.#database.store.placement?.policies ?? [];
    return policies.flatMap((policy) => {
      const { type } = policy;
      const name =
        type === 'namespace'
          ? restoredNamespace(this.#options.request ?? {}, policy.name)
          : policy.name;
      const isMissing =
        name !== undefined &&
        (type !== 'shard_key' || selected.some(({ spec }) => spec.shardKey !== undefined)) &&
        !present.some((each) => each.type === type && each.name === name);
      return isMissing
        ? `a placement policy of the backup is not in force here; set it again with: ${policyCommand({ ...policy, name })}`
        : [];
    });
  }

  get #replaced(): string | undefined {
    const { request } = this.#options;
    return request?.replace === true ? request.namespace : undefined;
  }

  /** Returns the saved ids if the attempt that saved them has committed. */
  async #publishedIds(): Promise<readonly number[] | undefined> {
    const ids = this.#options.online?.savedIds;
    if (ids === undefined) return undefined;
    const snapshot = await this.#database.store.beginSnapshot({ readOnly: true });
    const found = ids.flatMap((id) => snapshot.catalog.byId(id) ?? []);
    snapshot.rollback();
    return found.some(({ state }) => state !== 'hidden') ? ids : undefined;
  }

  #findErased(selected: readonly Selected[]): Promise<Map<number, ErasedRows>> {
    const namespaces = new Set(selected.map(({ history }) => history.last.namespace));
    const erasures = (this.#options.erasures ?? []).filter(
      ({ namespace, version }) => namespaces.has(namespace) && version > this.#timeline.start,
    );
    for (const source of new Set(erasures.flatMap(({ origin }) => origin ?? [])))
      this.#warnings.push(
        `the people whom the cluster ${shortSource(source)} has erased were left out of the tables with the same names`,
      );
    for (const name of missingTables(this.#timeline, erasures))
      this.#warnings.push(
        `another cluster has erased a person from ${name}, which this backup lacks; if that table was renamed, erase the person again`,
      );
    return findErasedRows(this.#timeline, erasures, (sinks) => this.#readParts(sinks));
  }

  #unpopulated(view: Selected): Selected {
    const { spec } = view;
    this.#warnings.push(
      `the materialized view ${shownNameOf(spec)} may have had data of an erased person, and is empty; refresh it`,
    );
    const sql = { ...spec.sql!, view: { ...spec.sql!.view!, isUnpopulated: true } };
    return { ...view, spec: { ...spec, sql: sql as typeof spec.sql } };
  }

  /** Performs steps 2 to 5. */
  #createCollections(
    selected: readonly Selected[],
    erased: ReadonlyMap<number, ErasedRows>,
  ): Promise<number[]> {
    const { store } = this.#database;
    const { signal, online } = this.#options;
    const replaced = this.#replaced;
    const checkNames = (): void => {
      for (const { namespace, spec } of replaced === undefined ? selected : [])
        mustBeVacant(store.catalog(), namespace, spec.name);
    };
    checkNames();
    return inSchemaTransaction(this.#database, { signal }, async (statement) => {
      const targets = await statement(async (schema) => {
        const staged = selected.map((each) => this.#staged(each));
        if (replaced !== undefined) await dropContents(schema, replaced);
        if (staged.length === 0) return [];
        const isWhole = this.#options.request?.collection === undefined;
        return await schema.stageCollections(
          isWhole
            ? staged
            : await withNewOids(
                staged,
                this.#timeline.collections.map(({ last }) => last),
                schema,
              ),
        );
      });
      const sinks = selected.map((each, n) => {
        assert(targets[n]!.state === 'hidden', 'R1: a restore fills only hidden collections');
        const sink = new CollectionSink(
          this.#database,
          each.history,
          targets[n]!,
          indexesOf(each, 'maintained'),
          erased.get(each.id),
        );
        this.#sinks.set(each.id, sink);
        return sink;
      });
      try {
        await this.#readParts();
      } finally {
        for (const sink of sinks) await sink.close();
      }
      checkNames();
      const ids = targets.map(({ id }) => id);
      for (const [n, each] of selected.entries())
        if (indexesOf(each, 'built').length > 0)
          await statement((schema) => this.#buildIndexes(schema, each, ids[n]!));
      const incomplete = selected.filter(({ id }) => this.#timeline.incomplete.has(id));
      // Foreign keys need the unique indexes of their targets.
      for (const [n, each] of selected.entries())
        if (needsCompletion(each))
          await statement((schema) => this.#complete(schema, each, ids[n]!, incomplete));
      await online?.saveIds(ids);
      return ids;
    });
  }

  #staged(selected: Selected): StagedCollection {
    const { namespace, layout } = selected;
    const spec = withPresentAudit(selected, this.#database.store.catalog());
    // Data keys and ciphertexts are bound to the name of their collection, so a copy gets new ones.
    const encryption = this.#getsNewKeys(selected)
      ? {
          ...spec.encryption!,
          keyring: this.#database.cipher.keyrings.make(
            { namespace, name: spec.name },
            { namespace: selected.history.last.namespace, encryption: spec.encryption },
          ),
        }
      : undefined;
    const { store } = this.#database;
    // A backup of format 3 does not say, and its tables may be too large for one of several shards.
    const isWhole =
      store.wholeBytesMax > 0 &&
      (spec.isWhole ?? (store.isOnFirstShard(undefined) && isWholeByDefault(spec)));
    return {
      namespace,
      layout,
      spec: { ...spec, isWhole, encryption, foreignKeys: spec.foreignKeys && [] },
      indexes: indexesOf(selected, 'maintained'),
    };
  }

  #getsNewKeys({ spec }: Selected): boolean {
    return (
      this.#options.online !== undefined &&
      hasServerKeys(spec) &&
      spec.encryption!.keyring?.state !== 'destroyed'
    );
  }

  async #readParts(sinks: ReadonlyMap<number, RowSink> = this.#sinks): Promise<void> {
    const { signal, onProgress } = this.#options;
    let count = 0;
    const onRead = (more: number): void => {
      count += more;
      onProgress?.(count);
      signal?.throwIfAborted();
    };
    const deps = { timeline: this.#timeline, sinks, onRead };
    for (const part of this.#parts) await new PartReader(deps).read(part);
  }

  async #buildIndexes(schema: TransactionSchema, selected: Selected, id: number): Promise<void> {
    for (const index of indexesOf(selected, 'built')) {
      this.#options.onIndex?.(`${selected.spec.name}.${index.name}`);
      await schema.createIndex(schema.catalog().byId(id)!, index);
    }
  }

  async #complete(
    schema: TransactionSchema,
    selected: Selected,
    id: number,
    incomplete: readonly Selected[],
  ): Promise<void> {
    const { encryption } = selected.spec;
    const foreignKeys = unvalidatedKeys(selected.spec, (name) =>
      incomplete.some(
        ({ namespace, spec }) => namespace === selected.namespace && spec.name === name,
      ),
    );
    const change = {
      ...(foreignKeys.length > 0 && { foreignKeys }),
      ...(encryption &&
        !this.#getsNewKeys(selected) && { encryption: withRotationInProgress(encryption) }),
    };
    if (Object.keys(change).length > 0)
      await schema.alterCollection(schema.catalog().byId(id)!, change);
  }

  /** Makes each empty namespace co-located or distributed, as it was. */
  async #placeNamespaces(): Promise<void> {
    const { store } = this.#database;
    const {
      collections,
      named: { colocated },
    } = this.#timeline;
    for (const from of new Set([...colocated, ...collections.map(({ last }) => last.namespace)])) {
      const to = restoredNamespace(this.#options.request ?? {}, from);
      if (to !== undefined && store.catalog().collections(to).length === 0)
        await store.setColocated(to, colocated.includes(from));
    }
  }

  async #createNamed(): Promise<void> {
    const { store } = this.#database;
    const { request = {} } = this.#options;
    const { graphs, analyzers } = this.#timeline.named;
    for (const { namespace, name, definition } of analyzers) {
      const to = restoredNamespace(request, namespace);
      if (to !== undefined) await store.createAnalyzer(to, name, definition);
    }
    for (const { namespace, ...spec } of graphs) {
      const to = restoredNamespace(request, namespace);
      if (to !== undefined) await store.createGraph(to, spec, { isRestored: true });
    }
  }

  async #buildSearchIndexes(selected: Selected, id: number): Promise<void> {
    const { store } = this.#database;
    for (const index of indexesOf(selected, 'online')) {
      const target = store.catalog().byId(id);
      if (target === undefined) return;
      this.#options.onIndex?.(`${shownNameOf(target)}.${index.name}`);
      try {
        await store.createIndex(target, index);
      } catch (error) {
        if (!hasCode(error, 'INVALID_VECTOR', 'INDEX_MEMORY_EXCEEDED', 'LIMIT_EXCEEDED'))
          throw error;
        this.#warnings.push(
          `${target.namespace}/${shownNameOf(target)}: left out the index ${index.name}: ${error.message}`,
        );
      }
    }
  }

  /** Counts documents or points. The state of a sequence is not a record of the user. */
  async #sizeOf(id: number): Promise<number> {
    const { result } = await runTransaction(
      this.#database.store,
      { readOnly: true },
      async (transaction) => {
        const collection = transaction.catalog.byId(id);
        if (collection === undefined || collection.sql?.kind === 'sequence') return 0;
        if (collection.model !== 'timeseries') return await transaction.reader(collection).count();
        let points = 0;
        for await (const rows of transaction.reader(collection).scan())
          for (const { uuid } of rows)
            for await (const { times } of transaction
              .reader(collection)
              .readPoints(uuid, { omitsValues: true }))
              points += times.length;
        return points;
      },
    );
    return result;
  }

  #warnAbout({ id, history }: Selected): void {
    const { namespace, spec } = history.last;
    const warn = (text: string): void =>
      void this.#warnings.push(`${namespace}/${spec.name}: ${text}`);
    const { expired = 0 } = (this.#sinks.get(id) as CollectionSink | undefined) ?? {};
    if (expired > 0) warn(`left out ${expired} expired ${expired === 1 ? 'point' : 'points'}`);
  }

  /** Restores the foreign keys from a single restored table to other tables. */
  async #link({ history }: Selected, id: number): Promise<void> {
    const { namespace, spec } = history.last;
    for (const key of spec.foreignKeys ?? []) {
      const table = this.#database.store.catalog().byId(id);
      if (table === undefined || key.references.collection === spec.name) continue;
      const warning = await restoreForeignKey(this.#database, table, key, table.name !== spec.name);
      if (warning !== undefined) this.#warnings.push(`${namespace}/${spec.name}: ${warning}`);
    }
  }
}

/** Returns the indexes that are maintained in step 3, built in step 4, or built online in step 6. */
export function indexesOf(
  { indexes, history, spec }: Selected,
  step: 'maintained' | 'built' | 'online',
): BackedUpIndex[] {
  const stepOf = (index: BackedUpIndex): typeof step => {
    if (
      index.type === 'text' ||
      index.type === 'geo' ||
      isEncryptedSearchIndex(spec, index) ||
      (index.type === 'vector' && spec.model !== 'vector')
    )
      return 'online';
    return history.holdsThroughout(index) && index.type !== 'vector' ? 'maintained' : 'built';
  };
  return indexes.filter((index) => stepOf(index) === step);
}

/**
 * Marks a keyring as being in the middle of a key rotation. The restored documents may date from before a rotation
 * finished, so they may use any of the keys and must be re-encrypted.
 */
function withRotationInProgress(encryption: EncryptionSpec): EncryptionSpec {
  const { keyring } = encryption;
  if (keyring?.tokenKeys === undefined || keyring.state === 'destroyed') return encryption;
  const tokenKeys = Array.from({ length: keyring.tokenKeys.at(-1)! }, (_, n) => n + 1);
  return { ...encryption, keyring: { ...keyring, tokenKeys, state: 'rewriting' } };
}

/** Whether a collection is staged without a part of its definition. Each statement takes time for every staged collection. */
export function needsCompletion({ spec: { foreignKeys = [], encryption } }: Selected): boolean {
  return foreignKeys.length > 0 || encryption !== undefined;
}
