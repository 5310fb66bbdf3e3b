import { hasCode, Serial } from '@themisdb/base';
import type { MetadataEntry, MetadataStore } from '@themisdb/metadata';
import { themisError } from '@themisdb/protocol';
import { metadataOf, type MetadataRecords } from '@themisdb/storage';
import type { Leadership } from '../leadership/leadership.ts';

const confirmMsMax = 5000;

/**
 * Stores the cluster's metadata in the log of shard 1, without depending on any other shard. Only the
 * leader of shard 1 can use this store; on other nodes both methods reject with NOT_LEADER. The store is
 * not exposed over RPC, so other nodes cannot write to it.
 */
export class EmbeddedMetadata implements MetadataStore {
  readonly description = 'the embedded metadata store';
  readonly #leadership: Leadership;
  readonly #records: MetadataRecords;
  readonly #writes = new Serial();

  /** @param leadership The leadership of shard 1. */
  constructor(leadership: Leadership) {
    this.#leadership = leadership;
    this.#records = metadataOf(leadership.replica.store);
  }

  get(key: string): Promise<MetadataEntry | undefined> {
    return this.#asLeader(async (term) => {
      await this.#leadership.confirm(term, { timeoutMs: confirmMsMax });
      const found = await this.#records.get(key);
      return found && { value: found.text, revision: String(found.timestamp) };
    });
  }

  put(key: string, value: string, expected: string | undefined): Promise<string | undefined> {
    const swap = async (term: number): Promise<string | undefined> => {
      if ((await this.get(key))?.revision !== expected) return undefined;
      // Nothing else writes the metadata during this node's term as leader. The revision compared above is
      // therefore still current, unless the term has changed.
      if (this.#leadership.replica.status().term !== term) throw this.#leadership.notLeader();
      return String(await this.#records.put(key, value));
    };
    return this.#writes.run(() => this.#asLeader(swap));
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  async #asLeader<Result>(work: (term: number) => Promise<Result>): Promise<Result> {
    try {
      return await work(this.#leadership.replica.status().term);
    } catch (error) {
      if (!hasCode(error, 'NO_LEADER', 'UNKNOWN_OUTCOME')) throw error;
      const message = `${this.description} cannot be used: ${error.message}`;
      throw themisError('METADATA_UNAVAILABLE', { message, cause: error });
    }
  }
}
