import type { ThemisError } from '@themisdb/base';
import { execFile } from 'node:child_process';
import { hash } from 'node:crypto';
import { promisify } from 'node:util';
import { themisError } from '@themisdb/protocol';
import type { RemoteConnection } from '@themisdb/server';

/** One object of a dump, such as `TABLE orders`, with its statements. */
export interface DumpEntry {
  readonly title: string;
  readonly text: string;
  /** Whether leaving it out would give a role more access than it has in PostgreSQL. */
  readonly isRestriction?: boolean;
  /** For a GRANT or a REVOKE: the errors that leave no role with more access. */
  readonly harmless?: RegExp;
}

/** Reads the schema with `pg_dump`, which knows every kind of object and their order. */
export async function dumpSchema(connection: string): Promise<DumpEntry[]> {
  // Other users of the machine can see the arguments of a process.
  const url = URL.canParse(connection) ? new URL(connection) : undefined;
  const env = {
    ...process.env,
    ...(url?.password && { PGPASSWORD: decodeURIComponent(url.password) }),
  };
  if (url !== undefined) url.password = '';
  const omitted = ['publications', 'subscriptions', 'tablespaces', 'password'].map(
    (each) => `--no-${each}`,
  );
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

/** The SQLSTATEs of a role or an object that does not exist. */
const missing = /^(42704|42883|42P01|3F000)$/;
const ownedKinds =
  /^(TABLE|(MATERIALIZED )?VIEW|SEQUENCE|FUNCTION|PROCEDURE|AGGREGATE|SCHEMA|TYPE|DOMAIN) /;

/**
 * Adapts the owners and privileges of a dump to a server that may lack its roles. The objects of superusers go to the superuser
 * who migrates them. A GRANT can be lost, but no restriction.
 */
export async function withAccess(
  entries: readonly DumpEntry[],
  source: RemoteConnection,
): Promise<DumpEntry[]> {
  const superusers = (
    await source.query('SELECT quote_ident(rolname) FROM pg_roles WHERE rolsuper')
  ).flat();
  const hasPolicies = entries.some(({ title }) => title.startsWith('ROW SECURITY '));
  const adapted = entries.flatMap(({ title, text }): DumpEntry[] => {
    if (/^(DEFAULT )?ACL /.test(title))
      return (text.match(/^(GRANT|REVOKE|ALTER DEFAULT PRIVILEGES) [^]*?;$/gm) ?? []).map(
        (statement) => ({
          title,
          text: superusers.reduce<string>(
            (rest, role) => rest.replace(` FOR ROLE ${role} `, ' '),
            statement,
          ),
          harmless: /\bREVOKE /.test(statement) ? missing : /^(42|3F|0A|0L)/,
        }),
      );
    const owning = [...text.matchAll(/^ALTER .* OWNER TO (.*);$/gm)].at(-1);
    if (owning === undefined)
      return [
        {
          title,
          text,
          isRestriction:
            title.startsWith('ROW SECURITY ') ||
            (title.startsWith('POLICY ') && text.includes(' AS RESTRICTIVE ')),
        },
      ];
    const owner = owning[1]!;
    if (superusers.includes(owner) || !ownedKinds.test(title))
      return [
        { title, text: text.slice(0, owning.index) + text.slice(owning.index + owning[0].length) },
      ];
    // The view of a superuser would bypass the policies.
    const needsOwner = hasPolicies && /^(MATERIALIZED )?VIEW /.test(title);
    return [{ title, text: needsOwner ? `${text}\nSELECT ${literal(owner)}::regrole` : text }];
  });
  return [...adapted, ...(await databaseAccess(source))];
}

/** `pg_dump` leaves out the privileges on the database itself. */
async function databaseAccess(source: RemoteConnection): Promise<DumpEntry[]> {
  const templates =
    await source.query(`SELECT format('REVOKE %s ON DATABASE %%I FROM PUBLIC', name) FROM unnest('{CONNECT,TEMPORARY}'::text[]) name
    WHERE NOT has_database_privilege('public', current_database(), name)
    UNION ALL SELECT format('GRANT %s ON DATABASE %%I TO %s', privilege_type, replace(grantee::regrole::text, '%', '%%'))
    FROM pg_database, aclexplode(datacl) WHERE datname = current_database() AND grantee <> 0`);
  return templates.map(([template]) => ({
    title: 'ACL DATABASE',
    text: `DO ${literal(`BEGIN EXECUTE format(${literal(template!)}, current_database()); END`)}`,
    harmless: missing,
  }));
}

export const literal = (text: string): string => `'${text.replaceAll("'", "''")}'`;

/**
 * Begins a transaction, and creates as much of the schema as possible in it. Returns the reasons for the rest.
 * @throws BAD_REQUEST if a restriction cannot be kept.
 */
export async function createSchema(
  target: RemoteConnection,
  entries: readonly DumpEntry[],
): Promise<string[]> {
  const problems: string[] = [];
  await target.query('SET check_function_bodies = off; BEGIN');
  for (const { title, text, isRestriction, harmless } of entries) {
    await target.query('SAVEPOINT entry');
    await target.query(text).catch(async (error: ThemisError) => {
      const sqlstate = String(error.details['sqlstate']);
      // The restrictions of a table that is left out do not matter.
      if (
        isRestriction === true &&
        !(
          sqlstate === '42P01' &&
          problems.some((each) =>
            each.startsWith(`TABLE ${title.replace(/^(POLICY|ROW SECURITY) /, '').split(' ')[0]}:`),
          )
        )
      )
        throw themisError('BAD_REQUEST', {
          message: `${title} restricts access, so it cannot be left out, and nothing was changed: ${error.message}`,
        });
      if (harmless?.test(sqlstate) !== true) problems.push(`${title}: ${error.message}`);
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
