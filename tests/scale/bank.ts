import assert from 'node:assert/strict';
import { randomInt } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { ThemisClient } from '@themisdb/client';
import pg from 'pg';
import { addressOf } from '../deploy/network.ts';
import { eventually, port, urlOf, type NamespaceCluster } from './namespace-cluster.ts';

const accounts = 100;
const pauseMs = 500;
const timeoutMs = 20_000;
const totals = `SELECT (SELECT sum(balance)::int FROM accounts) AS balance, (SELECT count(*)::int FROM transfers) AS transfers`;

/** Transfers over PostgreSQL's protocol at random members, and a live query of their totals. */
export class Bank {
  readonly acknowledged: number[] = [];
  attempts = 0;
  liveResults = 0;
  readonly #cluster: NamespaceCluster;
  readonly #token: string;
  readonly #client: ThemisClient;
  #writers: Promise<unknown> | undefined;
  #liveTransfers = 0;
  #isStopped = false;

  /** @param nodes All present and future nodes. */
  constructor(cluster: NamespaceCluster, token: string, nodes: readonly number[]) {
    this.#cluster = cluster;
    this.#token = token;
    this.#client = new ThemisClient({
      url: nodes.map(urlOf),
      tls: { ca: cluster.ca },
      auth: { token },
      timeoutMs: 120_000,
    });
  }

  /** This does not use the SDK's client, which spreads its calls over all nodes, most of which do not exist yet. */
  async create(): Promise<void> {
    for (const statement of [
      'CREATE TABLE accounts (id int PRIMARY KEY, balance int)',
      'CREATE TABLE transfers (id int PRIMARY KEY, payer int, payee int)',
      `INSERT INTO accounts SELECT i, 0 FROM generate_series(0, ${accounts - 1}) i`,
      'CREATE TABLE archive AS SELECT i, repeat(md5(i::text), 30) FROM generate_series(1, 30000) i',
    ])
      await this.#connected(async (sql) => void (await sql.query(statement)));
  }

  /** Runs until `close`. Rejects at a wrong result or an unexpected error. */
  run(): Promise<unknown> {
    this.#writers = Promise.all([this.#write(), this.#write()]);
    return Promise.all([this.#writers, this.#follow()]);
  }

  /** Ends the transfers, and compares them with the tables and the live query. */
  async verify(): Promise<void> {
    this.#isStopped = true;
    await this.#writers;
    await this.#connected(async (sql) => {
      const { rows } = await sql.query<{ id: number }>('SELECT id FROM transfers');
      const stored = new Set(rows.map(({ id }) => id));
      assert.deepEqual(
        this.acknowledged.filter((id) => !stored.has(id)),
        [],
      );
      const wrong = await sql.query(`SELECT id FROM accounts a WHERE balance <>
        (SELECT count(*) FILTER (WHERE payee = a.id) - count(*) FILTER (WHERE payer = a.id) FROM transfers)`);
      assert.deepEqual(wrong.rows, []);
      assert.deepEqual((await sql.query('SELECT count(i)::int FROM archive')).rows, [
        { count: 30_000 },
      ]);
      await eventually(() => assert.equal(this.#liveTransfers, stored.size));
    });
  }

  close(): Promise<void> {
    this.#isStopped = true;
    return this.#client.close();
  }

  async #write(): Promise<void> {
    for (; !this.#isStopped; await sleep(pauseMs)) {
      const id = this.attempts++;
      const payer = randomInt(accounts);
      const payee = randomInt(accounts);
      await this.#connected(async (sql) => {
        await sql.query('BEGIN');
        await sql.query('UPDATE accounts SET balance = balance - 1 WHERE id = $1', [payer]);
        await sql.query('UPDATE accounts SET balance = balance + 1 WHERE id = $1', [payee]);
        await sql.query('INSERT INTO transfers VALUES ($1, $2, $3)', [id, payer, payee]);
        await sql.query('COMMIT');
        this.acknowledged.push(id);
      }).catch((error: Error) => {
        if (error instanceof pg.DatabaseError && !/^(08|40|5[357])/.test(error.code!)) throw error;
        console.log(`  transfer ${id} failed: ${error.message}`);
      });
    }
  }

  async #follow(): Promise<void> {
    for await (const [row] of this.#client.live<{ balance: number; transfers: number }>(totals)) {
      assert.equal(row!.balance, 0, 'a live query shows a part of a transfer');
      assert.ok(row!.transfers >= this.#liveTransfers, 'a live query has gone back in time');
      this.#liveTransfers = row!.transfers;
      this.liveResults++;
    }
  }

  async #connected(work: (sql: pg.Client) => Promise<void>): Promise<void> {
    const { members, ca } = this.#cluster;
    const host = addressOf([...members][randomInt(members.size)]!);
    const sql = new pg.Client({
      host,
      port,
      ssl: { ca, host },
      database: 'default',
      user: 'token',
      password: this.#token,
      connectionTimeoutMillis: timeoutMs,
      query_timeout: timeoutMs,
    });
    // The next query reports a broken connection.
    sql.on('error', () => undefined);
    await sql.connect();
    try {
      await work(sql);
    } finally {
      await sql.end();
    }
  }
}
