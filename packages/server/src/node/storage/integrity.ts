import { Cancellation, isThemisError, type Env, type TimerHandle } from '@themisdb/base';
import type { KvEngine } from '@themisdb/kv';
import { themisError, type DamageBody, type IntegrityBody } from '@themisdb/protocol';
import type { NodeReplicas } from '@themisdb/replication';
import { shardName } from '@themisdb/sharding';

export interface ScrubOptions {
  /** The time between two scrubs. With 0, they run only on request. */
  readonly scrubEveryMs: number;
  readonly scrubBytesPerSecond: number;
}

/** A node that is restarted often must still be scrubbed. */
const firstScrubMsMax = 3_600_000;
const retryMs = 1000;
const listedMax = 100;

/** Scrubs the files of a node, lists their damage, and stops the node for a rebuild if RocksDB's files have any. */
export class Integrity {
  readonly #env: Env;
  readonly #options: ScrubOptions;
  readonly #closing = new Cancellation();
  #opened: { readonly engine: KvEngine; readonly host: NodeReplicas } | undefined;
  #engineDamage: Error | undefined;
  #scrubbing: Promise<void> | undefined;
  #scrubbedMs: number | undefined;
  #scrubTimer: TimerHandle | undefined;
  #rebuildTimer: TimerHandle | undefined;

  constructor(
    env: Env,
    options: ScrubOptions = { scrubEveryMs: 0, scrubBytesPerSecond: Infinity },
  ) {
    this.#env = env;
    this.#options = options;
  }

  start(engine: KvEngine, host: NodeReplicas): void {
    this.#opened = { engine, host };
    this.#scrubAfter(Math.min(this.#options.scrubEveryMs, firstScrubMsMax));
  }

  /** Takes a report from this node's RocksDB. Damage that prevents the start is handled by `openOrRebuild`. */
  noteEngineDamage(error: Error): void {
    if (this.#opened === undefined || this.#engineDamage !== undefined || this.#closing.aborted)
      return;
    this.#engineDamage = error;
    this.#env.log.write('error', 'a file of the engine is damaged', { reason: error.message });
    this.#stopForRebuild();
  }

  status(): IntegrityBody {
    const { damage } = this.#opened!.host;
    const found = new Map<string, DamageBody>();
    if (this.#engineDamage !== undefined)
      found.set('', { data: 'RocksDB', file: 'state', is_lost: true });
    for (const { name, namespace, shard, path, isLost, isDropped } of damage.reports()) {
      const key = `${shard} ${namespace} ${name}`;
      if (!isDropped && (isLost || !found.has(key)))
        found.set(key, {
          data: name,
          namespace,
          shard_id: shardName(shard),
          file: path,
          is_lost: isLost,
        });
    }
    return {
      damage: [...found.values()].slice(0, listedMax),
      repairs: damage.repairs,
      is_scrubbing: this.#scrubbing !== undefined,
      scrubbed_ms: this.#scrubbedMs,
    };
  }

  /** Begins a scrub, unless one is running. */
  scrub(): void {
    this.#scrubTimer?.cancel();
    this.#scrubbing ??= this.#scrub().finally(() => {
      this.#scrubbing = undefined;
      this.#scrubAfter(this.#options.scrubEveryMs);
    });
  }

  async close(): Promise<void> {
    this.#closing.abort(themisError('SHUTTING_DOWN', { message: 'the database is closing' }));
    this.#scrubTimer?.cancel();
    this.#rebuildTimer?.cancel();
    await this.#scrubbing;
  }

  #scrubAfter(delayMs: number): void {
    if (delayMs > 0 && !this.#closing.aborted)
      this.#scrubTimer = this.#env.timers.after(delayMs, () => this.scrub());
  }

  async #scrub(): Promise<void> {
    const { timers, clock, log } = this.#env;
    try {
      await this.#opened!.engine.scrub?.((bytes) =>
        timers.sleep((1000 * bytes) / this.#options.scrubBytesPerSecond, this.#closing.signal),
      );
      this.#scrubbedMs = Math.round(clock.nowMs());
    } catch (error) {
      if (!isThemisError(error)) throw error;
      if (!this.#closing.aborted)
        log.write('warn', 'a scrub has failed', { reason: error.message });
    }
  }

  /** As long as its peers could not replace it, the node serves what it can read. */
  #stopForRebuild(): void {
    const { host } = this.#opened!;
    if (host.hasHealthyPeers)
      for (const replica of host.replicas.values()) replica.quarantine(this.#engineDamage);
    else this.#rebuildTimer = this.#env.timers.after(retryMs, () => this.#stopForRebuild());
  }
}
