import { hasCode, objectFrom, suggest, type ValueObject } from '@themisdb/base';
import {
  resolvedName,
  shownNameOf,
  isListed,
  mustHoldEntities,
  partitionLeaves,
  throughParent,
  hasServerKeys,
  isEncryptedSearchIndex,
  type CollectionInfo,
  type CollectionSpec,
  type IndexInfo,
  type IndexSpec,
  sequenceNamesOf,
  databaseEntryName,
  limitsOf,
} from '@themisdb/catalog';
import { checkEncryptedNames, mustNotBeMaterialized } from '@themisdb/models';
import { uuidNamespaceOf, parseUrn, themisError } from '@themisdb/protocol';
import {
  mustBeTruncatable,
  runSchemaChange,
  type Store,
  type TransactionSchema,
} from '@themisdb/storage';
import { mustManageLimits } from '../access/manage-limits.ts';
import { isOfOtherSession, mustBeAllowed } from '../access/permission.ts';
import { encryptedIndex } from '../encryption/encrypted-index.ts';
import { tokenKeysOf } from '../encryption/keyrings.ts';
import { rewriteStale } from '../encryption/rewrite-stale.ts';
import { Session } from '../session/session.ts';
import { checkIndexFields } from '../lookup/check-expressions.ts';
import { mustCatalogEntry, mustTable } from '../lookup/must-collection.ts';
import { mustIndex } from '../lookup/must-index.ts';
import { checkKeyOf } from '../lookup/reference.ts';
import { Alteration } from './alter-collection.ts';
import type { CollectionChange } from './collection-change.ts';
import { mustHaveNoDependents } from './dependents.ts';
import { impliedCollection } from './implied-collection.ts';

export interface CreateOptions {
  /**
   * Accept an existing collection of the same name, model and type, and leave it unchanged. Default
   * false.
   */
  readonly ifNotExists?: boolean | undefined;
}

/**
 * The collections and indexes of a caller's namespace. A change takes effect when its promise resolves,
 * unless it belongs to an SQL transaction; see `Session.schemaTransaction`.
 */
export class Collections {
  readonly #session: Session;
  readonly #handlesDependents: boolean;

  /** @param handlesDependents False for the DDL of SQL, which drops and updates dependent objects itself. */
  constructor(
    session: Session,
    { handlesDependents = true }: { readonly handlesDependents?: boolean } = {},
  ) {
    this.#handlesDependents = handlesDependents;
    this.#session = session;
  }

