import type { Prng } from '@themisdb/base';
import type { OpenDataOptions } from '@themisdb/server/node';
import { openWal, type Wal } from '@themisdb/wal';
import type { NodeEnv } from './node-env.ts';
import { SlowEngine } from './slow-engine.ts';

export interface MachineOptions {
  readonly id: number;
  readonly env: NodeEnv;
  readonly prng: Prng;
  /** The longest duration of an engine write. */
  readonly engineMs: number;
  /** Whether a full disk also affects the engine. */
  readonly isEngineOnDisk: boolean;
  readonly segmentBytes: number;
  /** The size of the apply buffer. By default, it is drawn at each start. */
  readonly drainOperations?: number | undefined;
}

/** A simulated machine, whose disk and engine outlive the server processes that it runs. */
export abstract class Machine {
  readonly id: number;
  readonly env: NodeEnv;
  readonly #options: MachineOptions;
  #engine: SlowEngine;
  #life = 0;
  #isRunning = false;

  constructor(options: MachineOptions) {
    this.#options = options;
    this.id = options.id;
    this.env = options.env;
    this.#engine = this.#makeEngine();
  }

  get engine(): SlowEngine {
    return this.#engine;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** Changes whenever a process starts or ends. */
  get life(): number {
    return this.#life;
  }

  /** Ends the process. Unsynced files survive a kill, but the engine may lose what it kept in memory. */
  stop(how: 'kill' | 'power failure'): void {
    const { env, prng } = this.#options;
    if (this.#isRunning) this.disconnect(how);
    this.#life++;
    this.#isRunning = false;
    env.timers.crash();
    env.scheduler.resume();
    if (how === 'kill') env.disk.kill();
    else env.disk.crash(prng);
    const isFlushed = how === 'kill' && prng.chance(0.5);
    this.#engine = isFlushed ? this.#engine.crashFlushed(prng) : this.#engine.crash(prng);
  }

  /** Replaces the disk by an empty one. */
  wipe(): void {
    this.stop('power failure');
    this.env.disk = this.env.makeDisk();
    this.#engine = this.#makeEngine();
  }

  /** Begins a process, and returns the devices on which the server opens its data. */
  protected boot(): Pick<
    OpenDataOptions,
    'env' | 'log' | 'openEngine' | 'openLog' | 'drainOperations'
  > {
    const { env, prng, segmentBytes } = this.#options;
    this.#isRunning = true;
    this.#life++;
    return {
      env,
      log: env.log,
      drainOperations: this.#options.drainOperations ?? prng.pick([1, 8, 60, 1000]),
      openEngine: () => Promise.resolve(this.#engine),
      openLog: async () =>
        this.wrapLog(
          await openWal(env, { directory: 'log', segmentBytes, firstSegmentBytes: 16 * 1024 }),
        ),
    };
  }

  protected abstract wrapLog(wal: Wal): Wal | Promise<Wal>;

  /** Cuts the ending process off from its peers and clients. */
  protected abstract disconnect(how: 'kill' | 'power failure'): void;

  #makeEngine(): SlowEngine {
    const { env, prng, engineMs, isEngineOnDisk } = this.#options;
    return new SlowEngine({
      scheduler: env.scheduler,
      prng,
      writeMs: engineMs,
      isFull: () => isEngineOnDisk && env.disk.freeBytes() <= 0,
      onChange: (what) => env.note(`engine ${what}`),
    });
  }
}
