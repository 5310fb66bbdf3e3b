import { withApplyBuffer, type KvEngine } from '@themisdb/kv';
import { hasCode, InvariantError, type Prng } from '@themisdb/base';
import { firstReplicaOf, ShardAccess } from '@themisdb/cluster';
import { NodeReplicas, type Replica } from '@themisdb/replication';
import { equalArcs } from '@themisdb/sharding';
import { Coordinator } from '@themisdb/coordinator';
import { type Shard } from '@themisdb/storage';
import { openWal, type WalRecord } from '@themisdb/wal';
import type { CoverageCounters } from '../coverage/marks.ts';
import type { Settings } from '../config/settings.ts';
import { indexKinds, segmentLimits } from './index-kinds.ts';
import { stateOf } from './engine-state.ts';
import type { NodeEnv } from './node-env.ts';
import { SlowEngine } from './slow-engine.ts';
import { leaderWaitMs, NodeService, type ShardedNode } from './service.ts';
import { shardCallsOver } from './shard-calls.ts';
import { stackOf, type Violations } from './violation.ts';
import type { Watches } from './watches.ts';
import { entriesIn, hardStateIn, WatchedWal } from './watched-wal.ts';
import type { Endpoint, Network } from './network.ts';

const reopenMs = 300;

export interface NodeDeps {
  readonly id: number;
  /** The initial members, as listed in the node's configuration. */
  readonly members: readonly number[];
  readonly env: NodeEnv;
  readonly prng: Prng;
  readonly settings: Settings;
  readonly network: Network;
  readonly watches: Watches;
  readonly violations: Violations;
  readonly marks: CoverageCounters;
  readonly enginePrng: Prng;
  /** Whether the disk is full for these records. */
  readonly refusesAppend: (node: SimNode, records: readonly WalRecord[]) => boolean;
  /** Wraps a node's connection to a shard, to add invariant checks and faults. */
  readonly intercept: (shard: Shard, node: SimNode) => Shard;
  /** Called when the log or the state is damaged, so that the node cannot restart. */
  readonly onDamaged: (node: SimNode) => void;
}

/** A machine with a node process that can crash in various ways and be restarted. */
export class SimNode {
  readonly id: number;
  readonly env: NodeEnv;
  readonly #parts: NodeDeps;
  /** The engine as the running process sees it. */
  buffered: KvEngine | undefined;
  #engine: SlowEngine;
  readonly #engineFactor: number;
  #replicas: ReadonlyMap<number, Replica> = new Map();
  #service: NodeService | undefined;
  #end: Endpoint | undefined;
  #life = 0;
  #isRunning = false;
  /**
   * Identifies the process in which the WAL last failed. The node's processes are numbered from one restart
   * to the next.
   */
  #failedLife = 0;
  /** A sync was made to fail, so the replica is expected to stop. */
  mayFail = false;
  isDamaged = false;
  isGone = false;
  #isQuarantined = false;

  constructor(parts: NodeDeps) {
    this.#parts = parts;
    this.id = parts.id;
    this.env = parts.env;
    // Some machines are faster than others.
    this.#engineFactor = parts.enginePrng.chance(0.4) ? 0.05 : 1;
    this.#engine = this.#makeEngine();
  }

  /** The replica of each shard; none while the node is down or has not opened its data. */
  get replicas(): ReadonlyMap<number, Replica> {
    return this.#replicas;
  }

  /** The replica of shard 1. */
  get replica(): Replica | undefined {
    return this.#replicas.get(1);
  }

  /** The service that handles client requests. It is undefined whenever `replica` is undefined. */
  get service(): NodeService | undefined {
    return this.#service;
  }

