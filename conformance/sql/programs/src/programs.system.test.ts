import { execFile } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { makeConfig, startServer } from '@themisdb/server';
import { effort } from '@themisdb/testing/effort';
import { PostgresProcess } from '@themisdb/testing/postgres-process';
import { afterAll, expect, test } from 'vitest';
import { installed, programs, type Program } from './programs.ts';

const runsAll = effort === 'full';
const page = join(import.meta.dirname, '../../../../docs/reference/compatibility.md');
const folder = mkdtempSync(join(tmpdir(), 'themis-programs-'));
// PostgreSQL and PgBouncer do not run as root.
chmodSync(folder, 0o755);
const newFolder = (): string => mkdtempSync(join(folder, 'work-'));

const settings = ['fsync=off', 'timezone=UTC'];
const postgres = await PostgresProcess.create(newFolder(), settings);
const pgvector =
  runsAll && existsSync(`${installed}/pgvector`)
    ? await PostgresProcess.create(newFolder(), settings, `${installed}/pgvector/bin`)
    : undefined;
const oneShard = { engine: 'memory', 'cluster-shards': 1 };
const threeShards = { engine: 'memory', 'cluster-shards': 3 };
const threeProcesses = { data: newFolder(), processes: 3, 'memory-bytes': '4GiB' };
const servers = await Promise.all(
  (runsAll ? [oneShard, threeShards, threeProcesses] : [threeShards]).map((flags) =>
    startServer(makeConfig({ port: 0, 'log-level': 'error', ...flags })),
  ),
);

afterAll(async () => {
  await Promise.all([
    ...servers.map((server) => server.stop()),
    postgres?.end('SIGQUIT'),
    pgvector?.end('SIGQUIT'),
  ]);
  rmSync(folder, { recursive: true, force: true });
});

/** Runs the task in a new database, and returns its output. */
function run({ name, command }: Program, { url }: { readonly url: string }): Promise<string> {
  const { hostname: PGHOST, port: PGPORT } = new URL(url);
  const [PGUSER, PGDATABASE] = [
    new URL(postgres!.url).username,
    `for_${name.toLowerCase().replace(/\W/g, '')}`,
  ];
  const env = {
    ...process.env,
    PGHOST,
    PGPORT,
    PGUSER,
    PGDATABASE,
    DATABASE_URL: `postgres://${PGUSER}@${PGHOST}:${PGPORT}/${PGDATABASE}`,
    POSTGRES_URL: postgres!.url,
    PROGRAMS: installed,
    TASKS: join(import.meta.dirname, '../tasks'),
    CHECKPOINT_DISABLE: '1',
  };
  const script = `exec 2>&1; createdb -T template0 -l C -E UTF8; ${command}`;
  return new Promise((resolve) =>
    execFile(
      'bash',
      ['-eo', 'pipefail', '-c', script],
      { cwd: newFolder(), env },
      (error, output) => resolve(error === null ? output : `${output}\nFAILED`),
    ),
  );
}

/** Replaces the program's row in the table of the documentation. */
function record({ name, task }: Program, version: string, results: readonly boolean[]): void {
  const own = `| ${[name, version, task, ...results.map((isSame) => (isSame ? 'passes' : '**fails**'))].join(' | ')} |\n`;
  const text = readFileSync(page, 'utf8').replace(/(?<=\|---\|\n)(\|.*\n)*/, (table) => {
    const rows = [own, ...table.split(/(?<=\n)/)];
    return programs
      .map((each) => rows.find((row) => row.startsWith(`| ${each.name} |`)) ?? '')
      .join('');
  });
  writeFileSync(page, text);
}

test.for(programs.filter(({ isInCi }) => runsAll || isInCi))(
  '$name observes the same as on PostgreSQL',
  { timeout: 900_000 },
  async (program, { skip }) => {
    const reference = program.usesVectors ? pgvector : postgres;
    skip(reference === undefined, 'PostgreSQL or pgvector is not installed');
    skip(!existsSync(program.needs), `${program.needs} is not installed`);
    const expected = await run(program, reference!);
    expect(expected).not.toMatch(/\nFAILED$/);
    const found: string[] = [];
    for (const server of servers) found.push(await run(program, server));
    if (runsAll && process.env['UPDATE_DOCS'] === '1')
      record(
        program,
        expected.split('\n')[0]!,
        found.slice(0, 2).map((each) => each === expected),
      );
    for (const each of found) expect(each).toBe(expected);
  },
);
