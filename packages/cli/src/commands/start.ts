import { hasCode } from '@themisdb/base';
import { themisError } from '@themisdb/protocol';
import {
  awaitFileCallsOrKill,
  configKeys,
  configNames,
  flagOf,
  isRouter,
  loadConfig,
  startServer,
  type ConfigName,
  type RunningServer,
  type ServerConfig,
} from '@themisdb/server';
import { onNpxExit } from '../interrupt.ts';
import { lockHolder } from '../lock-holder.ts';
import { reportError } from '../report-error.ts';
import { exitCodes, type Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';

/** Defines `start`. Every configuration setting is also a flag. */
export const setupStart: Setup = (command, terminal) => {
  command.option('--config <file>', 'configuration file (YAML or JSON); also THEMIS_CONFIG');
  for (const name of configNames) command.option(`--${flagOf(name)} <value>`, describe(name));
  command.addHelpText(
    'after',
    `
Every setting also has an environment variable, such as THEMIS_PORT for --port. Flags override variables, and
variables override the configuration file. SIGHUP reloads cluster.peers and logLevel from the file.`,
  );
  command.action(async () => {
    const { config: file, ...given } = command.opts<Record<string, string>>();
    const flags = Object.fromEntries(
      command.options
        .filter((option) => Object.hasOwn(given, option.attributeName()))
        .map((option) => [option.long!.slice(2), given[option.attributeName()]]),
    );
    const load = (): ServerConfig =>
      loadConfig({ flags, variables: terminal.variables, file }).config;
    const config = load();
    const server = await startOrExplain(config);
    process.on('SIGHUP', () => reload(server, load, terminal));
    welcome(terminal, server, config);
    await untilStopped(server, terminal);
  });
};

function describe(name: ConfigName): string {
  const { summary, default: preset } = configKeys[name];
  const shown = Array.isArray(preset) ? preset.join(',') : String(preset);
  return shown === '' ? summary : `${summary} Default: ${shown}.`;
}

function welcome(terminal: Terminal, server: RunningServer, config: ServerConfig): void {
  const { engine, data, cluster, port } = config;
  const { url } = server;
  const state =
    cluster.node === 0
      ? 'ThemisDB is ready.'
      : `Node ${cluster.node} of ThemisDB is up; ${url}/readyz reports when it has joined the cluster.`;
  const isUsual = port === configKeys.port.default;
  const place = isRouter(config) ? 'none, as a router' : engine === 'memory' ? 'memory' : data;
  if (config.certs !== '' || config.password !== '') {
    const login =
      config.password === ''
        ? 'export THEMIS_CERTS=…/admin, then npx themisdb topology'
        : `psql ${url.replace('https://', 'postgres://postgres@')}`;
    terminal.stdout.write(`
  ${state}   ${url}   data: ${place}${processesNote(server)}

  Authentication is required. As administrator: ${login}

  Stop with Ctrl-C.
`);
    return;
  }
  const sqlUrl = url.replace(/^http:\/\//, 'postgres://postgres@');
  const lines = [
    `Console:     ${url}/ui`,
    `SQL:         npx themisdb shell${isUsual ? '' : ` --url ${url}`}    or    psql ${sqlUrl}`,
    `Any ORM:     DATABASE_URL=${sqlUrl}/postgres`,
    `TypeScript:  await new ThemisClient('${url}').sql('SELECT now()')`,
    ...(isRepository(terminal)
      ? [`Demo data:   ${isUsual ? '' : `THEMIS_URL=${url} `}npm run demo`]
      : []),
  ];
  terminal.stdout.write(`
  ${state}   ${url}   data: ${place}${processesNote(server)}

${lines.map((line) => `  ${line}`).join('\n')}

  If there are no users, any program on this machine has full access: see npx themisdb user add, or npx themisdb secure.
  Stop with Ctrl-C.
`);
}

function processesNote({ sessionProcesses: count }: RunningServer): string {
  return count ? `   ${count} session processes` : '';
}

/** Whether the server was started by this repository's `npm start`, where `npm run demo` is available. */
function isRepository({ variables }: Terminal): boolean {
  return variables['npm_package_name'] === 'themisdb';
}

/** Starts the server. If the data folder is locked, the error names the process that holds the lock. */
async function startOrExplain(config: ServerConfig): Promise<RunningServer> {
  try {
    return await startServer(config, { watchdog: true });
  } catch (error) {
    if (!hasCode(error, 'DATA_LOCKED') || error.details['replaced'] === true) throw error;
    const pid = lockHolder(config.data);
    const who = pid === undefined ? 'another process' : `another process (pid ${pid})`;
    throw themisError('DATA_LOCKED', {
      message: `${who} has the folder ${config.data} open; stop it, or give another folder with --data`,
      cause: error,
    });
  }
}

/** Reloads the configuration. If it is invalid, reports the error and keeps the old one. */
function reload(server: RunningServer, load: () => ServerConfig, terminal: Terminal): void {
  try {
    server.reload(load());
    terminal.stderr.write('cluster.peers and logLevel were reloaded\n');
  } catch (error) {
    reportError(terminal, error);
  }
}

/** Waits for a signal, then shuts down gracefully. A second signal exits immediately with code 1. */
async function untilStopped(
  server: { stop(options?: { graceMs?: number }): Promise<void> },
  terminal: Terminal,
): Promise<void> {
  const next = (): Promise<NodeJS.Signals> =>
    new Promise((resolve) => {
      for (const signal of ['SIGINT', 'SIGTERM'] as const)
        process.once(signal, () => resolve(signal));
    });
  await Promise.race([next(), new Promise<void>((stop) => onNpxExit(terminal.variables, stop))]);
  terminal.stderr.write('shutting down …\n');
  // Exit explicitly, because the pending shutdown would keep the process alive.
  void next()
    .then(awaitFileCallsOrKill)
    .then(() => process.exit(exitCodes.failed));
  try {
    await server.stop({ graceMs: 30_000 });
  } finally {
    await awaitFileCallsOrKill();
  }
}
