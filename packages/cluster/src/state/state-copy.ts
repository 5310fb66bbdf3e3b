import { readTextFile, replaceTextFile, Serial, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { tryClusterState, type ClusterState } from './cluster-state.ts';

const file = 'cluster-state';

/** This node's durable copy of the newest cluster state that it has read from shard 1. */
export class StateCopy {
  /** Applies a newer state to the node. Runs before the state is saved, and runs again if saving fails. */
  #follow: (state: ClusterState) => Promise<void> = () => Promise.resolve();
  readonly #disk: Disk | undefined;
  readonly #serial = new Serial();
  #state: ClusterState | undefined;

  /** Without a disk, the copy is kept in memory only. */
  constructor(disk?: Disk, state?: ClusterState) {
    this.#disk = disk;
    this.#state = state;
  }

  /**
   * Loads the copy from the data folder.
   * @throws FORMAT_UNKNOWN if the file is damaged or has a newer format.
   */
  static async open(disk: Disk): Promise<StateCopy> {
    const text = await readTextFile(disk, file);
    const state = text === undefined ? undefined : tryClusterState(text);
    if (text === undefined || state !== undefined) return new StateCopy(disk, state);
    throw themisError('FORMAT_UNKNOWN', {
      message: `the file ${file} in the data folder is damaged, or was written by a later version: copy it from another node`,
    });
  }

  get state(): ClusterState | undefined {
    return this.#state;
  }

  /** Registers the listener that applies each newer state to the node, before that state is saved. */
  onAdopt(listener: (state: ClusterState) => Promise<void>): void {
    this.#follow = listener;
  }

  /** Adopts `state` if it is newer. @throws MEMBER_CHANGE_REFUSED if it belongs to another cluster. */
  adopt(state: ClusterState): Promise<void> {
    return this.#serial.run(async () => {
      const { uuid = state.uuid, version = 0 } = this.#state ?? {};
      if (uuid !== state.uuid)
        throw themisError('MEMBER_CHANGE_REFUSED', {
          message:
            'the node has the data of another cluster of the same name: start it in an empty folder, with cluster.join',
        });
      if (state.version <= version) return;
      await this.#follow(state);
      if (this.#disk !== undefined) await replaceTextFile(this.#disk, file, JSON.stringify(state));
      this.#state = state;
    });
  }

  /**
   * Applies the current state to the node again, because the node may now accept changes that it refused
   * earlier.
   */
  followAgain(): Promise<void> {
    return this.#serial.run(async () => this.#state && this.#follow(this.#state));
  }

  /** Waits for adoptions in progress. Later states are rejected with SHUTTING_DOWN. */
  close(): Promise<void> {
    this.#follow = () =>
      Promise.reject(themisError('SHUTTING_DOWN', { message: 'the server is stopping' }));
    return this.#serial.run(() => Promise.resolve());
  }
}
