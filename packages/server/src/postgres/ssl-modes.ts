// libpq's `sslmode`. The library `pg` has another default, and makes only one attempt.
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { sqlError } from '@themisdb/sql';

/** For each mode, those of `pg` that are tried in turn. Its `prefer` requires TLS, and verifies nothing. */
const attemptsByMode = new Map([
  ['disable', ['disable']],
  ['allow', ['disable', 'prefer']],
  ['prefer', ['prefer', 'disable']],
  ['require', ['require']],
  ['verify-ca', ['verify-ca']],
  ['verify-full', ['verify-full']],
]);

/** The keywords that name a file, and their defaults in `~/.postgresql`. */
const defaultFiles = {
  sslrootcert: 'root.crt',
  sslcert: 'postgresql.crt',
  sslkey: 'postgresql.key',
};

/** Returns the URLs that `pg` should try in turn. @throws 08001 for a mode that is unknown or cannot be used. */
export function sslAttemptsOf(given: URL): URL[] {
  const url = new URL(given);
  const { searchParams: parameters } = url;
  const trustsSystem = (parameters.get('sslrootcert') ?? process.env['PGSSLROOTCERT']) === 'system';
  const mode =
    parameters.getAll('sslmode').at(-1) ??
    (parameters.get('ssl') === 'true'
      ? 'require'
      : (process.env['PGSSLMODE'] ?? (trustsSystem ? 'verify-full' : 'prefer')));
  const attempts = attemptsByMode.get(mode);
  if (attempts === undefined)
    throw sqlError('08001', `invalid sslmode value: "${mode}"`, {
      hint: `Use one of ${[...attemptsByMode.keys()].join(', ')}.`,
    });
  if (trustsSystem && mode !== 'verify-full')
    throw sqlError('08001', `weak sslmode "${mode}" may not be used with sslrootcert=system`);
  parameters.set('uselibpqcompat', 'true');
  const isSocket = /^(\/|%2f)/i.test(parameters.get('host') ?? url.hostname);
  return (isSocket ? ['disable'] : attempts).map((each) => {
    const attempt = new URL(url);
    attempt.searchParams.set('sslmode', each);
    for (const [keyword, name] of Object.entries(defaultFiles)) {
      const file =
        each === 'disable' ? undefined : (parameters.get(keyword) ?? fileOf(keyword, name));
      // Without a file, the authorities of Node.js are trusted.
      if (file === undefined || file === 'system') attempt.searchParams.delete(keyword);
      else attempt.searchParams.set(keyword, file);
    }
    if (each === 'verify-ca' && !attempt.searchParams.get('sslrootcert'))
      throw sqlError('08001', 'sslmode "verify-ca" needs a root certificate, but there is none', {
        hint: "Name its file with sslrootcert, or use sslmode=verify-full with sslrootcert=system for the system's authorities.",
      });
    return attempt;
  });
}

function fileOf(keyword: string, name: string): string | undefined {
  const path = join(homedir(), '.postgresql', name);
  return process.env[`PG${keyword.toUpperCase()}`] ?? (existsSync(path) ? path : undefined);
}

/** Whether the server has no TLS, which `pg` reports without a code. */
export function lacksSsl(error: unknown): boolean {
  return (error as Error).message === 'The server does not support SSL connections';
}

/** Whether the server has refused the connection for being encrypted, or for not being so. A wrong password is not sent twice. */
export function mayAcceptOtherwise(error: unknown): boolean {
  return lacksSsl(error) || (error as { code?: string }).code === '28000';
}
