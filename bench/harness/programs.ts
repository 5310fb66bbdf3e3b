import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** Runs a program and returns its output. Rejects if it fails. */
export async function run(program: string, ...args: readonly (string | number)[]): Promise<string> {
  return (await promisify(execFile)(program, args.map(String))).stdout;
}

export function psql(url: string, ...statements: readonly string[]): Promise<string> {
  return run('psql', '-Xv', 'ON_ERROR_STOP=1', url, ...statements.flatMap((text) => ['-c', text]));
}

/** Returns the transactions per second. Rejects if a transaction failed. */
export async function pgbench(url: string, ...args: readonly (string | number)[]): Promise<number> {
  const output = await run('pgbench', '-n', ...args, url);
  if (!output.includes('failed transactions: 0 ')) throw new Error(output);
  return Number(/tps = ([\d.]+)/.exec(output)![1]);
}

/** Returns the URL at which PostgreSQL's clients reach a ThemisDB server. */
export function sqlUrlOf({ url }: { readonly url: string }): string {
  return `postgres://postgres@${new URL(url).host}/postgres`;
}
