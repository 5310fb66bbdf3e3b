import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:os';
import { delimiter, resolve } from 'node:path';
import { themisError } from '@themisdb/protocol';
import type { SqlListener } from '@themisdb/server/embedded';
import { serveFolder } from '../data-folder.ts';
import { onNpxExit } from '../interrupt.ts';
import type { Terminal } from '../terminal.ts';
import type { Setup } from './index.ts';

interface RunFlags {
  readonly data: string;
  readonly namespace: string;
}

export const setupRun: Setup = (command, terminal, fail) => {
  command
    .option('-d, --data <folder>', 'data folder, which is created if necessary', './data')
    .option('-n, --namespace <name>', 'namespace to use', 'default')
    .addHelpText(
      'after',
      `
The folder may be open in other programs. The command also gets PGHOST, PGPORT, PGUSER, PGPASSWORD and PGDATABASE,
and THEMIS_URL and THEMIS_TOKEN. Its exit code is passed on.

Examples:
  $ npx themisdb run -- drizzle-kit migrate
  $ npx themisdb run --data ./library -- psql`,
    )
    .action(async (words: string[], { data, namespace }: RunFlags) => {
      const served = await serveFolder(data, namespace);
      try {
        fail(await run(words, served.port, terminal));
      } finally {
        await served.close();
      }
    });
};

async function run(words: string[], port: SqlListener, { variables }: Terminal): Promise<number> {
  const url = new URL(port.url);
  const path = Object.keys(variables).find((name) => name.toUpperCase() === 'PATH') ?? 'PATH';
  const env = {
    ...variables,
    [path]: [resolve('node_modules/.bin'), variables[path]].filter(Boolean).join(delimiter),
    DATABASE_URL: port.url,
    PGHOST: url.hostname,
    PGPORT: url.port,
    PGUSER: url.username,
    PGPASSWORD: port.password,
    PGDATABASE: url.pathname.slice(1),
    THEMIS_URL: port.httpUrl,
    THEMIS_TOKEN: port.password,
  };
  // On Windows, the commands of npm packages are scripts for its shell.
  const child =
    process.platform === 'win32'
      ? spawn(words.map(quotedForWindows).join(' '), { env, stdio: 'inherit', shell: true })
      : spawn(words[0]!, words.slice(1), { env, stdio: 'inherit' });
  const terminate = (): void => void child.kill('SIGTERM');
  // The terminal sends Ctrl-C to the program too. For psql, it only cancels a statement.
  const ignore = (): void => undefined;
  process.on('SIGINT', ignore).on('SIGTERM', terminate);
  onNpxExit(variables, terminate);
  try {
    const [code, signal] = (await once(child, 'exit')) as [number | null, NodeJS.Signals];
    return code ?? 128 + constants.signals[signal];
  } catch (cause) {
    throw themisError('CONFIG_INVALID', {
      message: `cannot run ${words[0]} (${(cause as NodeJS.ErrnoException).code}); install it in this project, or add it to PATH`,
      cause,
    });
  } finally {
    process.off('SIGINT', ignore).off('SIGTERM', terminate);
  }
}

const quotedForWindows = (word: string): string =>
  /^[\w./\\:=-]+$/.test(word) ? word : `"${word.replaceAll('"', '""')}"`;
