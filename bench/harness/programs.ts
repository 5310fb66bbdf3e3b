import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';

/** Runs a program and returns its output. Rejects if it fails. */
export async function run(program: string, ...args: readonly (string | number)[]): Promise<string> {
  return (await promisify(execFile)(pathOf(program), args.map(String))).stdout;
}

/** `pg_dump` and its relatives refuse a newer server, so they come from the peer's installation. */
function pathOf(program: string): string {
  const folder = process.env['POSTGRES_BIN'];
  return folder !== undefined && program.startsWith('pg_') ? join(folder, program) : program;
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
