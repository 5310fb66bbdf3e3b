import { execFile } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { makeConfig, startServer } from '@themisdb/server';
import { Prng } from '@themisdb/base';
import { randomDdl } from '@themisdb/sql-session/testing';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { afterAll, expect, test } from 'vitest';
import { byEffort, effort, hasFixedSamples, seedsByEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';

const cwd = fileURLToPath(new URL('../tasks', import.meta.url));
const python = '/opt/themisdb-sql-clients/bin/python';
const psql = 'psql -X -q -v ON_ERROR_STOP=1';
const driver = '/usr/share/java/postgresql.jar';

type Tasks = Readonly<Record<string, readonly [command: string, needed?: string]>>;

/** The command of each task, in which `$DATABASE_URL` is set, and a file that it needs. */
const usualTasks: Tasks = {
  psql: ['psql -X -f psql.sql $DATABASE_URL'],
  'node-postgres': ['node node-postgres.mjs $DATABASE_URL'],
  psycopg: [`${python} psycopg_tasks.py $DATABASE_URL`, python],
  asyncpg: [`${python} asyncpg_tasks.py $DATABASE_URL`, python],
  'SQLAlchemy with pandas': [`${python} sqlalchemy_tasks.py $DATABASE_URL`, python],
  JDBC: [`java -XX:TieredStopAtLevel=1 -cp ${driver} Jdbc.java $DATABASE_URL`, driver],
};

/** `npm run suite -- sql-clients` installs and runs these too. */
const runsAll = effort === 'full';
const moreTasks: Tasks = {
  'psql with Ctrl-C': ['sh interrupt.sh $DATABASE_URL'],
  'postgres.js': ['node postgres-js.mjs $DATABASE_URL'],
  Kysely: ['node kysely.mjs $DATABASE_URL'],
  Alembic: [`${python} alembic_tasks.py $DATABASE_URL`, join(dirname(python), 'alembic')],
  Prisma: [
    `${psql} -f dump.sql $DATABASE_URL && cd prisma && ../../node_modules/.bin/prisma db pull --print`,
  ],
  'A replay of dashboards': [`${psql} -f dashboards.sql $DATABASE_URL`],
};

const folder = mkdtempSync(join(tmpdir(), 'themis-sql-clients-'));
const postgres = await PostgresProcess.create(folder, ['fsync=off', 'timezone=UTC']);
const server = await startServer(
  makeConfig({ port: 0, engine: 'memory', 'log-level': 'error', 'cluster-shards': 3 }),
);

/** With several shards, `\d+` also says where a table lies. */
const placement = 'Options: placement=whole, shard=shard-001\n';

afterAll(async () => {
  await Promise.all([server.stop(), postgres?.end('SIGQUIT')]);
  rmSync(folder, { recursive: true, force: true });
});

function run(command: string, url: string): Promise<string> {
  const env = { ...process.env, DATABASE_URL: url, CHECKPOINT_DISABLE: '1' };
  return new Promise((resolve, reject) =>
    execFile(
      'bash',
      ['-o', 'pipefail', '-c', `exec 2>&1; ${command}`],
      { cwd, env },
      (error, output) =>
        error === null ? resolve(output) : reject(new Error(`${command} on ${url}\n${output}`)),
    ),
  );
}

/** Creates a database on PostgreSQL or ThemisDB, and returns its URL. */
async function createDatabase({ url }: { readonly url: string }, name: string): Promise<string> {
  const base = `postgres://${new URL(postgres!.url).username}@${new URL(url).host}`;
  const database = name.toLowerCase().replace(/\W/g, '_');
  await run(
    `${psql} -c "CREATE DATABASE ${database} TEMPLATE template0 LOCALE 'C' ENCODING 'UTF8'" $DATABASE_URL`,
    `${base}/postgres`,
  );
  return `${base}/${database}`;
}

test.for(Object.entries({ ...usualTasks, ...(runsAll && moreTasks) }))(
  '%s observes the same as on PostgreSQL',
  async ([name, [command, needed]], { skip }) => {
    skip(postgres === undefined, 'PostgreSQL is not installed');
    skip(needed !== undefined && !existsSync(needed), `${needed} is not installed`);
    const [expected, found] = await Promise.all(
      [postgres!, server].map(async (each) =>
        run(`${psql} -f schema.sql $DATABASE_URL && ${command}`, await createDatabase(each, name)),
      ),
    );
    expect(found!.includes(placement)).toBe(name === 'psql');
    expect(found!.replaceAll(placement, '')).toBe(expected);
  },
);

test('a dump of PostgreSQL loads, and its dump from ThemisDB loads into PostgreSQL unchanged', async ({
  skip,
}) => {
  skip(postgres === undefined, 'PostgreSQL is not installed');
  const [original, middle, copy] = await Promise.all([
    createDatabase(postgres!, 'original'),
    createDatabase(server, 'middle'),
    createDatabase(postgres!, 'returned'),
  ]);
  await run(`${psql} -f schema.sql -f dump.sql -f code.sql $DATABASE_URL`, original);
  await run(`pg_dump ${original} | ${psql} $DATABASE_URL`, middle);
  await run(
    `d=$(mktemp -d) && pg_dump -Fd -j 3 -f $d ${middle} && pg_restore -f - $d | ${psql} $DATABASE_URL && rm -r $d`,
    copy,
  );
  // A dump of ThemisDB names a role as the owner of `public`, where PostgreSQL has `pg_database_owner`.
  await run(`${psql} -c 'ALTER SCHEMA public OWNER TO CURRENT_USER' $DATABASE_URL`, original);
  // The order of the rows can differ, and each dump has a random key.
  const [expected, found] = await Promise.all(
    [original, copy].map(async (url) =>
      (await run('pg_dump $DATABASE_URL', url))
        .replace(/^\\(un)?restrict .*/gm, '')
        .split('\n')
        .sort(),
    ),
  );
  expect(expected).toContain('CREATE VIEW shop.totals AS');
  expect(found).toEqual(expected);
});

/** Prints one line with the oid and the name of every object. */
const listObjects = `SELECT json_agg(json_build_array(oid, name)) FROM (
  SELECT oid, 'relation ' || oid::regclass FROM pg_class UNION ALL SELECT oid, 'schema ' || nspname FROM pg_namespace
  UNION ALL SELECT oid, 'type ' || typname FROM pg_type UNION ALL SELECT oid, 'label ' || enumlabel FROM pg_enum
  UNION ALL SELECT oid, format('constraint %s %s', conrelid, conname) FROM pg_constraint
  UNION ALL SELECT oid, format('default %s %s', adrelid, adnum) FROM pg_attrdef
  UNION ALL SELECT oid, 'policy ' || polname FROM pg_policy UNION ALL SELECT oid, 'role ' || rolname FROM pg_roles
) o (oid, name) WHERE oid >= 16384;`;

/** A command of psql that changes an object which exists at that time, or adds rows. */
function randomChange(prng: Prng, name: string): string {
  const on = (command: string, values: string, rows: string): string =>
    `SELECT format('${command}', ${values}) FROM ${rows} AND oid >= 16384 ORDER BY md5(oid || '${name}') LIMIT 1 \\gexec`;
  const onRelation = (command: string, kind: string): string =>
    on(command, 'oid::regclass', `pg_class WHERE relkind = '${kind}'`);
  const onConstraint = (command: string): string =>
    on(command, 'conrelid::regclass, conname', "pg_constraint WHERE contype <> 'p'");
  return prng.pick([
    onRelation('DROP INDEX %s', 'i'),
    onRelation(`ALTER INDEX %s RENAME TO ${name}`, 'i'),
    onRelation(`ALTER VIEW %s RENAME TO ${name}`, 'v'),
    onRelation(`ALTER SEQUENCE %s RENAME TO ${name}`, 'S'),
    onRelation(`CREATE POLICY ${name} ON %s USING (id > 0)`, 'r'),
    onRelation(`ALTER TABLE %s ADD ${name} float8 DEFAULT random()`, 'r'),
    onRelation(`INSERT INTO %s (id) OVERRIDING SYSTEM VALUE VALUES (${prng.between(1, 9)})`, 'r'),
    onConstraint('ALTER TABLE %s DROP CONSTRAINT %I'),
    onConstraint(`ALTER TABLE %s RENAME CONSTRAINT %I TO ${name}`),
    `ALTER TYPE mood ADD VALUE '${name}' BEFORE 'ok';`,
    `CREATE SCHEMA ${name}; CREATE TABLE ${name}.${name} AS SELECT 1 id;`,
    `CREATE ROLE ${name};`,
  ]);
}

test.for(seedsByEffort(1, 1, 6))(
  'under random DDL, oids stay unique and stable, and the dump has all rows, seed %i',
  async (seed, { skip }) => {
    skip(postgres === undefined, 'PostgreSQL is not installed');
    const prng = new Prng(seed);
    const url = await createDatabase(server, `random_${seed}`);
    const steps = randomDdl(prng, byEffort(25, 25, 50)).flatMap((text, n) => [
      `${text};`,
      randomChange(prng, `n${seed}_${n}`),
    ]);
    steps.push('ALTER TABLE parent RENAME TO renamed;', 'ALTER SCHEMA app RENAME TO moved;');
    const script = join(folder, `random-${seed}.sql`);
    writeFileSync(script, steps.map((step) => `${step}\n${listObjects}\n`).join(''));
    const lines = (await run(`psql -XqAt -f ${script} $DATABASE_URL 2>/dev/null`, url))
      .trim()
      .split('\n');
    expect(lines).toHaveLength(steps.length);
    const used = new Set<string>();
    let before = new Map<string, string>();
    for (const [n, step] of steps.entries()) {
      const objects = JSON.parse(lines[n]!) as [oid: string, name: string][];
      const after = new Map(objects);
      expect(after.size, step).toBe(objects.length);
      const names = new Set(before.values());
      if (step.includes('RENAME'))
        expect(new Set(after.keys()), step).toEqual(new Set(before.keys()));
      else
        expect(
          objects.filter(
            ([oid, name]) => before.get(oid) !== name && (used.has(oid) || names.has(name)),
          ),
          step,
        ).toEqual([]);
      for (const oid of after.keys()) used.add(oid);
      before = after;
    }

    const rowsIn = (database: string): Promise<string> =>
      run(
        `${psql} -At -c "SELECT format('SELECT %L, t::text FROM %1\\$s t;', oid::regclass) FROM pg_class WHERE relkind = 'r' AND oid >= 16384" $DATABASE_URL | ${psql} -At $DATABASE_URL | sort`,
        database,
      );
    const rows = await rowsIn(url);
    if (hasFixedSamples) expect(rows).not.toBe('');
    for (const target of [postgres!, server]) {
      const copy = await createDatabase(target, `random_copy_${seed}`);
      await run(`pg_dump ${url} | ${psql} $DATABASE_URL`, copy);
      expect(await rowsIn(copy)).toBe(rows);
    }
  },
);

test('roles, privileges, policies and partitions are described and dumped as by PostgreSQL', async ({
  skip,
}) => {
  skip(postgres === undefined, 'PostgreSQL is not installed');
  const urls = [await createDatabase(postgres!, 'team'), await createDatabase(server, 'team')];
  for (const url of urls)
    await run(
      `${psql} -c 'CREATE USER dump_owner BYPASSRLS' -c 'CREATE ROLE dump_reader ROLE dump_owner' -f access.sql $DATABASE_URL`,
      url,
    );
  urls.push(await createDatabase(server, 'team_copy'));
  await run(`pg_dump ${urls[1]} | ${psql} $DATABASE_URL`, urls[2]!);
  const commands = [
    'du dump_*',
    'dp team.*',
    'ddp',
    'dn+ team',
    'dt team.*',
    'd team.members',
    'd+ team.visits',
    'd team.visits_old',
    'dP team.*',
  ].map((each) => `-c '\\${each}'`);
  const [expected, ...found] = await Promise.all(
    urls.map((url) =>
      run(
        `${psql} -A ${commands.join(' ')} $DATABASE_URL; pg_dump $DATABASE_URL | grep -vE '^(--|.(un)?restrict|ALTER SCHEMA public|$)' | sort`,
        url,
      ),
    ),
  );
  for (const each of found) expect(each.replaceAll(placement, '')).toBe(expected);
});

test('a dump leaves out a table that its role cannot see only on request', async ({ skip }) => {
  skip(postgres === undefined, 'PostgreSQL is not installed');
  const url = await createDatabase(server, 'partly');
  const sql = (text: string): Promise<string> => run(`${psql} -c '${text}' $DATABASE_URL`, url);
  const dump = (flags = ''): Promise<string> =>
    run(`pg_dump --role clerk ${flags} $DATABASE_URL 2>&1 || echo refused`, url);
  await sql(
    'CREATE ROLE clerk; CREATE TABLE shown (n int); CREATE TABLE vault (n int); GRANT SELECT ON shown TO clerk',
  );
  expect(await dump()).toMatch(/permission denied.*--enable-row-security.*refused/s);
  const part = await dump('--enable-row-security');
  expect(part).toContain('COPY public.shown');
  expect(part).not.toMatch(/vault|refused/);
  await sql('GRANT SELECT ON vault TO clerk');
  expect(await dump()).toMatch(/COPY public.vault.*dump complete/s);
  await sql('CREATE SCHEMA closed; CREATE FUNCTION closed.f() RETURNS int RETURN 1');
  expect(await dump()).toContain('refused');
  await sql('GRANT USAGE ON SCHEMA closed TO clerk');
  expect(await dump()).toContain('CREATE FUNCTION closed.f');
});

test('a dump recreates every data model', async ({ skip }) => {
  skip(postgres === undefined, 'PostgreSQL is not installed');
  const names = ['models', 'models_copy'];
  const [original, copy] = await Promise.all(names.map((name) => createDatabase(server, name)));
  await run(`${psql} -f models.sql $DATABASE_URL`, original!);
  await run(`pg_dump ${original} | ${psql} $DATABASE_URL`, copy!);
  const state = async (url: string, namespace: string): Promise<unknown[]> => {
    const declared = ['collections', 'graphs'].map(async (path): Promise<unknown> => {
      const response = await fetch(`${server.url}/${path}`, {
        headers: { 'x-themis-namespace': namespace },
      });
      return JSON.parse(await response.text(), (name, value: unknown) => {
        if (name === 'indexes') return new Set(value as unknown[]);
        return /^(id|namespace|schemaVersion|placement|count|entries|selectivity|inMemory)$/.test(
          name,
        )
          ? undefined
          : value;
      });
    });
    const dump = (await run('pg_dump $DATABASE_URL', url)).replace(/^\\(un)?restrict .*/gm, '');
    return [dump.split('\n').sort(), ...(await Promise.all(declared))];
  };
  const expected = await state(original!, names[0]!);
  expect(expected[2]).toMatchObject({ graphs: [{ name: 'social' }] });
  expect(await state(copy!, names[1]!)).toEqual(expected);
});

test.for(['PostgreSQL', 'ThemisDB'])(
  'the example with Drizzle migrates and passes its tests on %s',
  needs('full effort', runsAll),
  async (name, { skip }) => {
    skip(postgres === undefined, 'PostgreSQL is not installed');
    const url = await createDatabase(name === 'ThemisDB' ? server : postgres!, 'tracker');
    const npm = (script: string): Promise<string> =>
      run(`npm run --prefix ../../../../examples/drizzle ${script}`, url);
    await npm('migrate');
    expect(await npm('push')).toContain('No changes detected');
    expect(await npm('test')).toMatch(/ pass 6\n/);
  },
);

test('Kysely and Prisma use an embedded database', needs('full effort', runsAll), async () => {
  expect(await run('node embedded.mjs', '')).toBe('[["Rex"]]\n');
});
