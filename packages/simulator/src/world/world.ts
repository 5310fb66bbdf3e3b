import { crc32c, probes, Prng, utf8Encode } from '@themisdb/base';
import { loadTokenHash } from '@themisdb/sharding';
import type { Replica } from '@themisdb/replication';
import type { LogEntry, ShardStore } from '@themisdb/storage';
import type { WalRecord } from '@themisdb/wal';
import { SimNetwork, SimScheduler, Trace } from '@themisdb/testing';
import { CoverageCounters } from '../coverage/marks.ts';
import type { Settings } from '../config/settings.ts';
import { CommitFaults } from './commit-faults.ts';
import { stateOf } from './engine-state.ts';
import { makeNodeEnv, tailLines } from './node-env.ts';
import { WatchedServer } from './watched-server.ts';
import { Requests } from './requests.ts';
import { ShardInvariants } from './shard-invariants.ts';
import { Violations } from './violation.ts';
import { Watches } from './watches.ts';
import { Network } from './network.ts';

// Compile the WebAssembly first: simulated time would not wait for it.
await loadTokenHash();

/**
 * The maximum number of ReadIndex rounds that one node may retry within an election timeout. Normal
 * client sessions need far fewer.
 */
const roundRetriesMax = 16;
const roundsWindowMs = 1000;
const epochMs = 1_767_225_600_000;

/**
 * The simulated cluster: the nodes, the network and the checks. Everything in it is determined by the
 * seed.
 */
export class World {
  readonly settings: Settings;
  readonly scheduler: SimScheduler = new SimScheduler();
  readonly trace: Trace = new Trace(tailLines);
  readonly marks: CoverageCounters = new CoverageCounters();
  readonly violations: Violations = new Violations();
  readonly requests: Requests = new Requests();
  /** The shard numbers, which start at 1. */
  readonly shards: readonly number[];
  readonly watches: Watches;
  readonly network: Network;
  readonly nodes: Map<number, WatchedServer> = new Map();
  readonly firstMembers: readonly number[];
  #nextId: number;
  /** Set when the phase with faults is over. */
  isCalm = false;
  onDamaged: (node: WatchedServer) => void = () => {};
  onNodeTrace: (id: number, line: string) => void = () => {};
  /** Whether the disk of a node is full for these records. */
  refusesAppend: (node: WatchedServer, records: readonly WalRecord[]) => boolean = () => false;
  readonly #roundRetries: number[] = [];
  readonly #promises = new ShardInvariants(this.violations, (shard) => this.#newestStore(shard));
  readonly #commitFaults: CommitFaults;

  constructor(settings: Settings) {
    this.settings = settings;
    const { scheduler, trace, violations } = this;
    this.shards = Array.from({ length: settings.shards }, (_, i) => i + 1);
    this.watches = new Watches(this.shards, violations, this.marks);
    const prng = this.prng('wires');
    this.network = new Network({ scheduler, prng, settings, trace, watches: this.watches });
    this.#commitFaults = new CommitFaults(this);
    this.firstMembers = Array.from({ length: settings.nodes }, (_, i) => i + 1);
    this.#nextId = settings.nodes + 1;
    probes.listener = (name, detail) => this.#probed(name, detail);
  }

  /**
   * Makes a random number generator for one purpose, so that disabling one fault does not change the
   * others.
   */
  prng(purpose: string): Prng {
    const name = BigInt(crc32c(utf8Encode(purpose)));
    return new Prng((name << 32n) ^ BigInt(this.settings.seed));
  }

  get nowMs(): number {
    return this.scheduler.nowMs;
  }

  sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.scheduler.at(ms, resolve));
  }

  async until(isDone: () => boolean, limitMs: number): Promise<boolean> {
    const endMs = this.nowMs + limitMs;
    while (!isDone()) {
      if (this.nowMs > endMs) return false;
      await this.sleep(20);
    }
    return true;
  }

  start(): void {
    for (const id of this.firstMembers) this.addNode(id, this.firstMembers).start();
    void this.#compareStates();
  }

  /** Adds a machine that has never been a member, without starting it. */
  addJoiner(): WatchedServer {
    return this.addNode(this.#nextId++, []);
  }

  addNode(id: number, members: readonly number[]): WatchedServer {
    const { settings, network, watches, violations, marks, trace } = this;
    const prng = this.prng(`node ${id}`);
    const env = makeNodeEnv({
      id,
      world: this.scheduler,
      trace,
      prng: prng.fork(),
      onLog: (_level, message, fields) => node.logged(message, fields),
      onTrace: (line) => this.onNodeTrace(id, line),
      epochMs: epochMs + prng.between(-50, 50),
    });
    const onDamaged = (which: WatchedServer): void => this.onDamaged(which);
    const parts = { id, members, env, settings, network, watches, violations, marks, onDamaged };
    const enginePrng = this.prng(`engine ${id}`);
    const refusesAppend: World['refusesAppend'] = (which, records) =>
      this.refusesAppend(which, records);
    const node: WatchedServer = new WatchedServer({
      ...parts,
      enginePrng,
      ports: new SimNetwork(this.scheduler, this.prng(`ports ${id}`), trace),
      refusesAppend,
      intercept: (shard, which) =>
        this.#commitFaults.injectCommitFaults(this.#promises.watch(shard), which),
      prng: prng.fork(),
    });
    const drift = (settings.driftPercent / 100) * (2 * prng.float() - 1);
    env.drift(1 + drift);
    this.nodes.set(id, node);
    return node;
  }

  running(): WatchedServer[] {
    return [...this.nodes.values()].filter(({ replica }) => replica !== undefined);
  }

  /** The node with the highest term among those that believe they lead the shard. */
  leader(
    shard: number = 1,
  ): { readonly node: WatchedServer; readonly replica: Replica } | undefined {
    let best: { node: WatchedServer; replica: Replica; term: number } | undefined;
    for (const node of this.running()) {
      const replica = node.replicas.get(shard)!;
      const { role, term } = replica.status();
      if (role === 'leader' && term > (best?.term ?? 0)) best = { node, replica, term };
    }
    return best;
  }

  #newestStore(shard: number): ShardStore | undefined {
    const { lastCommitted } = this.watches.of(shard);
    const replicas = this.running().map((node) => node.replicas.get(shard)!);
    return replicas.find((replica) => replica.status().appliedIndex >= lastCommitted)?.store;
  }

  note(what: string): void {
    this.trace.add(`${this.nowMs} ${what}`);
  }

  async compareStates(): Promise<void> {
    for (const node of this.running())
      for (const [shard, watch] of this.watches.byShard) {
        // A node can stop while the states before its own are read.
        if (node.replica === undefined) break;
        const applied = (): number | undefined => node.replicas.get(shard)?.status().appliedIndex;
        const before = applied();
        const wasFrozen = node.replicas.get(shard)?.store.context.views.isFrozen === true;
        const { index, hash } = await stateOf(node.replica.store.context.engine, shard);
        // Skip nodes that are installing a snapshot. Their partly replaced state corresponds to no log index,
        // although it may name their own. An installation can also end while the state is read.
        const isWhole = !wasFrozen && index > 0 && before === index && applied() === index;
        if (isWhole) watch.state(node.id, index, hash);
      }
  }

  /**
   * Compares the states of replicas that have applied the same entries. Hashing a state is expensive, so
   * it is done only when there is another replica to compare with.
   */
  async #compareStates(): Promise<void> {
    const prng = this.prng('compare');
    for (;;) {
      await this.sleep(500 + 2000 * prng.float());
      const isEqual = (shard: number): boolean => {
        const applied = this.running().map(
          ({ replicas }) => replicas.get(shard)!.status().appliedIndex,
        );
        return new Set(applied).size < applied.length;
      };
      if (this.shards.some(isEqual)) await this.compareStates();
    }
  }

  #probed(name: string, detail: unknown): void {
    if (name === 'read round retried') this.#noteRoundRetry();
    if (name !== 'replica applies') return this.marks.hit(name);
    const { nodeId, shard, entries } = detail as {
      nodeId: number;
      shard: number;
      entries: readonly LogEntry[];
    };
    this.watches.of(shard).applies(nodeId, entries);
  }

  /** Checks that read rounds of clients that gave up do not pile up while there is no leader. */
  #noteRoundRetry(): void {
    const times = this.#roundRetries;
    times.push(this.nowMs);
    while (times[0]! < this.nowMs - roundsWindowMs) times.shift();
    this.violations.check(
      times.length <= roundRetriesMax * this.nodes.size,
      'reads that were given up end',
      () => `${times.length} rounds were retried within ${roundsWindowMs} ms`,
    );
  }
}
