import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Prng } from '@themisdb/base';
import { makeServerCluster } from '@themisdb/testing/server-cluster';
import type { ServerProcess } from '@themisdb/testing/server-process';
import { until, untilSuccess } from '@themisdb/testing/until';
import pg from 'pg';
import { Disk } from './disk.ts';

export interface SiteOptions {
  readonly folder: string;
  readonly nodes: number;
  readonly shards: number;
  readonly fileSystem: string;
  /** Whether thresholds are lowered, so that 100 rows are staged, folded and merged like 30,000. */
  readonly isSmall: boolean;
  /** A factor for all time limits. */
  readonly timeFactor: number;
  readonly prng: Prng;
}

export interface Machine {
  readonly id: number;
  readonly server: ServerProcess;
  readonly disk: Disk;
}

/** Runs statements, and returns the rows of the last one with `|` between their values. `copied` is the input of a `COPY`. */
export type Query = (text: string, copied?: Buffer) => Promise<string[]>;

interface CopyConnection {
  sendCopyFromChunk(chunk: Buffer): void;
  endCopyFrom(): void;
}

const copyChunkBytes = 65_536;
const smallThresholds = {
  stagedItems: 1500,
  stagedRowsMin: 80,
  loadedRowsMin: 50,
  bulkBytesMin: 4096,
  foldKeys: 400,
};
/** A module that registers itself as a loader, and changes the thresholds as the server's bundle is loaded. */
const lowerThresholds = `import { register } from 'node:module';
if (!import.meta.url.endsWith('?loader')) register(import.meta.url + '?loader');
export async function load(url, context, next) {
  const loaded = await next(url, context);
  if (!url.includes('/dist/bundle/') || !loaded.source) return loaded;
  const lower = (all) => all + ', ...${JSON.stringify(smallThresholds)}';
  return { ...loaded, source: String(loaded.source).replace(/const thresholds = {[^}]*/, lower) };
}`;

/** The machines of a run, each with its data on a `Disk`, and the ways to talk to them. Their backups have a disk of their own. */
export class Site {
  readonly options: SiteOptions;
  readonly machines: Machine[] = [];
  backupDisk!: Disk;
  /** The number of violations of each kind. */
  readonly violations: Map<string, number> = new Map();
  readonly #disks: Disk[] = [];

  constructor(options: SiteOptions) {
    this.options = options;
  }

