// Online key rotation with envelope encryption. Each collection has a keyring of data keys, which is
// stored in the catalog, wrapped by a root key.
//
// 1. `rotate` appends a data key and sets the keyring's state to `rewriting`, in one catalog change per
// collection. This is the commit point: later writes use the new key, and a writer that began earlier
// fails with WRITE_CONFLICT.
// 2. A job for each keyring in that state re-encrypts the entities that still use an older
// key, in small transactions. Indexes store search tokens, which are hashes of the values computed with
// a data key. During this step they hold tokens from several keys, and `tokenKeys` lists those keys.
// Index scans and unique checks look a value up once per listed key (see `mixed-tokens.ts`).
// 3. After a pass that finds nothing left to re-encrypt, the state returns to `ready`, and `tokenKeys`
// shrinks to the newest key.
//
// A crash before step 1 commits leaves that collection unchanged. After a later crash, the next leader
// finds the state `rewriting` and repeats step 2, which is idempotent.
//
// Invariants:
// K1. Rotation never removes a data key, so old versions and backups stay readable.
// K2. The last entry of `tokenKeys` is the newest key, and writes use only that key.
// K3. A keyring becomes `ready` only if no rotation happened during the final pass.

import { isThemisError } from '@themisdb/base';
import { themisError, type ErrorCode } from '@themisdb/protocol';
import {
  awaitedPurgeOf,
  shownNameOf,
  type CollectionInfo,
  type Keyring,
  withServerKeys,
} from '@themisdb/catalog';
import { inSchemaTransaction, type CatalogView } from '@themisdb/storage';
import { keyOwnerOf, keyringOf, tokenKeysOf } from './keyrings.ts';
import { isUniqueByTokens } from './mixed-tokens.ts';
import { rewriteStale, type ReencryptionDeps } from './rewrite-stale.ts';
import type { JobAttempt, JobType } from '../jobs/job-registry.ts';
import { tableSubjectsOf, withShownName } from '../jobs/table-subject.ts';

interface Rotation {
  readonly id: number;
  readonly name: string;
}

export interface PlaintextPurge {
  readonly namespace: string;
  /** Their ids. */
  readonly keyrings: readonly string[];
}

/** Rotates and destroys the data keys of a namespace. It is also the type of the jobs that re-encrypt. */
export class KeyManager implements JobType<Rotation> {
  readonly name = 'rotation';
  readonly subjectsOf: typeof tableSubjectsOf = tableSubjectsOf;
  readonly whyUncancellable =
    'writes already use the new key, and searches are slower until all entities do';
  readonly #database: ReencryptionDeps;
  #pendingChange: Promise<unknown> = Promise.resolve();

  constructor(database: ReencryptionDeps) {
    this.#database = database;
  }

  /** Returns the server-side encrypted collections of all namespaces. */
  collections(): readonly CollectionInfo[] {
    const all = this.#database.store.catalog().lookupEverywhere(withServerKeys);
    return all.toSorted((a, b) =>
      a.namespace < b.namespace ? -1 : Number(a.namespace > b.namespace),
    );
  }

  /**
   * Adds a data key to each encrypted collection of the namespace. Writes use the new keys as soon as
   * this resolves.
   *
   * @throws COLLECTION_NOT_FOUND if the namespace has no server-side encrypted collection.
   * @throws WRITE_CONFLICT while a unique index on an encrypted attribute is being built.
   */
  async rotate(namespace: string): Promise<void> {
    const { keyrings } = this.#database.cipher;
    for (const { id } of this.#mustFind(namespace)) {
      await this.#change(id, (collection) => keyrings.rotated(mustNotBeBuilding(collection)));
    }
  }

