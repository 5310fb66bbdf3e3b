import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough, Readable } from 'node:stream';
import { makeConfig, startServer, type StartOptions } from '@themisdb/server';
import { main } from '../bin/main.ts';

export interface Run {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

type Variables = Readonly<Record<string, string>>;

/** Runs commands in this process, against a dedicated server and a temporary folder. */
export interface TestCli {
  readonly url: string;
  readonly folder: string;
  run(args: readonly string[], input?: string, variables?: Variables): Promise<Run>;
  /** Writes a file into the folder; returns its path. */
  file(name: string, content: string | Uint8Array): string;
  stop(): Promise<void>;
}

export async function startTestCli(
  settings: Readonly<Record<string, string | number>> = {},
  options: StartOptions = {},
): Promise<TestCli> {
  const folder = mkdtempSync(join(tmpdir(), 'themis-cli-'));
  const flags = { port: 0, engine: 'memory', 'log-level': 'error', 'limits-password-cost': 10 };
  const server = await startServer(makeConfig({ ...flags, ...settings }), options);
  const logins = join(folder, 'logins');
  return {
    url: server.url,
    folder,
    run: (args, input = '', variables = {}) =>
      run(args, input, { THEMIS_URL: server.url, THEMIS_CLI_LOGINS: logins, ...variables }),
    file(name, content) {
      const path = join(folder, name);
      writeFileSync(path, content);
      return path;
    },
    async stop() {
      await server.stop({ graceMs: 1_000 });
      rmSync(folder, { recursive: true });
    },
  };
}

/** Runs a command without a server. */
export async function run(
  args: readonly string[],
  input = '',
  variables: Variables = {},
): Promise<Run> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const texts = [stdout, stderr].map(async (stream) => {
    let text = '';
    for await (const chunk of stream) text += String(chunk);
    return text;
  });
  const code = await main(args, {
    stdin: Readable.from([input]),
    stdout,
    stderr,
    isInTerminal: false,
    isOutTerminal: false,
    isErrTerminal: false,
    width: 100,
    hasColor: false,
    variables,
  });
  stdout.end();
  stderr.end();
  const [out, err] = await Promise.all(texts);
  return { code, out: out!, err: err! };
}
