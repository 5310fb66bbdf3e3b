import { readTextFile, replaceTextFile, Serial, type Disk } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import { tryClusterState, type ClusterState } from './cluster-state.ts';

const file = 'cluster.json';

/** The newest state of the cluster that this node has heard of. */
export class StateCopy {
  /** Makes the node follow a newer state. It runs before the copy is kept, and again if that fails. */
  follow: (state: ClusterState) => Promise<void> = () => Promise.resolve();
  readonly #disk: Disk | undefined;
  readonly #serial = new Serial();
  #state: ClusterState | undefined;

  /** Without a disk, the copy is lost with the process. */
  constructor(disk?: Disk, state?: ClusterState) {
    this.#disk = disk;
    this.#state = state;
  }

  /** FORMAT_UNKNOWN. */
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

  /** Takes over a state if it is newer. MEMBER_CHANGE_REFUSED for that of another cluster. */
  adopt(state: ClusterState): Promise<void> {
    return this.#serial.run(async () => {
      const { uuid = state.uuid, version = 0 } = this.#state ?? {};
      if (uuid !== state.uuid)
        throw themisError('MEMBER_CHANGE_REFUSED', {
          message:
            'the node has the data of another cluster of the same name: start it in an empty folder, with cluster.join',
        });
      if (state.version <= version) return;
      await this.follow(state);
      if (this.#disk !== undefined) await replaceTextFile(this.#disk, file, JSON.stringify(state));
      this.#state = state;
    });
  }

  /** Makes the node follow the state that it has once more, as it may accept now what it has refused. */
  followAgain(): Promise<void> {
    return this.#serial.run(async () => this.#state && this.follow(this.#state));
  }

  /** Resolves when nothing is being adopted. Later states are refused with SHUTTING_DOWN. */
  close(): Promise<void> {
    this.follow = () =>
      Promise.reject(themisError('SHUTTING_DOWN', { message: 'the server is stopping' }));
    return this.#serial.run(() => Promise.resolve());
  }
}
