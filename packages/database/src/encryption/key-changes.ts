import { hasCode, type Value } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { hasServerKeys, type CollectionInfo, type Keyring } from '@themisdb/storage';
import type { OpenDatabase } from '../open-database.ts';
import { tokenKeysOf } from './keyrings.ts';
import { isUniqueByTokens } from './mixed-tokens.ts';
import { rewriteStale } from './rewrite-stale.ts';

const pollMs = 500;
const retryMs = 10_000;

/**
 * Rotates and destroys the keys of a namespace. After a rotation the catalog says that entities have to be written
 * anew, and whichever node leads does it in small transactions. So the job goes on after a restart or an election.
 */
export class KeyChanges {
  readonly #database: OpenDatabase;
  readonly #isLeading: () => boolean;
  #isClosed = false;
  #working: Promise<unknown> = Promise.resolve();

  constructor(database: OpenDatabase, isLeading: () => boolean) {
    this.#database = database;
    this.#isLeading = isLeading;
    this.#poll(pollMs);
  }

  /** The collections whose keys the server has, in all namespaces. */
  collections(): readonly CollectionInfo[] {
    const catalog = this.#database.store.catalog();
    return catalog.namespaces().flatMap((name) => catalog.collections(name).filter(hasServerKeys));
  }

  /** Writes take the new keys as soon as this resolves. COLLECTION_NOT_FOUND. */
  async rotate(namespace: string): Promise<void> {
    const { keyrings } = this.#database.cipher;
    for (const { id } of this.#mustFind(namespace)) {
      await this.#change(id, (collection) => keyrings.rotated(mustNotBeBuilding(collection)));
    }
  }

  /** COLLECTION_NOT_FOUND. */
  async destroy(namespace: string): Promise<void> {
    for (const { id, encryption } of this.#mustFind(namespace)) {
      const ring = { id: '', version: 0, ...encryption?.keyring };
      await this.#change(id, () => ({ ...ring, wrapped: '', state: 'destroyed' }));
    }
  }

  /** Stops after the batch in progress, which the closing store waits for. */
  close(): void {
    this.#isClosed = true;
  }

  #mustFind(namespace: string): readonly CollectionInfo[] {
    const found = this.collections().filter((one) => one.namespace === namespace);
    if (found.length > 0) return found;
    throw themisError('COLLECTION_NOT_FOUND', {
      message: `the namespace ${JSON.stringify(namespace.slice(0, 100))} has no collection that the server encrypts`,
    });
  }

  /** Changes wait for each other, and each sees the one before: a keyring that was overwritten would lose a key. */
  #change(id: number, next: (current: CollectionInfo) => Keyring | undefined): Promise<void> {
    const { store } = this.#database;
    const changed = this.#working.then(async () => {
      const current = store.catalog().byId(id);
      const keyring = current && next(current);
      if (keyring === undefined) return;
      await store.alterCollection(current!, { encryption: { ...current!.encryption!, keyring } });
    });
    this.#working = changed.catch(() => undefined);
    return changed;
  }

  #poll(delayMs: number): void {
    this.#database.env.timers.after(delayMs, () => {
      if (this.#isClosed) return;
      void this.#rewriteAll().then((isWell) => this.#poll(isWell ? pollMs : retryMs));
    });
  }

  async #rewriteAll(): Promise<boolean> {
    let isWell = true;
    for (const collection of this.#isLeading() ? this.collections() : []) {
      if (collection.encryption?.keyring?.state !== 'rewriting') continue;
      try {
        await this.#rewrite(collection, collection.encryption.keyring);
      } catch (error) {
        if (this.#isClosed || hasCode(error, 'NOT_LEADER', 'NO_LEADER')) break;
        isWell = false;
        // A message might repeat a value, so only the code is logged.
        this.#database.env.log.write('warn', 'entities could not be encrypted with the new key', {
          collection: `${collection.namespace}/${collection.name}`,
          code: (error as { code?: Value }).code ?? String(error),
        });
      }
    }
    return isWell;
  }

  /** One pass over the collection. The rotation is over after a pass that finds nothing to do. */
  async #rewrite(collection: CollectionInfo, keyring: Keyring): Promise<void> {
    if (!(await rewriteStale(this.#database, collection, () => this.#isClosed))) return;
    const ready = {
      ...keyring,
      state: 'ready',
      tokenKeys: tokenKeysOf(collection).slice(-1),
    } as const;
    await this.#change(collection.id, ({ encryption }) =>
      encryption?.keyring?.wrapped === keyring.wrapped ? ready : undefined,
    );
  }
}

/** The builder of a unique index would take the tokens of one value under two keys for two values. */
function mustNotBeBuilding(collection: CollectionInfo): CollectionInfo {
  const index = collection.indexes.find(
    (one) => one.state !== 'ready' && isUniqueByTokens(collection, one),
  );
  if (index === undefined) return collection;
  throw themisError('WRITE_CONFLICT', {
    message: `the unique index ${index.name} of ${collection.name} is being built; rotate when it is ready`,
  });
}
