// Runs the servers and commands of any build on the folders of a fixture. README.md lists these folders.
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { ThemisClient } from '@themisdb/client';
import { freePorts, ServerProcess } from '@themisdb/testing/server-process';
import { untilSuccess } from '@themisdb/testing/until';
import { commandOf } from './builds.ts';
import { password } from './contents.ts';

const run = promisify(execFile);
const nodeIds = [1, 2, 3];

/** A single server or a cluster. */
export interface Database {
  readonly servers: readonly ServerProcess[];
  /** Connects as `root`, who may not exist yet if `auth` is null. */
  client(options?: { readonly auth?: null; readonly type?: typeof ThemisClient }): ThemisClient;
  /** Runs a command as `root`, and returns its output. */
  themisdb(...args: readonly string[]): Promise<string>;
  /** Starts the servers that are stopped, and waits until all are ready. */
  start(): Promise<void>;
  stop(): Promise<void>;
  kill(): Promise<void>;
}

export class Site {
  readonly folder: string;
  readonly #ports: readonly number[];
  readonly #servers: ServerProcess[] = [];
  readonly #clients: ThemisClient[] = [];

  private constructor(folder: string, ports: readonly number[]) {
    this.folder = folder;
    this.#ports = ports;
  }

  static async at(folder: string): Promise<Site> {
    return new Site(folder, await freePorts(1 + 2 * nodeIds.length));
  }

  path(name: string): string {
    return join(this.folder, name);
  }

  /** Runs a command, and returns its output. */
  async command(
    build: string,
    args: readonly string[],
    { input = '', variables = {} }: { input?: string; variables?: NodeJS.ProcessEnv } = {},
  ): Promise<string> {
    const env = { ...process.env, HOME: this.path('home'), ...variables };
    const running = run(process.execPath, [commandOf(build), ...args], { cwd: this.folder, env });
    running.child.stdin!.on('error', () => undefined).end(input);
    return (await running).stdout;
  }

  /** Runs a program in which `db` is the folder `embedded`, and returns its output. */
  async embedded(build: string, options: object, program: string): Promise<string> {
    const entry = pathToFileURL(join(build, 'packages/themisdb/dist/bundle/index.js'));
    const code = `const db = await (await import('${entry.href}')).open('embedded', ${JSON.stringify(options)});
      ${program};
      await db.close();`;
    const args = ['--input-type=module', '--eval', code];
    const env = { ...process.env, FORCE_COLOR: '0' };
    return (await run(process.execPath, args, { cwd: this.folder, env })).stdout.trim();
  }

  /** Creates the folder `certificates`, and returns its passphrase. */
  async secure(build: string): Promise<string> {
    const addresses = nodeIds.map((id) => `127.0.0.1:${this.#ports[id]}`);
    const made = await this.command(build, ['secure', '--cluster', 'certificates', ...addresses]);
    return /shown once: +(\S+)/.exec(made)![1]!;
  }

  single(build: string, name = 'single'): Database {
    const config = {
      'cluster.shards': 2,
      'backup.target': this.path('scheduled'),
      encryptionKeys: this.path('secret'),
    };
    const server = this.#server(build, name, this.#ports[0]!, config);
    return this.#database(build, [server], [server.url], () => server.untilReady());
  }

  cluster(build: string): Database {
    const peers = nodeIds.map((id) => ({
      id,
      address: `127.0.0.1:${this.#ports[nodeIds.length + id]}`,
      url: `https://127.0.0.1:${this.#ports[id]}`,
    }));
    const servers = peers.map(({ id, address }) =>
      this.#server(build, `node${id}`, this.#ports[id]!, {
        certs: this.path(`certificates/node${id}`),
        encryptionKeys: this.path('secret'),
        cluster: { id: 'certificates', node: id, listen: address, peers, shards: 3 },
      }),
    );
    const urls = peers.map(({ url }) => url);
    const untilReady = async (): Promise<void> => {
      for (const url of urls) {
        const client = this.#client(ThemisClient, { url, tls: this.#operatorTls() });
        await untilSuccess(() => client.request('GET', '/readyz'));
      }
    };
    return this.#database(build, servers, urls, untilReady);
  }

  async close(): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all(this.#servers.map((server) => server.kill()));
  }

  #server(build: string, name: string, port: number, config: object): ServerProcess {
    const options = { folder: this.path(name), port, command: commandOf(build) };
    const server = new ServerProcess({ ...options, config: { ...config, logLevel: 'info' } });
    this.#servers.push(server);
    return server;
  }

  #client(type: typeof ThemisClient, options: ClientOptions): ThemisClient {
    const client = new type(options);
    this.#clients.push(client);
    return client;
  }

  #operatorTls(): { ca: string; cert: string; key: string } {
    const read = (name: string): string =>
      readFileSync(this.path(`certificates/admin/${name}`), 'utf8');
    return { ca: read('root.crt'), cert: read('client.crt'), key: read('client.key') };
  }

  #database(
    build: string,
    servers: readonly ServerProcess[],
    urls: readonly string[],
    untilReady: () => Promise<void>,
  ): Database {
    const isSecured = servers.length > 1;
    const client: Database['client'] = ({ auth, type = ThemisClient } = {}) => {
      const tls = isSecured ? this.#operatorTls() : undefined;
      if (auth === null) return this.#client(type, { url: [...urls], ...(tls && { tls }) });
      const login = { url: [...urls], auth: { user: 'root', password } };
      return this.#client(type, { ...login, ...(tls && { tls: { ca: tls.ca } }) });
    };
    return {
      servers,
      client,
      themisdb: async (...args) => {
        const variables: NodeJS.ProcessEnv = { THEMIS_URL: urls.join() };
        if (isSecured) variables['THEMIS_CERTS'] = this.path('certificates/admin');
        else {
          const json = { user: 'root', password };
          const login = client({ auth: null }).request<Login>('POST', '/auth/login', { json });
          variables['THEMIS_TOKEN'] = (await login).token;
        }
        return await this.command(build, args, { variables });
      },
      async start() {
        for (const server of servers) if (!server.isRunning) server.start();
        await untilReady();
      },
      stop: async () => void (await Promise.all(servers.map((server) => server.stop()))),
      kill: async () => void (await Promise.all(servers.map((server) => server.kill()))),
    };
  }
}

type ClientOptions = Exclude<ConstructorParameters<typeof ThemisClient>[0], string | undefined>;

interface Login {
  readonly token: string;
}
