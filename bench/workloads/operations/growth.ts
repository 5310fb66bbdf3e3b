import { spawn } from 'node:child_process';
import { createHash, randomInt } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { freePortRange, ServerProcess } from '@themisdb/testing/server-process';
import pg from 'pg';
import { peakMiB } from '../../harness/process-memory.ts';
import { psql, sqlUrlOf } from '../../harness/programs.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';

const partMegabytes = 2000;
const lookups = 5000;
const timeoutMs = 3_600_000;
const config = {
  memoryBytes: '2GiB',
  'query.runtimeMsMax': '1h',
  'limits.requestTimeoutMs': '1h',
  'limits.transactionLifeMs': '1h',
};

/** The data stays in `--inputs` until the last part is measured, so the next run continues an interrupted one. */
export const growth: Workload = {
  name: 'growth',
  title:
    'the CPU time of a loaded row, a lookup and a restart, and memory, as one node with 2 GiB fills',
  defaults: { megabytes: 40_000, documentBytes: 4000 },
  async *run({ megabytes, documentBytes, inputs, command }) {
    const folder = join(inputs, `growth-${documentBytes}`);
    const server = new ServerProcess({ folder, port: await freePortRange(1), config, command });
    const table = new GrowingTable(server, documentBytes);
    const path = join(folder, 'parts.json');
    const done = existsSync(path) ? (JSON.parse(readFileSync(path, 'utf8')) as Result[][]) : [];
    const partRows = Math.ceil((1e6 * partMegabytes) / documentBytes);
    yield* done.flat();
    try {
      server.start();
      await server.untilReady({ timeoutMs });
      await psql(sqlUrlOf(server), 'CREATE TABLE IF NOT EXISTS t (id int PRIMARY KEY, body text)');
      while (done.length * partMegabytes < megabytes) {
        writeFileSync(path, JSON.stringify(done));
        const from = done.length * partRows;
        const size = `${((done.length + 1) * partMegabytes) / 1000} GB`;
        const results = await table.addPart(from, from + partRows);
        done.push(results.map((each) => ({ ...each, what: `${each.what}, ${size}` })));
        yield* done.at(-1)!;
      }
    } finally {
      await server.stop();
    }
    rmSync(folder, { recursive: true });
  },
};

class GrowingTable {
  readonly #server: ServerProcess;
  readonly #rowBytes: number;
  /** Each row has another part of this text. */
  readonly #text = createHash('shake256', { outputLength: 2 ** 24 }).digest('base64');

  constructor(server: ServerProcess, rowBytes: number) {
    this.#server = server;
    this.#rowBytes = rowBytes;
  }

  /** Loads the rows [from, end), looks up rows of all parts, and then kills and restarts the server. */
  async addPart(from: number, end: number): Promise<Result[]> {
    const server = this.#server;
    const results: Result[] = [];
    const measure = async (
      what: string,
      count: number,
      work: () => Promise<void>,
    ): Promise<void> => {
      const before = server.cpuSeconds();
      await work();
      results.push(ours(what, (1e6 * (server.cpuSeconds() - before)) / count, 'µs'));
    };
    // An interrupted run may have committed this part.
    if ((await psql(sqlUrlOf(server), `SELECT FROM t WHERE id = ${from}`)).includes('(0 rows)'))
      await measure('loaded row', end - from, () => this.#load(from, end));
    await this.#lookUp(lookups, end);
    await measure('lookup', lookups, () => this.#lookUp(lookups, end));
    results.push(ours('peak memory', peakMiB(server.pid!), 'MiB'));
    await server.kill();
    server.start();
    await server.untilReady({ timeoutMs });
    await this.#lookUp(1, end);
    return [...results, ours('restart', server.cpuSeconds(), 's')];
  }

  #bodyOf(id: number): string {
    const start = (id * 7919) % 2 ** 24;
    return this.#text.slice(start, start + this.#rowBytes);
  }

  *#chunks(from: number, end: number): Iterable<Buffer> {
    for (let id = from; id < end;) {
      let lines = '';
      for (; id < end && lines.length < 2 ** 16; id++) lines += `${id}\t${this.#bodyOf(id)}\n`;
      yield Buffer.from(lines, 'latin1');
    }
  }

  async #load(from: number, end: number): Promise<void> {
    const args = ['-Xc', 'COPY t FROM STDIN', sqlUrlOf(this.#server)];
    const child = spawn('psql', args, { stdio: ['pipe', 'ignore', 'inherit'] });
    await Promise.all([once(child, 'exit'), pipeline(this.#chunks(from, end), child.stdin)]);
    if (child.exitCode !== 0) throw new Error('the load has failed');
  }

  async #lookUp(count: number, end: number): Promise<void> {
    const client = new pg.Client(sqlUrlOf(this.#server));
    const statement = { name: 'lookup', text: 'SELECT body FROM t WHERE id = $1' };
    await client.connect();
    for (let n = 0; n < count; n++) {
      const id = randomInt(end);
      const { rows } = await client.query<{ body: string }>({ ...statement, values: [id] });
      if (rows[0]?.body !== this.#bodyOf(id)) throw new Error(`row ${id} is wrong`);
    }
    await client.end();
  }
}
