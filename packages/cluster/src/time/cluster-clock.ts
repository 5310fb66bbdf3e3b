import { failShared } from '@themisdb/base/shared-state';
import {
  isThemisError,
  maxClockOffsetMsDefault,
  Serial,
  type Clock,
  type ClusterTime,
  type Disk,
  type Env,
  type TimerHandle,
} from '@themisdb/base';
import { disagreementMs, estimateTime, type Sample } from './cluster-time.ts';
import { RetentionHold } from './retention-hold.ts';

/** The clock values that a node reports to its peers. */
export interface ClockReading {
  readonly wallMs: number;
  readonly clusterMs: number;
  /**
   * The time that the node uses to decide which data has expired. Absent until a new node has learned the
   * time.
   */
  readonly retentionMs?: number | undefined;
  /**
   * How much longer the node must run before it trusts a forward jump of the time, or 0 if there was no jump.
   * See `RetentionHold`.
   */
  readonly holdRemainingMs: number;
}

/** The other servers of the cluster. */
export interface ClockPeers {
  /** The node ids of the other servers. Empty if this server is alone. */
  servers(): readonly number[];
  /** @throws CONNECTION_FAILED, REQUEST_TIMEOUT */
  read(node: number, deadlineMs: number): Promise<ClockReading>;
}

export interface ClusterClockOptions {
  /** `env.clock` is the machine's own clock. */
  readonly env: Pick<Env, 'clock' | 'timers' | 'random' | 'log'>;
  /** Undefined if the node keeps no data on disk. */
  readonly disk: Disk | undefined;
  readonly peers?: ClockPeers | undefined;
  readonly maxOffsetMs?: number | undefined;
}

const sampleEveryMs = 1000;
/**
 * The sampling interval until the first sample arrives. It is short, because the node cannot lead any
 * shard before then.
 */
const firstSampleEveryMs = 100;
const samplesMax = 6;
const saveEveryMs = 60_000;
/** If cluster time is this close to the wall clock, the wall clock is used, to avoid rounding errors. */
const roundingMs = 5;
/**
 * Retention is held back after every gap in time, but only a gap that suggests a wrong clock is worth a warning. Downtime
 * explains a far longer one than a jump of the clock while the node runs.
 */
const warnedGapMs = { running: 3_600_000, starting: 90 * 24 * 3_600_000 };

/**
 * The clock of a node: its `nowMs` is **cluster time**, which hybrid clocks, read timestamp limits and expiry
 * use in place of the machine's wall clock.
 *
 * Every second the node samples the wall clocks of up to six other servers and sets cluster time to the
 * median (`cluster-time.ts`). Between samples it runs on the monotonic clock, so a jump of the wall clock has
 * no effect. Setting the time requires a sample from a peer. A server without peers uses its wall clock.
 * If most clocks are wrong, or a lone server has a wrong clock, `RetentionHold` prevents data from expiring
 * early.
 *
 * @example
 * const clock = await ClusterClock.open({ env, disk: env.disk, peers });
 * const { store } = await openMachine({ ...options, env: { ...env, clock } });
 * await clock.start();
 */
export class ClusterClock implements Clock, ClusterTime {
  readonly cluster: ClusterTime = this;
  readonly maxOffsetMs: number;
  readonly #options: ClusterClockOptions;
  readonly #machine: Clock;
  readonly #hold: RetentionHold;
  readonly #saves = new Serial();
  /** Cluster time when the monotonic clock was 0. Undefined while the wall clock is used. */
  #originMs: number | undefined;
  #isAlone = true;
  #isTied = false;
  /**
   * Whether this node has no saved clock state, and has not yet learned whether its peers have a
   * retention hold.
   */
  #isNew: boolean;
  #savedMs = Number.NEGATIVE_INFINITY;
  #logged = { isOffset: false, isHeld: false, isSet: false };
  #timer: TimerHandle | undefined;
  #isRunning = false;

  private constructor(options: ClusterClockOptions, hold: RetentionHold) {
    this.#options = options;
    this.#machine = options.env.clock;
    this.#hold = hold;
    this.#isNew = hold.trustedMs(0) === undefined;
    this.maxOffsetMs = options.maxOffsetMs ?? maxClockOffsetMsDefault;
  }

