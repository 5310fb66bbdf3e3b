import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { promisify } from 'node:util';
import { themisError } from '@themisdb/protocol';
import type { RemoteConnection } from '@themisdb/server';

/** One object of a dump, such as `TABLE orders`, with its statements. */
export interface DumpEntry {
  readonly title: string;
  readonly text: string;
}

/** Reads the schema with `pg_dump`, which knows every kind of object and their order. Owners and grants are left out. */
export async function dumpSchema(connection: string): Promise<DumpEntry[]> {
  // Other users of the machine can see the arguments of a process.
  const url = URL.canParse(connection) ? new URL(connection) : undefined;
  const env = {
    ...process.env,
    ...(url?.password && { PGPASSWORD: decodeURIComponent(url.password) }),
  };
  if (url !== undefined) url.password = '';
  const omitted = [
    'owner',
    'privileges',
    'publications',
    'subscriptions',
    'tablespaces',
    'password',
  ].map((each) => `--no-${each}`);
  const { stdout } = await promisify(execFile)(
    'pg_dump',
    ['--schema-only', '--encoding=UTF8', ...omitted, `--dbname=${url?.href ?? connection}`],
    { env, maxBuffer: 2 ** 28 },
  ).catch(({ code, stderr }: { code?: string; stderr?: string }) => {
    throw themisError('BAD_REQUEST', {
      message:
        code === 'ENOENT'
          ? "pg_dump is not installed; install PostgreSQL's client programs, in the version of the source or a newer one"
          : `the schema could not be read: ${stderr?.trim()}`,
    });
  });
  return stdout
    .replace(/^\\unrestrict \w+\s*$/m, '')
    .split(/^--\r?\n(?=-- Name: .*; Type: )/m)
    .slice(1)
    .map((text) => {
      const [, name, type] = /^-- Name: (.*); Type: (.*?);/.exec(text)!;
      return { title: `${type} ${name}`, text };
    });
}

/** Begins a transaction, and creates as much of the schema as possible in it. Returns the reasons for the rest. */
export async function createSchema(
  target: RemoteConnection,
  entries: readonly DumpEntry[],
): Promise<string[]> {
  const problems: string[] = [];
  await target.query('SET check_function_bodies = off; BEGIN');
  for (const { title, text } of entries) {
    await target.query('SAVEPOINT entry');
    await target.query(text).catch(async (error: Error) => {
      problems.push(`${title}: ${error.message}`);
      await target.query('ROLLBACK TO entry');
    });
    await target.query('RELEASE entry');
  }
  return problems;
}

/** Returns a hash and the title of each entry. The replica identity is ignored, because a migration can change it. */
export function fingerprintsOf(entries: readonly DumpEntry[]): string[] {
  return entries.map(
    ({ title, text }) =>
      `${hash('sha256', text.replace(/^(--.*|SET .*;|ALTER TABLE .* REPLICA IDENTITY .*;)$|\s/gm, '')).slice(0, 8)} ${title}`,
  );
}
