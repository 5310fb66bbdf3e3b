import { isThemisError, type DiskFile, type Env, type TimerHandle } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import type { NodeReplicas } from '@themisdb/replication';

export interface DiskHealthDeps {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log' | 'disk'>;
  readonly host: Pick<
    NodeReplicas,
    'isLogStalled' | 'waitingApply' | 'setDiskStalled' | 'replicas'
  >;
  /** Whether the disk is too full for the engine, which then waits for space and not for the disk. */
  readonly isFull: () => boolean;
  /** The duration of a stall after which the replicas are stopped; 0 for never. */
  readonly stallMsMax: number;
}

/** Begins the failure of the replicas that were stopped. */
export const diskStalled = 'the disk has stalled';

const checkMs = 1000;
const probeFile = 'disk-probe';
const probeBytes = new Uint8Array(512);
const probesKept = 5;

/** The operations that are watched, and the seconds after which each counts as stalled. */
const stalledAfter = {
  'a write to the log': 8,
  'a test write': 10,
  // A read may queue behind others, or step over many deleted keys.
  'a read': 20,
  // The engine also holds writes back while it catches up with its own work.
  'a write to the storage engine': 30,
} as const;
type Operation = keyof typeof stalledAfter;

/**
 * Finds out whether the node's disk hangs or is slow. A node with a stalled disk is not ready, refuses statements and
 * gives up its leaderships. It recovers as soon as the disk responds. If that takes `stallMsMax`, its replicas are stopped,
 * which ends a server and closes an embedded database.
 *
 * A stall is counted in checks, between which the event loop has polled for I/O. So neither a blocked event loop nor a
 * suspended machine is mistaken for one.
 */
export class DiskHealth {
  /** Says what the node is waiting for, while its disk is stalled. */
  stall: string | undefined;
  readonly #deps: DiskHealthDeps;
  /** For each operation that is in progress, its identity and the number of checks that have seen it. */
  readonly #waits = new Map<Operation, { readonly id: unknown; seconds: number }>();
  readonly #listeners: (() => void)[] = [];
  #isProbeWanted = (): boolean => false;
  #probe: Promise<void> | undefined;
  #file: DiskFile | undefined;
  #probesMs: number[] = [];
  #timer: TimerHandle | undefined;
  #isClosed = false;

  constructor(deps: DiskHealthDeps) {
    this.#deps = deps;
    this.#schedule();
  }

  /** The shortest of the last test writes, so that a single slow one, or a busy event loop, does not count. */
  get syncMs(): number | undefined {
    return this.#probesMs.length < probesKept ? undefined : Math.round(Math.min(...this.#probesMs));
  }

  /**
   * Makes a durable test write every second while `isWanted`. It finds a hanging disk on a node that is idle, and
   * it lets nodes compare their disks.
   */
  probeWhile(isWanted: () => boolean): void {
    this.#isProbeWanted = isWanted;
  }

  /** Calls the listener whenever a stall begins. */
  onStall(listener: () => void): void {
    this.#listeners.push(listener);
  }

  /** Does not wait for the disk. */
  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    Promise.resolve(this.#probe)
      .then(() => this.#file?.close())
      .catch(() => undefined);
  }

  #schedule(): void {
    const { timers } = this.#deps.env;
    // oxlint-disable-next-line no-restricted-properties
    this.#timer = timers.after(checkMs, () => void timers.yield().then(() => this.#check()));
  }

  #check(): void {
    if (this.#isClosed) return;
    const { env, host, isFull, stallMsMax } = this.#deps;
    this.#note('a write to the log', host.isLogStalled || undefined);
    this.#note('a read', env.disk.pendingReads?.oldest);
    this.#note('a test write', this.#probe);
    this.#note('a write to the storage engine', isFull() ? undefined : host.waitingApply);
    const stalled = [...this.#waits].find(([name, { seconds }]) => seconds >= stalledAfter[name]);
    this.#setStall(stalled && `${stalled[0]} has been waiting for ${stalled[1].seconds} s`);
    if (stalled !== undefined && stallMsMax > 0 && stalled[1].seconds * checkMs >= stallMsMax)
      return this.#stopReplicas();
    if (this.#probe === undefined && this.#isProbeWanted())
      this.#probe = this.#runProbe().finally(() => (this.#probe = undefined));
    this.#schedule();
  }

  #note(operation: Operation, id: unknown): void {
    const wait = this.#waits.get(operation);
    if (id === undefined) this.#waits.delete(operation);
    else if (wait?.id === id) wait.seconds++;
    else this.#waits.set(operation, { id, seconds: 0 });
  }

  #setStall(stall: string | undefined): void {
    const { env, host } = this.#deps;
    const isChanged = (stall === undefined) !== (this.stall === undefined);
    this.stall = stall;
    if (!isChanged) return;
    host.setDiskStalled(stall !== undefined);
    if (stall === undefined) return env.log.write('info', 'the disk responds again');
    env.log.write('error', 'the disk has stalled; statements are refused', { reason: stall });
    for (const listener of this.#listeners) listener();
  }

  #stopReplicas(): void {
    const error = themisError('DISK_IO', { message: `${diskStalled}: ${this.stall}` });
    for (const replica of this.#deps.host.replicas.values()) replica.quarantine(error);
  }

  async #runProbe(): Promise<void> {
    const { disk, clock } = this.#deps.env;
    try {
      this.#file ??= await disk.open(probeFile, { create: true });
      const startMs = clock.monotonicMs();
      await this.#file.writeDurably(0, probeBytes);
      this.#probesMs = [...this.#probesMs, clock.monotonicMs() - startMs].slice(-probesKept);
    } catch (error) {
      // A disk that is full or reports errors does respond. The log and the engine deal with those.
      if (!isThemisError(error)) throw error;
    }
  }
}
