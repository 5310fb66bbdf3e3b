// Moves a PostgreSQL database by a subscription. The schema and the subscription are created in one transaction, so the
// command can be interrupted anywhere and run again.
import { setTimeout as sleep } from 'node:timers/promises';
import { themisError } from '@themisdb/protocol';
import type { RemoteConnection } from '@themisdb/server';
import { checksumOf } from './checksum.ts';
import { createSchema, dumpSchema, fingerprintsOf, literal, withAccess } from './schema.ts';

export interface MigrateFlags {
  readonly from: string;
  readonly to: string;
  readonly name: string;
  readonly skipUnsupported: boolean;
  readonly fullIdentity: boolean;
  readonly ignoreSchemaChanges: boolean;
  readonly check?: boolean;
  readonly finish?: boolean;
  readonly abort?: boolean;
}

interface Deps {
  readonly flags: MigrateFlags;
  readonly source: RemoteConnection;
  readonly target: RemoteConnection;
  readonly connect: (url: string) => Promise<RemoteConnection>;
  readonly say: (line: string) => void;
}

/** The result of `subscription_status`. */
interface Status {
  readonly tables: number;
  readonly copied: number;
  readonly lsn?: string;
  readonly lag_ms?: number;
  readonly copying?: { readonly table: string; readonly rows: number };
  readonly problem?: string;
}

const refused = (message: string): Error => themisError('BAD_REQUEST', { message });
const listed = (lines: readonly string[]): string => lines.map((line) => `\n  ${line}`).join('');

async function valuesOf(connection: RemoteConnection, query: string): Promise<string[]> {
  return (await connection.query(query)).map(([value]) => value!);
}

/** The qualified names of the user's relations that meet a condition on `pg_class c`. */
function relationsOf(connection: RemoteConnection, condition: string): Promise<string[]> {
  return valuesOf(
    connection,
    `SELECT format('%I.%I', nspname, relname) FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
    WHERE nspname !~ '^(pg_|information_schema$)' AND c.oid NOT IN (SELECT objid FROM pg_depend WHERE deptype = 'e') AND ${condition} ORDER BY c.oid`,
  );
}

const isLogged = "relkind = 'r' AND relpersistence = 'p'";

export class Migration {
  readonly #deps: Deps;

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  async run(): Promise<void> {
    const { flags, say } = this.#deps;
    if (flags.abort === true) {
      await this.#disconnect();
      return say('The migration has ended. The tables that were copied remain.');
    }
    if ((await this.#status()) === null) await this.#begin();
    else if (flags.check === true) say('The migration has already begun.');
    if (flags.check === true) return;
    await this.#catchUp();
    if (flags.finish === true) return await this.#finish();
    say(
      'All tables are copied, and the server follows their changes. To switch over, stop the writes to PostgreSQL, and run this command again with --finish.',
    );
  }

  async #status(): Promise<Status | null> {
    const [json] = await valuesOf(
      this.#deps.target,
      `SELECT subscription_status('${this.#deps.flags.name}')`,
    );
    return JSON.parse(json ?? 'null') as Status | null;
  }

  async #begin(): Promise<void> {
    const { flags, source, target, say } = this.#deps;
    const { name } = flags;
    const all = await relationsOf(source, isLogged);
    const existing = (await relationsOf(target, "relkind = 'r'")).filter((table) =>
      all.includes(table),
    );
    if (existing.length > 0)
      throw refused(
        `these tables already exist in ThemisDB; drop them, or give another database with --to:${listed(existing)}`,
      );
    await this.#warnOfCollation();
    await this.#warnOfOwners();
    const dumped = await dumpSchema(flags.from);
    const entries = await withAccess(dumped, source);
    say(`Checking ${dumped.length} objects.`);
    const problems = await createSchema(target, entries);
    const tables = (await relationsOf(target, "relkind = 'r'")).filter((table) =>
      all.includes(table),
    );
    await target.query('ROLLBACK');
    const keyless = await this.#mustBeMovable(tables, problems);
    if (flags.check === true) return say('The database can be moved. Nothing was changed.');

    // The slot of an interrupted attempt is of no use. One that another migration uses cannot be dropped.
    await this.#cleanSource();
    for (const table of keyless) await source.query(`ALTER TABLE ${table} REPLICA IDENTITY FULL`);
    await source.query(
      `CREATE PUBLICATION "${name}" ${tables.length > 0 ? `FOR TABLE ONLY ${tables.join(', ONLY ')}` : ''}`,
    );
    try {
      await source.query(
        `COMMENT ON PUBLICATION "${name}" IS ${literal(fingerprintsOf(dumped).join('\n'))}`,
      );
      say('Creating the replication slot, which waits for the open transactions of PostgreSQL.');
      const [version] = await valuesOf(source, 'SHOW server_version_num');
      const failover = Number(version) >= 170_000 ? ', failover => true' : '';
      await source.query(
        `SELECT pg_create_logical_replication_slot('${name}', 'pgoutput'${failover})`,
      );
      const further = (await createSchema(target, entries)).filter(
        (problem) => !problems.includes(problem),
      );
      if (further.length > 0)
        throw refused(`the schema could not be created; run the command again:${listed(further)}`);
      await target.query(
        `CREATE SUBSCRIPTION "${name}" CONNECTION ${literal(flags.from)} PUBLICATION "${name}" WITH (create_slot = false)`,
      );
    } catch (error) {
      await this.#cleanSource().catch(() => undefined);
      throw error;
    }
    await target.query('COMMIT');
  }

