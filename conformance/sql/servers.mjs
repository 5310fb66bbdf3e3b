// Starts the servers that the SQL suites compare, and talks to them.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import pg from 'pg';
import { PostgresProcess } from '../../packages/testing/dist/postgres-process.js';
import { ServerCluster } from '../../packages/testing/dist/server-cluster.js';

/** Runs `work` with a private PostgreSQL and one ThemisDB server for each shard count. */
export async function withServers(shardCounts, settings, work) {
  const folder = mkdtempSync(join(tmpdir(), 'themis-sql-'));
  const postgres = await PostgresProcess.create(folder, ['fsync=off', 'jit=off', ...settings]);
  if (postgres === undefined) throw new Error('This suite needs PostgreSQL.');
  const targets = [];
  try {
    for (const shards of shardCounts) {
      const cluster = await ServerCluster.make({
        folder: mkdtempSync(join(folder, 'themis-')),
        nodes: 1,
        config: { 'cluster.shards': Number(shards) },
      });
      const [server] = cluster.nodes;
      const url = `postgres://postgres@${new URL(server.url).host}/postgres`;
      targets.push({ shards, server, url });
      server.start();
      await server.untilReady({ timeoutMs: 120_000 });
    }
    await work(postgres, targets);
  } finally {
    await Promise.all([postgres.end('SIGQUIT'), ...targets.map(({ server }) => server.stop())]);
    rmSync(folder, { recursive: true, force: true });
  }
}

/** A connection that sends simple queries, and reports their outcomes in text form. */
export class Connection {
  /** `I` outside a transaction block, `T` inside one, and `E` inside a failed one. */
  status = 'I';
  #client;

  static async open(url, database) {
    const connection = new Connection();
    const connectionString = database === undefined ? url : url.replace(/\w+$/, database);
    connection.#client = new pg.Client({ connectionString }).on('error', () => undefined);
    await connection.#client.connect();
    return connection;
  }

  /** Returns `{columns, rows, tag}` or `{sqlstate, message}`. `input` is the data of COPY FROM STDIN. */
  run(text, input = '') {
    const { connection } = this.#client;
    let outcome = { columns: [], rows: [], tag: '' };
    return new Promise((resolve, reject) => {
      const lost = () => reject(new Error(`The connection was lost: ${text.slice(0, 200)}`));
      connection.once('end', lost).once('readyForQuery', ({ status }) => {
        connection.off('end', lost);
        this.status = status;
        resolve(outcome);
      });
      this.#client.query({
        submit: () => void connection.query(text),
        handleRowDescription: ({ fields }) => (outcome.columns = fields),
        handleDataRow: ({ fields }) => outcome.rows.push(fields),
        handleCommandComplete: (message) => (outcome.tag = message.text),
        handleCopyData: ({ chunk }) =>
          outcome.rows.push(
            ...String(chunk)
              .split(/(?<=\n)/)
              .map((line) => [line]),
          ),
        handleCopyInResponse() {
          connection.sendCopyFromChunk(Buffer.from(input));
          connection.endCopyFrom();
        },
        handleError: ({ code, message }) => (outcome = { sqlstate: code, message }),
        handleEmptyQuery() {},
        handleReadyForQuery() {},
      });
    });
  }

  /** Like `run`, but throws the error. */
  async must(text, input) {
    const outcome = await this.run(text, input);
    if (outcome.sqlstate === undefined) return outcome;
    throw new Error(`${text.slice(0, 200)}: ${outcome.sqlstate} ${outcome.message}`);
  }

  close() {
    return this.#client.end();
  }
}

/** Creates a database with the collation that ThemisDB has. */
export async function createDatabase(url, name) {
  const admin = await Connection.open(url);
  await admin.must(`CREATE DATABASE ${name} TEMPLATE template0 LOCALE 'C' ENCODING 'UTF8'`);
  await admin.close();
}