  /**
   * Loads the saved `RetentionHold` and samples the peers' clocks once. Writes nothing to disk.
   *
   * @throws FORMAT_UNKNOWN
   */
  static async open(options: ClusterClockOptions): Promise<ClusterClock> {
    const hold = await RetentionHold.open(options.disk, options.env.clock.monotonicMs());
    const clock = new ClusterClock(options, hold);
    await clock.#sample();
    clock.#review();
    return clock;
  }

  /** Starts sampling and saving. The caller must hold the lock of the data folder. */
  async start(): Promise<void> {
    this.#isRunning = true;
    this.#schedule();
    await this.#saveOrLog();
  }

  async close(): Promise<void> {
    if (!this.#isRunning) return;
    this.#isRunning = false;
    this.#timer?.cancel();
    await this.#saveOrLog();
  }

  nowMs(): number {
    const wallMs = this.#machine.nowMs();
    if (this.#originMs === undefined) return wallMs;
    const clusterMs = this.#originMs + this.#machine.monotonicMs();
    return Math.abs(wallMs - clusterMs) <= roundingMs ? wallMs : Math.floor(clusterMs);
  }

  monotonicMs(): number {
    return this.#machine.monotonicMs();
  }

  get isSet(): boolean {
    return this.#isAlone || this.#originMs !== undefined;
  }

  retentionMs(): number {
    const nowMs = this.nowMs();
    const trustedMs = this.#hold.trustedMs(this.monotonicMs());
    if (trustedMs === undefined) return this.isSet ? nowMs : 0;
    return Math.min(nowMs, Math.ceil(trustedMs));
  }

  /** How far the wall clock is ahead of cluster time; negative if it is behind. */
  get offsetMs(): number {
    return this.#originMs === undefined ? 0 : this.#machine.nowMs() - this.nowMs();
  }

  /** Whether the wall clock differs from cluster time by more than the maximum offset. */
  get isOffset(): boolean {
    return Math.abs(this.offsetMs) > this.maxOffsetMs;
  }

  /**
   * How far the time by which data expires lags behind cluster time. A lag of less than a minute, which is
   * normal after a restart, is reported as 0.
   */
  get heldMs(): number {
    const gapMs = this.nowMs() - (this.#hold.trustedMs(this.monotonicMs()) ?? Infinity);
    return gapMs > disagreementMs ? Math.round(gapMs) : 0;
  }

  read(): ClockReading {
    const [clusterMs, monotonicMs] = [this.nowMs(), this.monotonicMs()];
    return {
      wallMs: this.#machine.nowMs(),
      clusterMs,
      retentionMs: this.#hold.trustedMs(monotonicMs) === undefined ? undefined : this.retentionMs(),
      holdRemainingMs: this.heldMs && Math.ceil(this.#hold.remainingMs(clusterMs, monotonicMs)),
    };
  }

  /**
   * Ends a hold on retention, because an operator has confirmed that cluster time is correct. Does nothing
   * while cluster time is not set.
   *
   * @throws DISK_FULL, DISK_IO if the confirmation was not saved, so that the hold returns after a restart.
   */
  async confirm(): Promise<void> {
    if (!this.isSet) return;
    this.#hold.trust(this.nowMs(), this.monotonicMs());
    this.#logChanges();
    if (this.#isRunning) await this.#save();
  }

  #schedule(): void {
    const delayMs = this.isSet ? sampleEveryMs : firstSampleEveryMs;
    this.#timer = this.#options.env.timers.after(
      delayMs,
      () => void this.#round().catch(failShared),
    );
  }

  async #round(): Promise<void> {
    await this.#sample();
    if (!this.#isRunning) return;
    this.#review();
    this.#schedule();
    if (this.monotonicMs() - this.#savedMs >= saveEveryMs) await this.#saveOrLog();
  }

  async #sample(): Promise<void> {
    const { env, peers } = this.#options;
    const servers = [...(peers?.servers() ?? [])];
    this.#isAlone = servers.length === 0;
    const pick = (count: number): number => Math.floor(env.random.float() * count);
    while (servers.length > samplesMax) servers.splice(pick(servers.length), 1);
    const read = await Promise.all(servers.map((node) => this.#read(node)));
    // Until the time is set, an imprecise sample is better than none.
    const slowestMs = this.#originMs === undefined ? Infinity : this.maxOffsetMs;
    const samples = read
      .flat()
      .filter(({ sentMs, receivedMs }) => receivedMs - sentMs <= slowestMs);
    if (this.#isAlone) [this.#originMs, this.#isTied] = [undefined, false];
    if (samples.length === 0) return;
    const ownOriginMs = this.#machine.nowMs() - this.monotonicMs();
    const estimate = estimateTime(ownOriginMs, samples, this.#originMs);
    this.#originMs = estimate.originMs;
    this.#isTied = estimate.isTied;
    if (this.#isNew && !estimate.isTied) this.#adoptHold(samples);
  }

  async #read(node: number): Promise<(Sample & ClockReading)[]> {
    const sentMs = this.monotonicMs();
    try {
      const reading = await this.#options.peers!.read(node, sampleEveryMs);
      return [{ ...reading, sentMs, receivedMs: this.monotonicMs() }];
    } catch (error) {
      if (!isThemisError(error)) throw error;
      return [];
    }
  }

  /**
   * Adopts the peers' retention hold, so that a newly joined node does not delete data that they still
   * retain.
   */
  #adoptHold(peers: readonly ClockReading[]): void {
    this.#isNew = false;
    const held = peers.filter(({ holdRemainingMs }) => holdRemainingMs > 0);
    const heldMs = held.map(({ retentionMs = Infinity }) => retentionMs);
    this.#hold.trust(Math.min(this.nowMs(), ...heldMs), this.monotonicMs());
    this.#savedMs = Number.NEGATIVE_INFINITY;
  }

  #review(): void {
    const [nowMs, monotonicMs] = [this.nowMs(), this.monotonicMs()];
    // If no majority of clocks agrees, the earlier time was chosen, and it may be too early. Do not move the
    // trusted time back to it, or the later correction would look like a suspicious forward jump.
    const isDoubtful = this.#isTied && nowMs < (this.#hold.trustedMs(monotonicMs) ?? Infinity);
    if (this.isSet && !isDoubtful && this.#hold.remainingMs(nowMs, monotonicMs) === 0)
      this.#hold.trust(nowMs, monotonicMs);
    this.#logChanges();
  }

  #logChanges(): void {
    const { log } = this.#options.env;
    const { isOffset, offsetMs, heldMs, maxOffsetMs } = this;
    const isHeld = this.isSet && heldMs > 0;
    if (isOffset && !this.#logged.isOffset) {
      const message =
        'the clock of this machine differs from cluster time, which is used instead; check its time synchronization';
      log.write('warn', message, { offsetMs, maxOffsetMs });
    } else if (!isOffset && this.#logged.isOffset)
      log.write('info', 'the clock of this machine agrees with cluster time again');
    if (isHeld && !this.#logged.isHeld) {
      const message =
        'the time has moved forward, by downtime or a wrong clock, so retention is held back; if the time is correct, wait or run themisdb clock confirm';
      const isSuspect = heldMs > warnedGapMs[this.#logged.isSet ? 'running' : 'starting'];
      log.write(isSuspect ? 'warn' : 'debug', message, {
        jumpMs: heldMs,
        remainingMs: this.read().holdRemainingMs,
      });
    } else if (!isHeld && this.#logged.isHeld)
      log.write('debug', 'the hold on retention has ended');
    this.#logged = { isOffset, isHeld, isSet: this.isSet };
  }

  #save(): Promise<void> {
    const { disk } = this.#options;
    this.#savedMs = this.monotonicMs();
    return this.#saves.run(async () => disk && this.#hold.save(disk, this.monotonicMs()));
  }

  /**
   * Saves the `RetentionHold`. A failure is only logged, because it merely delays the expiry of data after
   * the next start.
   */
  async #saveOrLog(): Promise<void> {
    try {
      await this.#save();
    } catch (error) {
      if (!isThemisError(error)) throw error;
      this.#options.env.log.write('debug', 'cannot save the time', { reason: error.message });
    }
  }
}