  async #warnOfCollation(): Promise<void> {
    const { source, say } = this.#deps;
    // The column for a locale of ICU depends on the version of PostgreSQL.
    const [locale = 'C'] = await valuesOf(
      source,
      `SELECT coalesce(to_jsonb(d) ->> 'datlocale', to_jsonb(d) ->> 'daticulocale', datcollate::text)
      FROM pg_database d WHERE datname = current_database()`,
    );
    if (!/^(C|POSIX|C\.utf-?8)$/i.test(locale))
      say(
        `Warning: in ThemisDB, the database has the collation "C" instead of "${locale}"; declare other collations on its columns.`,
      );
  }

  async #warnOfOwners(): Promise<void> {
    const { source, target, say } = this.#deps;
    const known = await valuesOf(target, 'SELECT rolname FROM pg_roles');
    const owners = await valuesOf(
      source,
      `SELECT DISTINCT rolname FROM pg_shdepend JOIN pg_roles r ON r.oid = refobjid JOIN pg_database d ON d.oid = dbid
      WHERE datname = current_database() AND deptype = 'o' AND NOT rolsuper ORDER BY 1`,
    );
    const unknown = owners.filter((name) => !known.includes(name));
    if (unknown.length > 0)
      say(
        `Warning: these roles do not exist in ThemisDB, so you will own their objects:${listed(unknown)}`,
      );
  }

  /** Reports all obstacles at once. Returns the tables that need a replica identity. */
  async #mustBeMovable(tables: readonly string[], ofSchema: readonly string[]): Promise<string[]> {
    const { flags, source, say } = this.#deps;
    const problems = [
      ...ofSchema,
      ...(await relationsOf(source, "relkind = 'r' AND relpersistence = 'u'")).map(
        (table) => `the rows of ${table}: the table is unlogged`,
      ),
      ...(await valuesOf(
        source,
        "SELECT 'large objects: they are not supported' FROM pg_largeobject_metadata LIMIT 1",
      )),
    ];
    const keyless = (
      await relationsOf(
        source,
        `${isLogged} AND relreplident <> 'f' AND pg_get_replica_identity_index(c.oid) IS NULL`,
      )
    ).filter((table) => tables.includes(table));
    const [level] = await valuesOf(source, 'SHOW wal_level');
    const obstacles = [
      level !== 'logical' &&
        `PostgreSQL has wal_level = ${level}. Run ALTER SYSTEM SET wal_level = logical there, and restart it.`,
      keyless.length > 0 &&
        !flags.fullIdentity &&
        `PostgreSQL would refuse to update these tables while they are published, because they have no primary key. Add one, or give --full-identity:${listed(keyless)}`,
      problems.length > 0 &&
        !flags.skipUnsupported &&
        `These objects cannot be moved. Change them, or give --skip-unsupported:${listed(problems)}`,
    ].filter(Boolean);
    if (obstacles.length > 0)
      throw refused(
        `the database cannot be moved yet, and nothing was changed.\n${obstacles.join('\n')}`,
      );
    if (problems.length > 0) say(`Leaving out:${listed(problems)}`);
    return keyless;
  }

  /** Waits until ThemisDB has everything that PostgreSQL has committed so far. */
  async #catchUp(source: RemoteConnection = this.#deps.source): Promise<void> {
    const { target, say } = this.#deps;
    // The commit of this transaction makes PostgreSQL flush, and so send, all that precedes it.
    const [goal] = await valuesOf(source, 'SELECT pg_current_wal_insert_lsn(), txid_current()');
    for (let last = { line: '', atMs: -Infinity }; ; await sleep(200)) {
      const status = await this.#status();
      if (status === null) throw refused('the subscription was dropped');
      const [isReached] = await valuesOf(
        target,
        `SELECT pg_wal_lsn_diff('${status.lsn ?? '0/0'}', '${goal}') >= 0`,
      );
      if (isReached === 't' && status.copied === status.tables) return;
      const line = progressOf(status);
      if (line === last.line || performance.now() - last.atMs < 2000) continue;
      last = { line, atMs: performance.now() };
      say(line);
    }
  }

  async #finish(): Promise<void> {
    const { flags, source, target, connect, say } = this.#deps;
    const tables = await valuesOf(
      source,
      `SELECT format('%I.%I', schemaname, tablename) FROM pg_publication_tables WHERE pubname = '${flags.name}' ORDER BY 1`,
    );
    const others = (await relationsOf(source, isLogged)).filter((table) => !tables.includes(table));
    if (others.length > 0 && !flags.skipUnsupported)
      throw refused(
        `these tables were not moved; add them to the publication and the subscription, or give --skip-unsupported:${listed(others)}`,
      );
    if (!flags.ignoreSchemaChanges) await this.#mustHaveSameSchema();
    say('Locking the tables of PostgreSQL against writes, and comparing them.');
    await source.query(
      `SET row_security = off; BEGIN; ${tables.length > 0 ? `LOCK TABLE ${tables.join(', ')} IN SHARE MODE` : ''}`,
    );
    await this.#catchUp(await connect(flags.from));
    const differences: string[] = [];
    for (const table of tables) {
      const columns = await valuesOf(
        source,
        `SELECT quote_ident(attname) FROM pg_attribute WHERE attrelid = ${literal(table)}::regclass AND attnum > 0 AND NOT attisdropped ORDER BY attnum`,
      );
      const [theirs, ours] = await Promise.all(
        [source, target].map((each) =>
          checksumOf(each, `SELECT ${columns.join(', ')} FROM ONLY ${table}`),
        ),
      );
      if (theirs === ours) say(`  ${table}: ${ours}`);
      else differences.push(`${table}: ${theirs} in PostgreSQL, but ${ours} in ThemisDB`);
    }
    if (differences.length > 0)
      throw refused(
        `these tables differ, so the migration is not finished. Was ThemisDB written to? To start over, use --abort and drop the tables:${listed(differences)}`,
      );
    await this.#copyDerived();
    await source.query('COMMIT');
    await this.#disconnect();
    say(
      'The checksums of all tables are equal, the sequences are set, and the slot is dropped. Point the application to ThemisDB. Grants were copied only for the roles that exist there.',
    );
  }

  async #mustHaveSameSchema(): Promise<void> {
    const { flags, source } = this.#deps;
    const [comment] = await valuesOf(
      source,
      `SELECT obj_description(oid, 'pg_publication') FROM pg_publication WHERE pubname = '${flags.name}'`,
    );
    const [before, now] = [
      new Set(comment?.split('\n')),
      new Set(fingerprintsOf(await dumpSchema(flags.from))),
    ];
    const titles = [...before, ...now]
      .filter((each) => before.has(each) !== now.has(each))
      .map((each) => each.replace(/^\w+ /, ''));
    if (titles.length > 0)
      throw refused(
        `these objects have changed in PostgreSQL since the migration began; make the same changes in ThemisDB, and give --ignore-schema-changes:${listed([...new Set(titles)])}`,
      );
  }

  /** Logical replication covers neither sequences nor materialized views. */
  async #copyDerived(): Promise<void> {
    const { source, target } = this.#deps;
    const shared = async (condition: string, more = 'true'): Promise<string[]> => {
      const theirs = await relationsOf(source, `${condition} AND ${more}`);
      return (await relationsOf(target, condition)).filter((name) => theirs.includes(name));
    };
    for (const sequence of await shared("relkind = 'S'")) {
      const [last, isCalled] = (
        await source.query(`SELECT last_value, is_called FROM ${sequence}`)
      )[0]!;
      await target.query(
        `SELECT setval(${literal(sequence)}, ${literal(last!)}, ${literal(isCalled!)})`,
      );
    }
    for (const view of await shared("relkind = 'm'", 'relispopulated'))
      await target.query(`SET LOCAL search_path = public; REFRESH MATERIALIZED VIEW ${view}`);
  }

  async #disconnect(): Promise<void> {
    await this.#deps.target.query(`DROP SUBSCRIPTION IF EXISTS "${this.#deps.flags.name}"`);
    await this.#cleanSource();
  }

  async #cleanSource(): Promise<void> {
    const {
      source,
      flags: { name },
    } = this.#deps;
    await source.query(
      `SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = '${name}' AND database = current_database()`,
    );
    await source.query(`DROP PUBLICATION IF EXISTS "${name}"`);
  }
}

function progressOf({ tables, copied, copying, lag_ms, problem }: Status): string {
  if (problem !== undefined) return `Waiting: ${problem}`;
  if (copied === tables)
    return lag_ms === undefined
      ? 'Following the changes.'
      : `Following the changes, ${Math.round(lag_ms / 1000)} s behind.`;
  return `Copied ${copied} of ${tables} tables${copying ? `, and ${copying.rows.toLocaleString('en-US')} rows of ${copying.table}` : ''}.`;
}
