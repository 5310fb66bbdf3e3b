import { hasCode } from '@themisdb/base';
import {
  makeDatabase,
  systemNamespace,
  type Database,
  type OpenDatabase,
} from '@themisdb/database';
import type { MetadataEntry, MetadataStore } from '@themisdb/metadata';
import { themisError } from '@themisdb/protocol';

const name = 'cluster';

/** Stores the cluster's metadata in the database itself, as documents in the system namespace. */
export class EmbeddedMetadata implements MetadataStore {
  readonly description = 'the embedded metadata store';
  readonly #database: Database;

  constructor(open: OpenDatabase) {
    this.#database = makeDatabase(open, systemNamespace);
  }

  async get(key: string): Promise<MetadataEntry | undefined> {
    try {
      const found = await this.#database.collection<{ value: string }>(name).get(key);
      return found && { value: found.value, revision: found._rev };
    } catch (error) {
      if (isAbsent(error)) return undefined;
      throw this.#wrapError(error);
    }
  }

  async put(key: string, value: string, expected: string | undefined): Promise<string | undefined> {
    const entries = this.#database.collection(name);
    try {
      if (expected !== undefined)
        return (await entries.replace(key, { value }, { ifRev: expected }))._rev;
      await this.#database.createCollection({ name }, { ifNotExists: true });
      return (await entries.insert({ _key: key, value }))._rev;
    } catch (error) {
      if (hasCode(error, 'PRECONDITION_FAILED', 'KEY_EXISTS', 'ENTITY_NOT_FOUND')) return undefined;
      throw this.#wrapError(error);
    }
  }

  /** Deletes all metadata. Used after a restore, which starts a new cluster. */
  async clear(): Promise<void> {
    try {
      await this.#database.collection(name).drop();
    } catch (error) {
      if (!isAbsent(error)) throw error;
    }
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  #wrapError(error: unknown): unknown {
    if (!hasCode(error, 'NO_LEADER', 'UNKNOWN_OUTCOME')) return error;
    const message = `${this.description} cannot be used: ${error.message}`;
    return themisError('METADATA_UNAVAILABLE', { message, cause: error });
  }
}

function isAbsent(error: unknown): boolean {
  return hasCode(error, 'COLLECTION_NOT_FOUND', 'NAMESPACE_NOT_FOUND');
}
