import { Serial } from '@themisdb/base';
import type { MetadataStore } from '@themisdb/metadata';
import type { Survey } from '../placement/survey.ts';
import { recordName, type ShardDirectory } from '../state/shard-directory.ts';

/** Commits the members and leaders that the nodes report to the shard directory in shard 1. */
export class DirectoryWriter {
  readonly #embedded: MetadataStore;
  readonly #serial = new Serial();
  /** Identifies the placement of replicas that was last written to the directory. */
  #written: string | undefined;

  constructor(embedded: MetadataStore) {
    this.#embedded = embedded;
  }

  /**
   * Does nothing if no replica has changed. A shard without a leader keeps its entry.
   * @throws NOT_LEADER, METADATA_UNAVAILABLE
   */
  update(seen: Survey, shards: Iterable<number>): Promise<void> {
    return this.#serial.run(async () => {
      const fingerprint = seen.replicasFingerprint;
      if (fingerprint === this.#written) return;
      const stored = await this.#embedded.get(recordName.directory);
      const directory = { ...(JSON.parse(stored?.value ?? '{}') as ShardDirectory) };
      for (const shard of shards) directory[shard] = seen.entryOf(shard) ?? directory[shard];
      const text = JSON.stringify(directory);
      const revision =
        text === stored?.value
          ? stored.revision
          : await this.#embedded.put(recordName.directory, text, stored?.revision);
      if (revision !== undefined) this.#written = fingerprint;
    });
  }
}
