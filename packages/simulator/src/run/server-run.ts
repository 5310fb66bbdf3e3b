import type { Prng } from '@themisdb/base';
import type { Settings } from '../config/settings.ts';
import { transactionWritesMax } from '../sql/loads.ts';
import { SqlClients } from '../sql/sql-clients.ts';
import { Erasures } from '../servers/erasures.ts';
import { ignoreUnavailable, ListClients } from '../servers/list-clients.ts';
import { NodeProcesses } from '../servers/node-processes.ts';
import { Operator } from '../servers/operator.ts';
import { ServerCluster } from '../servers/server-cluster.ts';
import type { SimServer } from '../world/sim-server.ts';
import { damageRuns } from '../servers/run-damage.ts';

/**
 * The minimum pause between two operations of a client. It is long because complete servers are slow to
 * simulate.
 */
const thinkMsMin = 100;

/**
 * Runs one seed on complete servers. Clients, faults and an operator run concurrently, followed by the
 * checks.
 */
export class ServerRun {
  readonly cluster: ServerCluster;
  readonly clients: ListClients;
  readonly sql: SqlClients;
  readonly #settings: Settings;
  readonly #operator: Operator;
  readonly #processes: NodeProcesses | undefined;
  #isCalm = false;

  constructor(settings: Settings) {
    const { seed, nodes, shards, delayMs, engineMs, processes } = settings;
    this.#settings = settings;
    this.cluster = new ServerCluster({
      seed,
      nodes: Math.max(3, nodes),
      shards,
      hasWholeTables: settings.wholeTables > 0,
      latencyMs: [0.05, Math.min(10, 2 * delayMs)],
      engineMs: Math.min(5, engineMs),
      replicaOptions: { limits: { transactionWritesMax } },
    });
    this.clients = new ListClients(this.cluster);
    this.sql = new SqlClients(this.cluster, settings);
    this.#operator = new Operator(this.cluster, shards);
    this.#processes = processes > 0 ? new NodeProcesses(this.cluster, processes) : undefined;
  }

