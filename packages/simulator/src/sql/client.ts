import type { Prng } from '@themisdb/base';
import type { Transaction } from '../check/index.ts';
import type { ServerCluster } from '../servers/server-cluster.ts';
import { SqlConnection, SqlFailure, type SqlResult } from './connection.ts';

export type Outcome = Transaction['outcome'];

/** Operations and checks over some tables. Methods may throw the errors that faults and other sessions explain. */
export interface SqlWorkload {
  /** Each has a positive key `id`, and a column `n` for `Migrations` to rewrite. */
  readonly tables: readonly string[];
  /** The statements that create and fill the tables. */
  readonly schema: string;
  operate(client: SqlClient): Promise<void>;
  /** Runs after all faults and clients have ended. */
  check(client: SqlClient): Promise<void>;
}

/** After these errors, a client may rely on the rollback of its transaction. */
const rolledBack = ['23P01', '40001', '40P01', '55P03', '57014', '57P03', '25P03'];
/** After these errors, a commit may have happened. Any other error is a violation. */
const inDoubt = ['40003', '08006', '57P01'];

/** The shortest `idle_in_transaction_session_timeout` of a session. */
export const idleMsMin = 1000;

/** An application, which connects to a random node with random settings whenever it has no connection. */
export class SqlClient {
  readonly cluster: ServerCluster;
  readonly name: string;
  readonly prng: Prng;
  #connection: SqlConnection | undefined;
  #prepares = false;

  constructor(cluster: ServerCluster, name: string) {
    this.cluster = cluster;
    this.name = name;
    this.prng = cluster.prng.fork();
  }

  /** Runs `work` on one connection. Returns false if it ended in an error that a client has to expect. */
  async attempt(work: () => Promise<unknown>): Promise<boolean> {
    try {
      if (this.#connection?.isClosed !== false) await this.#connect();
      await work();
      return true;
    } catch (error) {
      this.#classify(error);
      this.disconnect();
      return false;
    }
  }

  /** Those of the present connection. */
  get notifications(): readonly string[] {
    return this.#connection!.notifications;
  }

  disconnect(): void {
    this.#connection?.close();
  }

  /** Runs a statement. Depending on the connection, `values` are bound to a prepared statement or become literals. */
  sql(text: string, ...values: readonly (string | number)[]): Promise<SqlResult> {
    if (this.#prepares && values.length > 0)
      return this.#connection!.execute(text, values.map(String));
    const literals = values.map((value) => (typeof value === 'number' ? `${value}` : `'${value}'`));
    return this.#connection!.query(text.replaceAll(/\$(\d)/g, (_, n) => literals[Number(n) - 1]!));
  }

  copy(table: string, rows: readonly (readonly number[])[]): Promise<SqlResult> {
    return this.#connection!.query(
      `COPY ${table} FROM STDIN`,
      rows.map((row) => `${row.join('\t')}\n`).join(''),
    );
  }

  /** Runs `work`, whose last statement commits. */
  async outcomeOf(work: () => Promise<unknown>): Promise<Outcome> {
    try {
      await work();
      return 'committed';
    } catch (error) {
      return this.#classify(error);
    }
  }

  /** Runs `body` in a transaction block, which is occasionally rolled back on purpose. */
  async transaction(level: string, body: () => Promise<unknown>): Promise<Outcome> {
    const ran = await this.outcomeOf(() =>
      this.sql(`BEGIN ISOLATION LEVEL ${level}`)
        .then(body)
        .then(() => this.hesitate()),
    );
    if (ran === 'committed' && this.prng.chance(0.9))
      return this.outcomeOf(async () => {
        const { tag } = await this.sql('COMMIT');
        this.cluster.violations.check(
          tag === 'COMMIT',
          'a rollback is reported as an error',
          () => this.name,
        );
      });
    // As in PostgreSQL, COMMIT rolls a failed block back.
    const end = ran !== 'committed' && this.prng.chance(0.3) ? 'COMMIT' : 'ROLLBACK';
    if ((await this.outcomeOf(() => this.sql(end))) !== 'committed') this.disconnect();
    return 'failed';
  }

  /** Pauses between two statements: usually not at all, and rarely for long enough to expire. */
  async hesitate(): Promise<void> {
    const { prng } = this;
    if (prng.chance(0.3))
      await this.cluster.sleep(prng.float() * (prng.chance(0.1) ? 2 * idleMsMin : 200));
  }

  async #connect(): Promise<void> {
    const { cluster, prng } = this;
    this.#connection = new SqlConnection(cluster, prng.pick(cluster.servers), this.name);
    this.#prepares = prng.chance(0.5);
    await this.#connection.logIn({
      statement_timeout: prng.pick([300, 5000, 10_000]),
      lock_timeout: prng.pick([0, 0, 500]),
      idle_in_transaction_session_timeout: prng.pick([idleMsMin, 60_000]),
    });
  }

  #classify(error: unknown): Outcome {
    if (!(error instanceof SqlFailure)) throw error;
    const { marks, violations } = this.cluster;
    marks.hit(`SQL: error ${error.sqlstate}`);
    if (rolledBack.includes(error.sqlstate)) return 'failed';
    violations.check(
      inDoubt.includes(error.sqlstate),
      'statements fail only in known ways',
      () => error.message,
    );
    return 'unknown';
  }
}