  get engine(): SlowEngine {
    return this.#engine;
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  get life(): number {
    return this.#life;
  }

  start(): void {
    if (this.#isRunning || this.isGone) return;
    this.#isRunning = true;
    const life = ++this.#life;
    this.#open(life).catch((error: unknown) => {
      if (life === this.#life) this.#openFailed(error);
    });
  }

  /** Calls the replica once its process is running. Never settles if the process dies meanwhile. */
  ask<T>(work: (replica: Replica) => Promise<T>, shard: number = 1): Promise<T> {
    const life = this.#life;
    return new Promise((resolve, reject) => {
      this.env.scheduler.at(0, () => {
        const replica = this.#replicas.get(shard);
        if (life === this.#life && replica !== undefined) work(replica).then(resolve, reject);
      });
    });
  }

  /** Simulates a power failure. */
  crash(): void {
    this.#cease();
    this.env.disk.crash(this.env.prng);
    this.#engine = this.#engine.crash(this.env.prng);
  }

  /** Kills the process. Files that it wrote survive, but the engine may lose what it kept in memory. */
  kill(): void {
    this.#cease();
    this.env.disk.kill();
    const isFlushed = this.#parts.prng.chance(0.5);
    const { prng } = this.env;
    this.#engine = isFlushed ? this.#engine.crashFlushed(prng) : this.#engine.crash(prng);
  }

  /** Stops the replicas permanently, while the process keeps running. */
  quarantine(): void {
    this.#isQuarantined = true;
    for (const replica of this.#replicas.values()) replica.quarantine(new Error('quarantined'));
  }

  wipe(): void {
    this.crash();
    this.env.disk = this.env.makeDisk();
    this.#engine = this.#makeEngine();
    this.mayFail = false;
    this.#parts.watches.forget(this.id);
  }

  #makeEngine(): SlowEngine {
    const { settings, enginePrng: prng } = this.#parts;
    const { scheduler } = this.env;
    return new SlowEngine({
      scheduler,
      prng,
      writeMs: settings.engineMs * this.#engineFactor,
      isFull: () => settings.fullEngine > 0 && this.env.disk.freeBytes() <= 0,
      onChange: (what) => this.env.note(`engine ${what}`),
    });
  }

  #cease(): void {
    this.#life++;
    this.#isRunning = false;
    this.#parts.watches.down(this.id);
    this.#replicas = new Map();
    this.#service = undefined;
    if (this.#end !== undefined) this.#parts.network.disconnect(this.#end);
    this.#end = undefined;
    this.env.timers.crash();
    this.env.scheduler.resume();
  }

  async #open(life: number): Promise<void> {
    const { id, settings, network, watches, members, marks, refusesAppend } = this.#parts;
    const env = this.env;
    const inner = await openWal(env, {
      directory: 'wal',
      segmentBytes: settings.segmentKb * 1024,
      firstSegmentBytes: 16 * 1024,
    });
    for (const [shard, watch] of watches.byShard) {
      watch.logOpened(id, await entriesIn(inner, shard), await hardStateIn(inner, shard));
      watch.stateTaken(id, (await stateOf(this.#engine, shard)).index);
    }
    const watched = [...watches.byShard.values()];
    const ledgers = watched.map((watch) => watch.node(id).ledger);
    const wal = new WatchedWal(inner, ledgers, {
      append: () => watched.forEach((watch) => watch.written(id)),
      replaced: () => marks.hit('entries replaced in a log'),
      refuses: (records) => refusesAppend(this, records),
    });
    const end = network.connect(id, env.scheduler);
    this.#end = end;
    const drainOperations = this.#parts.enginePrng.pick([1, 8, 60, 1000]);
    this.buffered = withApplyBuffer(this.#engine, { timers: env.timers, drainOperations });
    const opening = new NodeReplicas({
      env,
      engine: this.buffered,
      wal,
      nodeId: id,
      transport: end.transport,
      snapshotBytesPerSecond: settings.snapshotKbPerSecond * 1000,
      snapshotChunkBytes: settings.snapshotKbPerSecond < 1000 ? 16 * 1024 : undefined,
      logCacheBytes: settings.logCacheKb * 1024,
      // Limit the message size, so that the parts of a split command are sent and applied separately.
      messageBytesMax: settings.partBytes === 0 ? undefined : settings.partBytes,
      applyingBytesMax: settings.partBytes === 0 ? undefined : 4 * settings.partBytes,
      timing: { leaseMs: settings.leaseMs },
      pageCacheBytes: 1024 * 1024,
    });
    const shards = [...watches.byShard.keys()];
    const opened = await Promise.all(
      shards.map((shard) =>
        opening.open({
          shard,
          members,
          checkpointBytes: settings.checkpointKb * 1024,
          partBytesMax: settings.partBytes === 0 ? undefined : settings.partBytes,
          indexKinds,
          segmentLimits,
          initialRanges:
            members.length > 0 || shards.length === 1
              ? equalArcs(shards.length).rangesOf(shard)
              : [],
        }),
      ),
    );
    if (life !== this.#life) return;
    const replicas = new Map(shards.map((shard, i) => [shard, opened[i]!]));
    for (const [shard, replica] of replicas) {
      const watch = watches.of(shard);
      watch.replicaOpened(id, replica);
      replica.onRoleChange((status) => {
        if (life === this.#life) watch.role(id, status.role, status.term, status.commitIndex);
      });
    }
    this.#replicas = replicas;
    this.#service = new NodeService(replicas.get(1)!, env, {
      passOn: (node, ask) => network.call(end, node, ask),
      ...this.#coordinate(end, replicas),
    });
    end.service = this.#service;
  }

  /** Opens the coordinator over all shards, as the server does. */
  #coordinate(end: Endpoint, replicas: ReadonlyMap<number, Replica>): ShardedNode {
    const { env } = this;
    const { network, intercept } = this.#parts;
    const nodes = shardCallsOver(network, end, env);
    const access = new ShardAccess({ env, nodes, replicas, leaderWaitMs });
    const store = new Coordinator({
      env,
      map: equalArcs(replicas.size),
      shards: new Map([...access.shards].map(([id, shard]) => [id, intercept(shard, this)])),
      stores: new Map([...replicas].map(([shard, replica]) => [shard, replica.store])),
      firstReplica: firstReplicaOf(replicas.get(1)!, leaderWaitMs),
    });
    return { store, access };
  }

  #openFailed(error: unknown): void {
    const { violations, marks, onDamaged } = this.#parts;
    if (hasCode(error, 'LOG_CORRUPT', 'DATA_CORRUPT') && this.isDamaged) {
      marks.hit('damaged log refused');
      this.kill();
      onDamaged(this);
      return;
    }
    if (
      error instanceof InvariantError ||
      !hasCode(error, 'DISK_FULL', 'DISK_IO', 'STORE_FAILED')
    ) {
      violations.report('a node can reopen its data', `node ${this.id}: ${stackOf(error)}`);
      return;
    }
    marks.hit('opened only at the second try');
    this.kill();
    const life = this.#life;
    this.env.scheduler.at(reopenMs, () => {
      if (life === this.#life) this.start();
    });
  }

  /** Checks the messages that the node logs. */
  logged(message: string, fields: Readonly<Record<string, unknown>>): void {
    const { watches, marks, violations, id } = this.#parts;
    const shard = fields['shard'] as number;
    if (message === 'a snapshot was installed') {
      const index = fields['index'] as number;
      watches.of(shard).installed(id, index);
      marks.hit(this.replica === undefined ? 'install resumed after a crash' : message);
    } else if (message === 'the group has a new replica on this node') {
      watches.of(shard).replicaChanged(id);
      if (fields['before'] !== 0) marks.hit('a node that was removed is a member again');
    } else if (message === 'membership changed') {
      const outgoing = fields['votersOutgoing'] as readonly number[];
      marks.hit(outgoing.length > 0 ? 'joint membership' : message);
    } else if (message === 'the replica stopped') {
      if (this.#isQuarantined) return;
      // If a sync has failed too, that is taken as the cause, because the flipped bit may be in unused data.
      if (this.isDamaged && !this.mayFail) {
        // The replica restarted without its data, and received messages meant for the replica that had
        // the data.
        marks.hit('a replica without its data stopped itself');
        return;
      }
      if (fields['isBug'] === true || !this.mayFail) {
        violations.report('a replica stops only when its disk fails', String(fields['error']));
        return;
      }
      marks.hit('a replica stopped after a failed sync');
      // A failed sync stops all replicas of the node, but the node must be restarted only once.
      if (this.#failedLife === this.#life) return;
      this.#failedLife = this.#life;
      this.#restartSoon();
    } else if (markedLines.has(message)) marks.hit(message);
  }

  #restartSoon(): void {
    const life = this.#life;
    this.env.scheduler.at(reopenMs, () => {
      if (life !== this.#life) return;
      this.mayFail = false;
      if (this.#parts.prng.chance(0.5)) this.crash();
      else this.kill();
      this.start();
    });
  }
}

const markedLines: ReadonlySet<string> = new Set([
  'a replica has lost its data and is ignored; remove its node and add it again',
  'the log has no space left; trying again',
  'a snapshot could not be fetched',
  'the event loop stalled; transferring leadership',
  'resuming an index build',
  'cut an incomplete batch off the end of the log',
  'lost leadership',
]);