  async live(): Promise<void> {
    const { cluster, clients, sql } = this;
    const { seconds, thinkMs, clients: count } = this.#settings;
    const processes = this.#processes;
    await (processes?.start(this.#settings.shards) ?? cluster.start());
    await clients.prepare(cluster.client());
    await sql.prepare();
    const erasures = this.#settings.erase > 0 ? new Erasures(cluster) : undefined;
    await erasures?.prepare();
    clients.subscribe();
    for (const server of cluster.servers)
      server.slowSliceShare = this.#settings.slowSlicePercent / 100;
    const isRunning = (): boolean => !this.#isCalm;
    const work = Array.from({ length: count }, (_, n) =>
      clients.run(`c${n}`, Math.max(thinkMsMin, thinkMs), isRunning),
    );
    work.push(sql.run(Math.max(thinkMsMin, thinkMs), isRunning));
    const calm = cluster.sleep(seconds * 1000).then(() => (this.#isCalm = true));
    const disturbances =
      processes === undefined
        ? [...this.#faults(), this.#operate(), this.#transfer(), this.#damage()]
        : this.#disturbProcesses(processes);
    if (erasures !== undefined)
      work.push(this.#repeat(this.#settings.erase, () => erasures.addAndErase()));
    await Promise.all([...work, ...disturbances, calm]);
    await (processes === undefined ? this.#operator.checkPlacement() : processes.untilReady());
    await clients.check(cluster.client());
    await sql.check();
    await erasures?.check(processes === undefined ? this.#operator.members : [processes.owner]);
  }

  async #operate(): Promise<void> {
    const { churn, moveRange } = this.#settings;
    // Every run makes some cluster changes, because the main purpose of these seeds is to test the manager.
    await this.#repeat(10 + churn + moveRange, (prng) => {
      if (prng.chance(0.5)) return this.#operator.changeNodes();
      return prng.chance(0.5) ? this.#operator.addShard() : this.#operator.split();
    });
  }

  #transfer(): Promise<void> {
    const { transfer, shards } = this.#settings;
    // The leaders of several shards cannot be transferred by hand.
    return this.#repeat(shards === 1 ? transfer : 0, async () => {
      await this.cluster
        .client({ timeoutMs: 5000 })
        .request('POST', '/api/admin/transfer')
        .catch(ignoreUnavailable);
    });
  }

  async #damage(): Promise<void> {
    const { damageRun } = this.#settings;
    if (damageRun === 0) return;
    await this.#repeat(damageRun, (prng) => {
      const server = prng.pick(this.#operator.members);
      return damageRuns(this.cluster, server, prng, () => !this.#operator.retired.has(server));
    });
  }

  #faults(): Promise<void>[] {
    const { crash, kill, pause, cutNode, cutHalf, cutOneWay, clog } = this.#settings;
    const { network, servers } = this.cluster;
    const others = (own: readonly string[]): string[] =>
      servers.map(({ host }) => host).filter((host) => !own.includes(host));
    const stop = (how: 'kill' | 'power failure') => (server: SimServer) => {
      server.stop(how);
      return () => void (this.#operator.retired.has(server) || server.start());
    };
    const cut = (hosts: readonly string[], oneWay = false): (() => void) => {
      const fault = network.partition(hosts, others(hosts), { oneWay });
      return () => fault.heal();
    };
    const faults: [number, (server: SimServer, prng: Prng) => () => void][] = [
      [crash, stop('power failure')],
      [kill, stop('kill')],
      [cutNode, ({ host }) => cut([host])],
      [cutOneWay, ({ host }) => cut([host], true)],
      [cutHalf, (_, prng) => cut(others([]).filter(() => prng.chance(0.5)))],
      [
        pause,
        ({ host, env }) => {
          const heal = cut([host]);
          env.scheduler.pause();
          return () => {
            heal();
            env.scheduler.resume();
          };
        },
      ],
      [
        clog,
        ({ host }, prng) => {
          const fault = network.clog([host], others([host]), 2000 * prng.float());
          return () => fault.heal();
        },
      ],
    ];
    return faults.map(([perMinute, begin]) =>
      this.#repeat(perMinute, async (prng) => {
        const end = begin(prng.pick(this.#operator.members), prng);
        await this.cluster.sleep(prng.pick([200, 2000, 6000]) * prng.float());
        end();
      }),
    );
  }

  /** Kills and pauses the processes of one node, and gives it more shards. They share a machine, so no network fails. */
  #disturbProcesses(processes: NodeProcesses): Promise<void>[] {
    const { crash, kill, pause, moveRange, shards } = this.#settings;
    const { cluster } = this;
    const whileLasting = (prng: Prng): Promise<void> =>
      cluster.sleep(prng.pick([200, 2000, 6000]) * prng.float());
    return [
      this.#repeat(kill, async (prng) => processes.kill(prng.pick(processes.sessions))),
      this.#repeat(crash, async (prng) => {
        processes.stopOwner(prng.pick(['kill', 'power failure'] as const));
        await whileLasting(prng);
        processes.owner.start();
      }),
      this.#repeat(pause, async (prng) => {
        const { scheduler } = prng.pick(cluster.servers).env;
        scheduler.pause();
        await whileLasting(prng);
        scheduler.resume();
      }),
      this.#repeat(shards > 1 ? moveRange : 0, (prng) =>
        prng.chance(0.5) ? this.#operator.addShard() : this.#operator.split(),
      ),
    ];
  }

  /** Runs `act` at random times until the faults end, and waits for the last one. */
  async #repeat(perMinute: number, act: (prng: Prng) => Promise<void>): Promise<void> {
    const prng = this.cluster.prng.fork();
    const endMs = this.cluster.nowMs + this.#settings.seconds * 1000;
    while (perMinute > 0) {
      const pauseMs = (-Math.log(1 - prng.float()) * 60_000) / perMinute;
      if (this.cluster.nowMs + pauseMs >= endMs) return;
      await this.cluster.sleep(pauseMs);
      await act(prng);
    }
  }
}
