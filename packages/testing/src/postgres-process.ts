import { execFile, execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { chmodSync, chownSync, existsSync, mkdirSync, statSync, readdirSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { freePorts } from './server-process.ts';
import { until } from './until.ts';

/** A private PostgreSQL server with its own folder and port, and trust authentication on loopback. */
export class PostgresProcess {
  readonly url: string;
  /** The folder of the installation's programs. */
  readonly bin: string;
  readonly #folder: string;
  readonly #settings: readonly string[];
  readonly #flags: readonly string[];
  readonly #user = asUser();
  #child: ChildProcess | undefined;

  private constructor(bin: string, folder: string, port: number, settings: readonly string[]) {
    this.url = `postgres://themis@127.0.0.1:${port}/postgres`;
    this.bin = bin;
    this.#folder = folder;
    this.#settings = settings;
    const address = ['-p', String(port), '-h', '127.0.0.1', '-k', folder];
    this.#flags = ['-D', 'data', ...address, ...settings.flatMap((setting) => ['-c', setting])];
  }

  /** Creates a database cluster. If PostgreSQL is not installed, prints a notice and returns undefined. */
  static async create(
    folder: string,
    settings: readonly string[] = [],
    bin: string | undefined = binaries(),
  ): Promise<PostgresProcess | undefined> {
    if (bin === undefined) {
      console.error(
        'PostgreSQL is not installed (Debian package postgresql): continuing without it.',
      );
      return undefined;
    }
    return PostgresProcess.#open(bin, folder, settings);
  }

  /** Like `create`, with the PostGIS extension, which scripts/install-test-servers.sh installs. */
  static async withPostgis(
    folder: string,
    settings: readonly string[] = [],
  ): Promise<PostgresProcess | undefined> {
    const bin = process.env['POSTGIS_BIN'] ?? '/opt/themisdb-postgis/bin';
    if (!existsSync(join(bin, 'initdb'))) {
      console.error(
        'PostGIS is not installed (conda-forge package postgis): continuing without it.',
      );
      return undefined;
    }
    const postgres = await PostgresProcess.#open(bin, folder, [
      'fsync=off',
      'jit=off',
      ...settings,
    ]);
    await postgres.execute('CREATE EXTENSION postgis');
    return postgres;
  }

  static async #open(
    bin: string,
    folder: string,
    settings: readonly string[],
    primaryUrl?: string,
  ): Promise<PostgresProcess> {
    const [port] = await freePorts(1);
    const postgres = new PostgresProcess(bin, folder, port!, settings);
    await postgres.#initialize(primaryUrl);
    await postgres.start();
    return postgres;
  }

  /** Starts a streaming standby of this server, with the same settings. */
  startStandby(folder: string): Promise<PostgresProcess> {
    return PostgresProcess.#open(this.bin, folder, this.#settings, this.url);
  }

  get pid(): number {
    return this.#child!.pid!;
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  /** Resolves when the server takes connections. */
  async start(): Promise<void> {
    const options = { ...this.#user, cwd: this.#folder, stdio: 'ignore' as const };
    this.#child = spawn(join(this.bin, 'postgres'), this.#flags, options);
    const probe = (): Promise<unknown> =>
      this.#run('pg_isready', ['-d', this.url]).then(
        () => 'ready',
        (cause: unknown) => {
          if (!this.isRunning) throw new Error('PostgreSQL did not start', { cause });
          return cause;
        },
      );
    await until(probe, (outcome) => outcome === 'ready', { pauseMs: 100 });
  }

  /**
   * Stops the server. SIGINT is a clean shutdown, whereas SIGQUIT forces crash recovery at the next
   * start.
   */
  async end(signal: 'SIGINT' | 'SIGQUIT'): Promise<void> {
    if (!this.isRunning) return;
    this.#child!.kill(signal);
    await once(this.#child!, 'exit');
  }

  execute(sql: string): Promise<void> {
    return this.#run('psql', ['-X', '-d', this.url, '-c', sql]);
  }

  async #initialize(primaryUrl: string | undefined): Promise<void> {
    const { uid, gid } = this.#user;
    mkdirSync(this.#folder, { recursive: true });
    if (uid !== undefined) {
      chownSync(this.#folder, uid, gid!);
      // The server runs as the PostgreSQL user, who must be able to traverse the parent folder. No
      // permission is removed, because the parent may be the system's temporary folder.
      const parent = dirname(this.#folder);
      chmodSync(parent, statSync(parent).mode | 0o011);
    }
    chmodSync(this.#folder, 0o700);
    if (primaryUrl !== undefined)
      return await this.#run('pg_basebackup', ['-D', 'data', '-R', '-cfast', '-d', primaryUrl]);
    await this.#run('initdb', [
      '-D',
      'data',
      '-A',
      'trust',
      '-U',
      'themis',
      '-E',
      'UTF8',
      '--no-sync',
    ]);
  }

  async #run(program: string, flags: readonly string[]): Promise<void> {
    await promisify(execFile)(join(this.bin, program), flags, {
      ...this.#user,
      cwd: this.#folder,
    });
  }
}

function binaries(): string | undefined {
  const given = process.env['POSTGRES_BIN'];
  if (given !== undefined) return given;
  const base = '/usr/lib/postgresql';
  if (!existsSync(base)) return undefined;
  const [newest] = readdirSync(base).sort((a, b) => Number(b) - Number(a));
  const folder = join(base, newest ?? '', 'bin');
  return existsSync(join(folder, 'initdb')) ? folder : undefined;
}

/**
 * Returns the user to run as. PostgreSQL refuses to run as root, so root uses the account that the
 * PostgreSQL package created.
 */
function asUser(): { uid?: number; gid?: number } {
  if (process.getuid?.() !== 0) return {};
  const id = (flag: string): number => Number(execFileSync('id', [flag, 'postgres']).toString());
  return { uid: id('-u'), gid: id('-g') };
}
