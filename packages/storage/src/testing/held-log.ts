import type { CommandLog, LogEntry, Proposed, StateMachine } from '../contract/command-log.ts';
import { openMachine, type OpenMachineOptions } from '../open.ts';
import { OneShard } from './one-shard.ts';

/** An in-memory log for one replica, whose commit index is controlled by the test. */
export class HeldLog implements CommandLog {
  readonly #machine: StateMachine;
  /** Proposed, and not yet committed. */
  held: LogEntry[] = [];
  /** Whether new entries are held back. While this is false, they are committed immediately. */
  isHeld = false;
  term = 1;
  nextIndex: number;
  /** The last index that may be truncated. */
  released = 0;
  failure: unknown;

  constructor(machine: StateMachine) {
    this.#machine = machine;
    this.nextIndex = machine.applied.index + 1;
  }

  propose(datas: readonly Uint8Array[]): Proposed {
    const { term } = this;
    for (const data of datas) this.held.push({ index: this.nextIndex++, term, data });
    if (!this.isHeld) {
      const entries = this.held.splice(0);
      void Promise.resolve().then(() => this.#machine.apply(entries));
    }
    return { type: 'taken', term };
  }

  schedule(propose: () => void): void {
    void Promise.resolve().then(propose);
  }

  /** Commits the entries that were held back, and stops holding new ones. */
  async commitHeld(): Promise<void> {
    this.isHeld = false;
    await this.#machine.apply(this.held.splice(0));
  }

  reserve(): Promise<void> | undefined {
    return undefined;
  }

  failed(cause: unknown): void {
    this.failure = cause;
  }

  release(index: number): Promise<void> {
    this.released = index;
    return Promise.resolve();
  }
}

export interface HeldStore {
  readonly store: OneShard;
  readonly machine: StateMachine;
  readonly log: HeldLog;
}

/** Opens a leader's store on a `HeldLog`. */
export async function openHeld(options: OpenMachineOptions): Promise<HeldStore> {
  const { store, machine } = await openMachine(options);
  const log = new HeldLog(machine);
  machine.attach(log);
  await machine.lead(log.term);
  return { store: new OneShard(store), machine, log };
}
