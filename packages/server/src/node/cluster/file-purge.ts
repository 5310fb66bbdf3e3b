import { isThemisError } from '@themisdb/base';
import type { ClusterState } from '@themisdb/cluster';
import type { NodeData } from '../../contract/node-data.ts';

/** The wait before each attempt. Meanwhile, removed replicas are discarded, and short reads release their snapshots. */
const delayMs = 3000;

/**
 * Removes deleted data from this node's files when a placement policy asks for it (see `Policy.purge`). Nothing is
 * persisted, so a restart repeats a purge for which the manager is still waiting.
 */
export class FilePurge {
  purgedVersion: number | undefined;
  readonly #data: NodeData;
  readonly #closing = new AbortController();
  #wantedVersion = 0;
  #isRunning = false;

  constructor(data: NodeData) {
    this.#data = data;
  }

  follow({ policies = [] }: ClusterState): void {
    this.#wantedVersion = Math.max(
      0,
      ...policies.map(({ purge }) => (typeof purge === 'number' ? purge : 0)),
    );
    if (!this.#isRunning) void this.#run();
  }

  close(): void {
    this.#closing.abort();
  }

  async #run(): Promise<void> {
    const { env, shards } = this.#data;
    const { signal } = this.#closing;
    this.#isRunning = true;
    while (this.#wantedVersion > (this.purgedVersion ?? 0)) {
      const version = this.#wantedVersion;
      try {
        await env.timers.sleep(delayMs, signal);
        for (const replica of shards.values()) await replica.releaseLog({ timeoutMs: delayMs });
        await this.#data.purgeFiles();
        this.purgedVersion = version;
        env.log.write('info', 'purged deleted data from all files', { version });
      } catch (error) {
        if (signal.aborted) return;
        if (!isThemisError(error)) throw error;
        env.log.write('warn', 'could not purge the files; retrying', { reason: error.message });
      }
    }
    this.#isRunning = false;
  }
}