  /** The collections, tables and views, sorted by name. */
  list(): readonly CollectionInfo[] {
    const all = this.#session.catalog.collections(this.#session.namespace).filter(isListed);
    return all.sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  /** @throws COLLECTION_NOT_FOUND or NAMESPACE_NOT_FOUND. */
  get(name: string): CollectionInfo {
    const collection = mustCatalogEntry(this.#session.catalog, this.#session.namespace, name);
    // SQL checks the target of its statement, and can cascade to the temporary objects that depend on it.
    if (this.#handlesDependents && isOfOtherSession(this.#session.caller, collection.name))
      throw themisError('PERMISSION_DENIED', {
        message: `"${name}" is a temporary table, which only its SQL session can use`,
      });
    return collection;
  }

  /** Returns the exact number of entities. */
  count(name: string): Promise<number> {
    const { namespace } = this.#session;
    return this.#session.read(async (transaction) => {
      const { catalog } = transaction;
      const table = mustTable(catalog, namespace, name);
      let count = 0;
      for (const leaf of partitionLeaves(table, catalog))
        count += await transaction.reader(throughParent(leaf, table, catalog)).count();
      return count;
    });
  }

  /**
   * Creates a collection. `isNew` is false if `ifNotExists` accepted an existing one.
   *
   * @throws COLLECTION_EXISTS, INVALID_NAME, INVALID_SCHEMA or INVALID_FIELD.
   */
  async create(
    given: CollectionSpec,
    { ifNotExists = false }: CreateOptions = {},
  ): Promise<{ readonly collection: CollectionInfo; readonly isNew: boolean }> {
    const { database, namespace } = this.#beginChange();
    const spec = this.#withTargets(given, 'foreignKeys');
    // A relational collection must declare its columns. Only `createImplied` may create one without them.
    database.checkSpec(
      namespace,
      spec.model === 'relational' ? { ...spec, columns: spec.columns ?? [] } : spec,
    );
    checkEncryptedNames(spec);
    const keyring =
      hasServerKeys(spec) && database.cipher.keyrings.make({ namespace, name: spec.name });
    const keyed = keyring ? { ...spec, encryption: { ...spec.encryption!, keyring } } : spec;
    try {
      const made = await this.#inTransaction((_, schema) =>
        schema.createCollection(namespace, keyed),
      );
      return { collection: this.#session.schema.catalog().byId(made.id) ?? made, isNew: true };
    } catch (error) {
      const found = this.#session.schema.catalog().find(namespace, spec.name);
      if (!ifNotExists || !hasCode(error, 'COLLECTION_EXISTS') || found === undefined) throw error;
      mustBeCompatible(found, spec);
      return { collection: found, isNew: false };
    }
  }

  /**
   * Creates the collection that a URN names, before its first document is written. Does nothing if the
   * collection exists, if its definition cannot be inferred, or if the name looks like a typo. In the
   * last two cases, the write that follows reports the error.
   */
  async createImplied(reference: string, document: ValueObject): Promise<void> {
    const urn = parseUrn(reference);
    const { namespace } = this.#session;
    const catalog = this.#store.catalog();
    if (urn.namespace !== namespace || catalog.find(namespace, urn.collection)) return;
    const names = catalog.collections(namespace).map(({ name }) => name);
    if (suggest(urn.collection, names) !== undefined) return;
    const spec = impliedCollection(urn, document);
    if (spec === undefined) return;
    // Validate the document first, so that a write that is bound to fail does not create a collection.
    const uuidNamespace = uuidNamespaceOf(namespace);
    checkKeyOf({ collection: { name: spec.name, uuidNamespace }, uuid: urn.uuid }, document);

    try {
      const { database } = this.#beginChange();
      database.checkSpec(namespace, spec);
      await this.#inTransaction((_, schema) =>
        schema.createCollection(namespace, spec, { _key: urn.uuid, ...document }),
      );
    } catch (error) {
      if (!hasCode(error, 'COLLECTION_EXISTS')) throw error;
    }
  }