  /**
   * Destroys the data keys of a namespace and of its copies, which makes their encrypted attributes unreadable.
   *
   * @throws COLLECTION_NOT_FOUND
   */
  async destroy(namespace: string): Promise<void> {
    const copies = this.collections().filter(
      (one) => one.namespace !== namespace && keyOwnerOf(one) === namespace,
    );
    for (const { id } of this.#mustFind(namespace, copies))
      await this.#change(id, (current) => ({
        ...keyringOf(current),
        wrapped: '',
        state: 'destroyed',
      }));
  }

  /**
   * Returns, for each namespace that has some, the keyrings whose earlier plaintext is still in the files. Dropping
   * the column, its table or its namespace does not remove that plaintext, so dropped collections count too.
   */
  pendingPurges(): PlaintextPurge[] {
    const { dropped } = this.#database.store.catalog() as CatalogView;
    const byNamespace = new Map<string, Set<string>>();
    for (const collection of [...this.collections(), ...dropped.map(({ info }) => info)]) {
      const { namespace } = collection;
      const keyring = awaitedPurgeOf(collection);
      if (keyring !== undefined)
        byNamespace.set(namespace, (byNamespace.get(namespace) ?? new Set<string>()).add(keyring));
    }
    return Array.from(byNamespace, ([namespace, ids]) => ({
      namespace,
      keyrings: [...ids].sort(),
    }));
  }

  /** A standby ends its own purges, although it is read-only. */
  async endPurge({ keyrings }: PlaintextPurge): Promise<void> {
    for (const { id } of this.collections().filter((each) => awaitedPurgeOf(each) !== undefined))
      await inSchemaTransaction(this.#database, { isReplay: true }, (statement) =>
        statement(async (schema) => {
          const current = schema.catalog().byId(id);
          if (current === undefined || !keyrings.includes(keyringOf(current).id)) return;
          const { needsPurge: _, ...keyring } = keyringOf(current);
          await schema.alterCollection(current, {
            encryption: { ...current.encryption!, keyring },
          });
        }),
      );
    await this.#database.store.endPurgeOfDropped(keyrings);
  }

  describe({ name }: Rotation): string {
    return `encrypt ${withShownName(name, this.#database.store.catalog())} with its new key`;
  }

  pending(): Rotation[] {
    return this.collections()
      .filter(({ encryption }) => encryption?.keyring?.state === 'rewriting')
      .map(({ id, namespace, name }) => ({ id, name: `${namespace}/${name}` }));
  }

  async resume({ job: { request }, signal, report }: JobAttempt<Rotation>): Promise<void> {
    const { store, env } = this.#database;
    for (let pass = 0; ; pass++) {
      const collection = store.catalog().byId(request.id);
      const keyring = collection?.encryption?.keyring;
      if (keyring?.state !== 'rewriting') return;
      // A pass skips the entities that a transaction has locked.
      if (pass > 1) await env.timers.sleep(500, signal);
      const total = store.statistics.approximateCount(collection!);
      await this.#rewrite(collection!, keyring, (done) => {
        signal.throwIfAborted();
        report({ phase: pass === 0 ? 'encrypting' : 'verifying', done, total });
      }).catch((error: unknown) => {
        if (!isThemisError(error)) throw error;
        // The original message might quote a plaintext value.
        throw themisError(error.code as ErrorCode, {
          message: `entities of ${request.name} could not be encrypted with the new key`,
        });
      });
    }
  }

  #mustFind(namespace: string, copies: readonly CollectionInfo[] = []): readonly CollectionInfo[] {
    const found = [...copies, ...this.collections().filter((one) => one.namespace === namespace)];
    if (found.length > 0) return found;
    throw themisError('COLLECTION_NOT_FOUND', {
      message: `the namespace ${JSON.stringify(namespace.slice(0, 100))} has no collection that the server encrypts`,
    });
  }

  /**
   * Applies keyring changes one at a time, each to the latest catalog, because a lost update would lose
   * a key (K1).
   */
  #change(id: number, next: (current: CollectionInfo) => Keyring | undefined): Promise<void> {
    const { store } = this.#database;
    const changed = this.#pendingChange.then(async () => {
      const current = store.catalog().byId(id);
      const keyring = current && next(current);
      if (keyring === undefined) return;
      await store.alterCollection(current!, { encryption: { ...current!.encryption!, keyring } });
    });
    this.#pendingChange = changed.catch(() => undefined);
    return changed;
  }

  /**
   * Makes one pass over the collection to re-encrypt entities that use an older key. If there were none,
   * the rotation is complete.
   */
  async #rewrite(
    collection: CollectionInfo,
    keyring: Keyring,
    onProgress: (done: number) => void,
  ): Promise<void> {
    if (!(await rewriteStale(this.#database, collection, onProgress))) return;
    const tokenKeys = tokenKeysOf(collection).slice(-1);
    // K3: if the keys were rotated again during the pass, `wrapped` differs and the state stays
    // `rewriting`.
    await this.#change(collection.id, ({ encryption }) =>
      encryption?.keyring?.wrapped === keyring.wrapped
        ? { ...encryption.keyring, state: 'ready', tokenKeys }
        : undefined,
    );
  }
}

/**
 * Rejects a key rotation while a unique index is being built. Equal values look different in the index
 * if they are encrypted with different keys, so the build would miss duplicates.
 */
function mustNotBeBuilding(collection: CollectionInfo): CollectionInfo {
  const index = collection.indexes.find(
    (one) => one.state !== 'ready' && isUniqueByTokens(collection, one),
  );
  if (index === undefined) return collection;
  throw themisError('WRITE_CONFLICT', {
    message: `the unique index ${index.name} of ${shownNameOf(collection)} is being built; rotate when it is ready`,
  });
}