  async build(): Promise<void> {
    const { folder, nodes, shards, isSmall, timeFactor } = this.options;
    this.backupDisk = await this.#addDisk(join(folder, 'backups'));
    await this.backupDisk.mustLoseUnsyncedWrites();
    const hook = join(folder, 'lower-thresholds.mjs');
    writeFileSync(hook, lowerThresholds);
    const servers = await makeServerCluster({
      folder,
      nodes,
      config: {
        memoryBytes: '640MiB',
        'backup.target': join(this.backupDisk.folder, 'backups'),
        'cluster.shards': shards,
        ...(nodes > 1 && {
          'cluster.electionMs': 1000 * timeFactor,
          'cluster.leaderWaitMs': 5000 * timeFactor,
        }),
      },
      variablesOf: () => ({
        NODE_COMPILE_CACHE: join(folder, 'compiled'),
        NODE_OPTIONS: isSmall ? `--import ${hook}` : '',
      }),
    });
    for (const [n, server] of servers.entries())
      this.machines.push({ id: n + 1, server, disk: await this.#addDisk(server.dataFolder) });
  }

  /** It is synchronous, so that it can run as the process exits. */
  tearDown(): void {
    for (const { server } of this.machines) server.signal('SIGKILL');
    for (const disk of this.#disks) disk.remove();
  }

  report(kind: string, detail: string): void {
    this.violations.set(kind, (this.violations.get(kind) ?? 0) + 1);
    console.log(`VIOLATION ${kind}: ${detail.slice(0, 900)}`);
  }

  anyMachine(): Machine {
    return this.options.prng.pick(this.machines);
  }

  async untilReady(): Promise<void> {
    const timeoutMs = 60_000 * this.options.timeFactor;
    await Promise.all(this.machines.map(({ server }) => server.untilReady({ timeoutMs })));
  }

  /** Repeats an attempt until it neither fails nor returns false. */
  async until<Result>(what: string, attempt: () => Promise<Result | false>): Promise<Result> {
    const succeed = async (): Promise<Result> => {
      const result = await attempt();
      if (result === false) throw new Error('the condition is false');
      return result;
    };
    try {
      return await untilSuccess(succeed, {
        pauseMs: 150,
        timeoutMs: 60_000 * this.options.timeFactor,
      });
    } catch (error) {
      throw new Error(`timed out: ${what}: ${String(error)}`, { cause: error });
    }
  }

  async call<Body>(
    path: string,
    json?: object,
    { server }: Machine = this.machines[0]!,
  ): Promise<Body> {
    const response = await fetch(server.url + path, {
      signal: AbortSignal.timeout(30_000 * this.options.timeFactor),
      ...(json && {
        method: 'POST',
        body: JSON.stringify(json),
        headers: { 'content-type': 'application/json' },
      }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${text}`);
    return JSON.parse(text) as Body;
  }

  /** Runs a job of `/api/admin/backups` to its end. */
  async runBackupJob(path: string, json: object): Promise<void> {
    const machine: Machine = this.anyMachine();
    const { id } = await this.call<{ id: number }>(`/api/admin/backups${path}`, json, machine);
    const job = await until(
      () => this.call<{ state: string }>(`/api/admin/backups/jobs/${id}`, undefined, machine),
      ({ state }) => state !== 'running',
      { pauseMs: 50, timeoutMs: 300_000 * this.options.timeFactor },
    );
    if (job.state !== 'done') throw new Error(JSON.stringify(job));
  }

  /** Runs statements on a new connection to any machine. */
  readonly sql: Query = (text, copied) =>
    this.inSession(this.anyMachine(), (query) => query(text, copied));

  async inSession<Result>(
    { server }: Machine,
    work: (query: Query) => Promise<Result>,
  ): Promise<Result> {
    const client = new pg.Client({
      connectionString: `${server.url.replace('http://', 'postgres://postgres@')}/postgres`,
      types: { getTypeParser: () => String },
    });
    try {
      await client.on('error', () => {}).connect();
      return await work((text, copied) => this.#query(client, text, copied));
    } finally {
      client.connection.stream.destroy();
    }
  }

  #query(client: pg.Client, text: string, copied: Buffer = Buffer.alloc(0)): Promise<string[]> {
    return new Promise((resolve, reject) => {
      const timeOut = (): void => reject(new Error(`no response to ${text.slice(0, 60)}`));
      const timer = setTimeout(timeOut, 90_000 * this.options.timeFactor);
      const config: pg.QueryArrayConfig = { text, rowMode: 'array' };
      const query = new pg.Query(config, (error, result) => {
        clearTimeout(timer);
        if (error) return reject(error);
        const { rows } = [result].flat().at(-1) as { rows: string[][] };
        resolve(rows.map((row) => row.join('|')));
      });
      const handleCopyInResponse = (connection: CopyConnection): void => {
        for (let at = 0; at < copied.length; at += copyChunkBytes)
          connection.sendCopyFromChunk(copied.subarray(at, at + copyChunkBytes));
        connection.endCopyFrom();
      };
      client.query(Object.assign(query, { handleCopyInResponse }));
    });
  }

  async #addDisk(folder: string): Promise<Disk> {
    const { fileSystem, prng } = this.options;
    const disk = await Disk.create(folder, fileSystem, prng.u32());
    this.#disks.push(disk);
    return disk;
  }
}

/** The SQLSTATE of an error that a server has sent, or else the empty string. */
export function sqlstateOf(error: unknown): string {
  return error instanceof pg.DatabaseError ? error.code! : '';
}

/** Whether the server has said that a statement had no effect. */
export function wasRefused(error: unknown): boolean {
  return error instanceof pg.DatabaseError && error.severity === 'ERROR' && error.code !== '40003';
}
