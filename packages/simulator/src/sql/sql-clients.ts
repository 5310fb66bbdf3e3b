import type { Settings } from '../config/settings.ts';
import type { ServerCluster } from '../servers/server-cluster.ts';
import { Announcements } from './announcements.ts';
import { Bookings } from './bookings.ts';
import { SqlClient, type SqlWorkload } from './client.ts';
import { advisoryLocks, explicitLocks, isolationLevels, Lists } from './lists.ts';
import { Loads } from './loads.ts';
import { Migrations } from './migrations.ts';
import { Payroll } from './payroll.ts';
import { Queue } from './queue.ts';
import { Sequences } from './sequences.ts';
import { changePlacement } from './placements.ts';

const settleMsMax = 60_000;

/** The SQL sessions of a run. Each workload has sessions of its own, so that they contend for its few rows. */
export class SqlClients {
  /** The number of operations so far. */
  size = 0;
  readonly #cluster: ServerCluster;
  readonly #settings: Settings;
  readonly #sessions: ReadonlyMap<SqlWorkload, number>;
  readonly #tables: readonly string[];

  constructor(cluster: ServerCluster, settings: Settings) {
    this.#cluster = cluster;
    this.#settings = settings;
    // Consecutive seeds take the disciplines in turn.
    const lists = (all: typeof isolationLevels): Lists =>
      new Lists(all[settings.seed % all.length]!);
    const sessions: [SqlWorkload, number][] = [
      [lists(isolationLevels), settings.sqlLists],
      [lists(explicitLocks), settings.sqlLocks],
      [lists(advisoryLocks), settings.sqlAdvisoryLocks],
      [new Sequences(), settings.sqlSequences],
      [new Loads(), settings.sqlLoads],
      [new Announcements(), settings.sqlListeners],
      [new Queue(), settings.sqlQueues],
      [new Payroll(), settings.sqlPayrolls],
      [new Bookings(), settings.sqlBookings],
    ];
    this.#sessions = new Map(sessions.filter(([, count]) => count > 0));
    this.#tables = [...this.#sessions.keys()].flatMap(({ tables }) => tables);
  }

  async prepare(): Promise<void> {
    for (const { schema, tables } of this.#sessions.keys())
      await this.#insist('tables can be created', (client) =>
        client.sql(`DROP TABLE IF EXISTS ${tables.join()}; ${schema}`),
      );
  }

  /** Runs all sessions until `isRunning` returns false. */
  async run(thinkMs: number, isRunning: () => boolean): Promise<void> {
    const loops: Promise<void>[] = [];
    const newClient = (): SqlClient => new SqlClient(this.#cluster, `sql${loops.length}`);
    for (const [workload, count] of this.#sessions)
      for (let n = 0; n < count; n++) {
        const client = newClient();
        loops.push(this.#repeat(client, thinkMs, isRunning, () => workload.operate(client)));
      }
    for (let n = 0; n < this.#settings.sqlMigrations && this.#tables.length > 0; n++) {
      const client = newClient();
      const migrations = new Migrations(client);
      loops.push(
        this.#repeat(client, 5 * thinkMs, isRunning, () =>
          migrations.migrate(client.prng.pick(this.#tables)),
        ),
      );
    }
    const { sqlPlacements, wholeTables } = this.#settings;
    for (let n = 0; n < sqlPlacements * wholeTables && this.#tables.length > 0; n++) {
      const client = newClient();
      loops.push(
        this.#repeat(client, 20 * thinkMs, isRunning, () => changePlacement(client, this.#tables)),
      );
    }
    await Promise.all(loops);
  }

  async check(): Promise<void> {
    for (const workload of this.#sessions.keys())
      await this.#insist('no lock outlives its session', async (client) => {
        await client.sql(`BEGIN; LOCK TABLE ${workload.tables.join()}; COMMIT`);
        await workload.check(client);
      });
  }

  async #repeat(
    client: SqlClient,
    thinkMs: number,
    isRunning: () => boolean,
    operate: () => Promise<void>,
  ): Promise<void> {
    const { prng, cluster } = client;
    for (; isRunning(); this.size++) {
      await cluster.sleep(2 * thinkMs * prng.float());
      if (prng.chance(0.1)) client.disconnect();
      if (prng.chance(this.#settings.cutCommitPercent / 100))
        cluster.scheduler.at(200 * prng.float(), () => client.disconnect());
      await client.attempt(operate);
    }
    client.disconnect();
  }

  /** Repeats `work` until it succeeds, which it must while there are no faults. */
  async #insist(invariant: string, work: (client: SqlClient) => Promise<unknown>): Promise<void> {
    const cluster = this.#cluster;
    const client = new SqlClient(cluster, 'admin');
    const endMs = cluster.nowMs + settleMsMax;
    while (!(await client.attempt(() => work(client)))) {
      cluster.violations.check(
        cluster.nowMs < endMs,
        invariant,
        () => `no success within ${settleMsMax} ms`,
      );
      await cluster.sleep(200);
    }
    client.disconnect();
  }
}
