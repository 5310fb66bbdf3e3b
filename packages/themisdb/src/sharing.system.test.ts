// Real processes on one folder. The protocol's details are tested in `server/src/embedded/sharing.int.test.ts`.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import pg from 'pg';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { byEffort } from '@themisdb/testing/effort';
import { open } from './index.ts';

const root = mkdtempSync(join(tmpdir(), 'themis-shared-'));
afterAll(() => rmSync(root, { recursive: true }));

/** Runs a program in which `db` is the open folder. */
function start(data: string, program: string, env: NodeJS.ProcessEnv = {}): ChildProcess {
  const code = `import { open } from 'themisdb'; const db = await open(${JSON.stringify(data)}); ${program}`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', code], {
    cwd: import.meta.dirname,
    env: { ...process.env, ...env },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  return child;
}

function ownerOf(data: string): { pid: number; invitation: { address: string } } {
  return JSON.parse(readFileSync(join(data, 'owner'), 'utf8')) as ReturnType<typeof ownerOf>;
}

test('processes that open a new folder at once lose no acknowledged write and repeat none, while its owners are killed', async () => {
  const data = join(root, 'crowd');
  const writer = (name: number): string => `
    const attempt = (work) => work.then(() => true, (error) => { if (error.code !== 'UNKNOWN_OUTCOME') throw error; });
    while (!(await db.sql('CREATE TABLE IF NOT EXISTS t (id text)').catch(() => false)));
    for (let n = 0; ; n++) {
      const id = '${name}-' + n;
      const insert = (on) => on.sql('INSERT INTO t VALUES ($1)', [id]);
      if (await attempt(n % 2 ? insert(db) : db.transaction(insert))) console.log(id);
      await new Promise((resolve) => setTimeout(resolve, 10));
    }`;
  const acknowledged: string[] = [];
  const writers = Array.from({ length: byEffort(4, 4, 10) }, (_, name) => {
    const child = start(data, writer(name));
    const lines = createInterface(child.stdout!).on('line', (id) => acknowledged.push(id));
    return { child, lines };
  });
  for (let running = writers; running.length > 0;) {
    for (let round = 0; round < 3; round++)
      await Promise.all(running.map(({ lines }) => once(lines, 'line')));
    const owner = running.find(({ child }) => child.pid === ownerOf(data).pid)!;
    owner.child.kill('SIGKILL');
    await once(owner.child, 'close');
    running = running.filter((each) => each !== owner);
  }
  const staleSocket = ownerOf(data).invitation.address;
  const db = await open(data);
  const ids = (await db.sql<{ id: string }>('TABLE t')).rows.map(({ id }) => id);
  await db.close();
  expect(new Set(ids).size).toBe(ids.length);
  expect(acknowledged.filter((id) => !ids.includes(id))).toEqual([]);
  expect(existsSync(staleSocket)).toBe(false);
});

test('a script that ends without close() hands its folder over, and its guest notices nothing', async () => {
  const data = join(root, 'a-path-that-is-too-long-for-a-socket-'.repeat(4));
  const TMPDIR = `${data}-tmp`;
  mkdirSync(TMPDIR);
  const script = start(
    data,
    `await db.sql('CREATE TABLE t (n int)'); console.log('ready'); process.stdin.resume();`,
    { TMPDIR },
  );
  await once(script.stdout!, 'data');
  const db = await open(data);
  onTestFinished(() => db.close());
  const pool = new pg.Pool(db.pgConfig());
  const live = db.live<{ n: number }>('SELECT count(*)::int AS n FROM t');
  await live.next();
  const next = live.next();
  script.stdin!.end();
  let count = 0;
  while (script.exitCode === null || count < 4) {
    await pool.query('INSERT INTO t VALUES ($1)', [++count]);
    await db.sql('INSERT INTO t VALUES ($1)', [++count]);
  }
  await next;
  await db.sql('INSERT INTO t VALUES ($1)', [++count]);
  for await (const [row] of live) if (row!.n === count) break;
  await pool.end();
  expect([script.exitCode, ownerOf(data).pid]).toEqual([0, process.pid]);
});

test('an owner replaces its socket when the temporary folder is cleaned', async () => {
  const data = join(root, 'cleaned');
  const db = await open(data);
  onTestFinished(() => db.close());
  rmSync(ownerOf(data).invitation.address);
  expect(await once(start(data, 'await db.collections()'), 'exit')).toEqual([0, null]);
});

test('a guest ends by itself, and a killed one leaves no locks', async () => {
  const data = join(root, 'guests');
  const db = await open(data);
  onTestFinished(() => db.close());
  const seed = start(data, `await db.sql('CREATE TABLE t AS SELECT 1 AS n')`);
  expect(await once(seed, 'exit')).toEqual([0, null]);
  const locker = start(
    data,
    `await db.transaction(async (tx) => { await tx.sql('ALTER TABLE t ADD m int'); console.log('locked'); await new Promise(() => {}); })`,
  );
  await once(locker.stdout!, 'data');
  locker.kill('SIGKILL');
  await db.sql('ALTER TABLE t ADD k int');
  expect((await db.sql('TABLE t')).rows).toEqual([{ n: 1, k: null }]);
});