  /**
   * Changes the declaration atomically. Existing entities are converted and validated, while writers wait.
   *
   * @throws UNKNOWN_COLUMN, INVALID_FIELD, COLLECTION_EXISTS or COLLECTION_IN_USE; SCHEMA_VIOLATION, UNIQUE_VIOLATION or
   * FOREIGN_KEY_VIOLATION with the key of an offending entity.
   */
  async alter(name: string, change: CollectionChange): Promise<CollectionInfo> {
    if (name === databaseEntryName && change.name !== undefined) this.#mustNotDropLimits();
    const { id } = await this.#inTransaction((own) => {
      if ((change.name ?? name) !== name) own.#mustHaveNoDependents(name);
      return new Alteration(
        own.#session,
        own.get(name),
        own.#withTargets(own.#withTargets(change, 'foreignKeys'), 'addForeignKeys'),
      ).run();
    });
    return this.#session.schema.catalog().byId(id) ?? this.get(change.name ?? name);
  }

  /** Drops all graphs, collections and analyzers of the namespace, atomically. @throws NAMESPACE_NOT_FOUND */
  async dropAll(): Promise<void> {
    const { database, namespace } = this.#beginChange();
    // The next write would create the namespace again.
    this.#mustNotDropLimits();
    await database.store.dropNamespace(namespace);
  }

  #mustNotDropLimits(): void {
    const { database, namespace, caller } = this.#session;
    if (limitsOf(database.store.catalog(), namespace) !== undefined)
      mustManageLimits(caller, database.isAllowed);
  }

  /**
   * Sets whether the namespace keeps all its data on one shard.
   *
   * @throws The errors of `Store.setColocated`.
   */
  async setColocated(isColocated: boolean): Promise<void> {
    const { database, namespace } = this.#beginChange();
    await database.store.setColocated(namespace, isColocated);
  }

  /** Drops a collection together with the sequences of its columns. @throws COLLECTION_IN_USE, FOREIGN_KEY_VIOLATION */
  async drop(name: string): Promise<void> {
    if (name === databaseEntryName) this.#mustNotDropLimits();
    await this.#inTransaction(async (own, schema) => {
      const collection = own.get(name);
      own.#mustHaveNoDependents(name);
      await schema.dropCollection(collection);
      for (const owned of this.#handlesDependents ? sequenceNamesOf(collection) : []) {
        const sequence = schema.catalog().find(collection.namespace, owned);
        if (sequence?.sql?.kind === 'sequence') await schema.dropCollection(sequence);
      }
    });
  }

  /** Removes all entities but keeps the indexes. */
  async truncate(name: string): Promise<void> {
    await this.#inTransaction((own, schema) => {
      const collection = own.get(name);
      if (this.#handlesDependents) {
        mustNotBeMaterialized(mustHoldEntities(collection));
        mustBeTruncatable(schema.catalog(), collection);
        mustHaveNoTruncateTrigger(collection);
      }
      return schema.truncateCollection(collection);
    });
  }

  /**
   * Creates an index and builds it from the existing entities. `isNew` is false if an identical index
   * already existed. Outside a transaction, the build is a job that lets writers continue, as with CREATE INDEX CONCURRENTLY.
   */
  async createIndex(
    name: string,
    spec: IndexSpec,
    onProgress?: () => void,
  ): Promise<{ readonly index: IndexInfo; readonly isNew: boolean }> {
    const { database } = this.#beginChange();
    const collection = this.get(name);
    checkIndexFields(collection, spec);
    database.diskLimits.mustHaveRoom(this.#session.caller);
    const stored = encryptedIndex(collection, this.#withDefinition(spec));
    // A unique index reveals whether two encrypted values are equal.
    if (spec.unique && hasServerKeys(collection) && stored.fields.join() !== spec.fields.join())
      mustBeAllowed(this.#session.caller, 'encrypted:read', database.isAllowed, collection);
    // The build of a search index tells which values are valid.
    if (isEncryptedSearchIndex(collection, spec)) {
      mustBeAllowed(this.#session.caller, 'encrypted:read', database.isAllowed, collection);
      database.cipher.keyrings.cipherOf(collection);
    }
    // An index on an encrypted attribute stores search tokens, which depend on the encryption key. A
    // unique index can detect duplicates only if all entities use the same key, so finish any key
    // rotation first.
    if (spec.unique && tokenKeysOf(collection).length > 1) await rewriteStale(database, collection);
    // The error of a build can quote any row.
    database.readAudit?.open(this.#session.caller.principal, collection)?.addAll();
    const index = await this.#session.schema.createIndex(collection, stored, onProgress);
    return { index, isNew: collection.indexes.every((other) => other.id !== index.id) };
  }

  /** Replaces an analyzer name with its current definition, which the index stores. */
  #withDefinition(spec: IndexSpec): IndexSpec {
    const analyzer = spec.params?.['analyzer'];
    if (typeof analyzer !== 'string') return spec;
    const { namespace } = this.#session;
    const named = this.#store.catalog().findAnalyzer(namespace, analyzer);
    if (named === undefined) return spec;
    return { ...spec, params: objectFrom({ ...spec.params, analyzer: named.definition }) };
  }

  /** Drops an index by name or id. @throws INDEX_NOT_FOUND */
  async dropIndex(name: string, nameOrId: string | number): Promise<void> {
    await this.#inTransaction((own, schema) => {
      const collection = own.get(name);
      return schema.dropIndex(collection, mustIndex(collection, nameOrId));
    });
  }

  get #store(): Store {
    this.#session.database.mustBeOpen();
    return this.#session.database.store;
  }

  /** Resolves the names of SQL in a list of foreign keys. */
  #withTargets<Spec extends Pick<CollectionChange, 'foreignKeys' | 'addForeignKeys'>>(
    spec: Spec,
    list: 'foreignKeys' | 'addForeignKeys',
  ): Spec {
    const { catalog, namespace } = this.#session;
    const keys = spec[list]?.map((key) => {
      const collection = resolvedName(key.references.collection, catalog, namespace);
      return { ...key, references: { ...key.references, collection } };
    });
    return keys === undefined ? spec : { ...spec, [list]: keys };
  }

  #mustHaveNoDependents(name: string): void {
    if (!this.#handlesDependents) return;
    const catalogs = { whole: this.#store.catalog(), visible: this.#session.catalog };
    mustHaveNoDependents(this.get(name), catalogs);
  }

  /** Runs a change in the caller's SQL transaction, or else in a transaction of its own. */
  #inTransaction<Result>(
    change: (own: Collections, schema: TransactionSchema) => Promise<Result>,
  ): Promise<Result> {
    const { database, caller, namespace, schemaTransaction } = this.#beginChange();
    if (schemaTransaction !== undefined) return change(this, schemaTransaction.schema!);
    return runSchemaChange(
      database,
      { namespace, signal: caller.signal },
      (schema, transaction) => {
        const session = new Session(database, caller);
        session.schemaTransaction = transaction;
        return change(
          new Collections(session, { handlesDependents: this.#handlesDependents }),
          schema,
        );
      },
    );
  }

  #beginChange(): Session {
    refuseTransaction(this.#session);
    this.#session.database.mustBeOpen();
    this.#session.caller.checkDeadline();
    return this.#session;
  }
}

/**
 * @throws COLLECTION_EXISTS if the existing collection has another model, type or shard key, or lacks the requested
 * encryption.
 */
function mustBeCompatible(found: CollectionInfo, spec: CollectionSpec): void {
  if (spec.encryption !== undefined && found.encryption === undefined) {
    throw themisError('COLLECTION_EXISTS', {
      message: `there is a collection ${shownNameOf(found)}, and it is not encrypted; copy it into a new one`,
      details: { collection: found.name },
    });
  }
  const { shardKey = found.shardKey, disjoint = found.disjoint } = spec;
  if (shardKey !== found.shardKey || (disjoint === true && found.disjoint !== true)) {
    throw themisError('COLLECTION_EXISTS', {
      message: `there is a collection ${shownNameOf(found)} with another shardKey or disjoint setting; copy it into a new one`,
      details: { collection: found.name },
    });
  }
  const { model = found.model, type = found.type } = spec;
  if (found.model === model && found.type === type) return;
  throw themisError('COLLECTION_EXISTS', {
    message: `there is a collection ${shownNameOf(found)} of model ${found.model} and type ${found.type}, not ${model} and ${type}`,
    details: { collection: found.name },
  });
}

/** Throws NOT_IMPLEMENTED for an operation that cannot be part of a transaction. */
export function refuseTransaction({ caller, joined }: Session): void {
  if (caller.transactionId === undefined && joined === undefined) return;
  throw themisError('NOT_IMPLEMENTED', {
    message:
      'collections, indexes and graphs cannot be changed inside a transaction, and neither can data be imported',
  });
}

/** Only the TRUNCATE of SQL fires these triggers. */
function mustHaveNoTruncateTrigger(collection: CollectionInfo): void {
  const { sql } = collection;
  const trigger = sql?.triggers?.find(
    ({ events, enabled }) => events.includes('truncate') && enabled !== 'D',
  );
  if (trigger === undefined) return;
  throw themisError('COLLECTION_IN_USE', {
    message: `truncating ${shownNameOf(collection)} must fire the trigger "${trigger.name}"; use the SQL statement TRUNCATE`,
    details: { collection: collection.name, trigger: trigger.name },
  });
}
