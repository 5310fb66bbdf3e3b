import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../../..');
const folder = mkdtempSync(join(tmpdir(), 'themis-install-'));
const project = join(folder, 'project');
let url: string;
const flags = ['--prefer-offline', '--no-audit', '--no-fund'];
let server: ChildProcess | undefined;

beforeAll(async () => {
  await run(process.execPath, [join(root, 'scripts/pack.mjs'), '--built', '--out', folder]);
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
  const tarball = join(folder, 'themisdb-0.1.0.tgz');
  await run('npm', ['install', ...flags, tarball], { cwd: project });
  url = await startServer();
});

afterAll(async () => {
  if (server?.exitCode === null) {
    server.kill('SIGTERM');
    await once(server, 'exit');
  }
  rmSync(folder, { recursive: true, force: true });
});

/** The address that the server prints when it is ready. */
async function startServer(): Promise<string> {
  const command = join(project, 'node_modules/.bin/themisdb');
  server = spawn(command, ['start', '--port', '0'], { cwd: project, stdio: ['ignore', 'pipe', 2] });
  let text = '';
  for await (const chunk of server.stdout!) {
    text += String(chunk);
    const url = /http:\/\/127\.0\.0\.1:\d+/.exec(text)?.[0];
    if (url !== undefined) return url;
  }
  throw new Error(`the server ended:\n${text}`);
}

test('an empty project installs one package, and has a server, a client, open() and their types', async () => {
  copyFileSync(join(import.meta.dirname, 'testing/first-use.ts'), join(project, 'first-use.ts'));
  const compilerOptions = {
    strict: true,
    module: 'nodenext',
    target: 'es2023',
    types: ['node'],
    typeRoots: [join(root, 'node_modules/@types')],
  };
  writeFileSync(join(project, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
  const compiler = join(root, 'node_modules/typescript/bin/tsc');
  await run(process.execPath, [compiler, '-p', project]).catch(({ stdout }: { stdout: string }) =>
    expect.unreachable(stdout),
  );
  const program = [join(project, 'first-use.js'), url];
  const { stdout } = await run(process.execPath, program, { cwd: project });
  expect(stdout).toBe("[ 'Alien' ]\n[ 'Alien' ]\n");
});

test('the installed command writes and reads Parquet', async () => {
  const themisdb = (...args: string[]) =>
    run(join(project, 'node_modules/.bin/themisdb'), [...args, '--url', url], { cwd: project });
  await themisdb('export', '--sql', 'SELECT generate_series(1, 3) AS n', '-o', 'numbers.parquet');
  expect((await themisdb('import', 'numbers.parquet', '--create')).stdout).toContain('3 created');
});

test('the client can be installed without the server', async () => {
  const cwd = join(folder, 'application');
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'package.json'), '{}');
  await run('npm', ['install', ...flags, join(folder, 'themisdb-client-0.1.0.tgz')], { cwd });
  expect(existsSync(join(cwd, 'node_modules/rocksdb-native'))).toBe(false);
  const program = `import { ThemisClient } from '@themisdb/client';
    const client = new ThemisClient({ url: '${url}' });
    console.log(JSON.stringify((await client.sql('SELECT 1 AS n')).rows));
    await client.close();`;
  const { stdout } = await run(process.execPath, ['--input-type=module', '-e', program], { cwd });
  expect(stdout).toBe('[{"n":1}]\n');
});

test('the embedded database keeps its process alive only while it works, and loads no more than it needs', async () => {
  const program = `import { createRequire } from 'node:module';
    const handlers = process.eventNames().length;
    const { openInMemory } = await import('themisdb');
    const db = await openInMemory();
    await db.sql('CREATE TABLE t (); SELECT pg_sleep(0.05)');
    const loaded = Object.keys(createRequire(import.meta.url).cache).filter((path) => /undici|s2js|snowball|rocksdb/.test(path));
    const added = process.eventNames().length - handlers;
    const { rows } = await db.sql(\`SELECT to_tsvector('german', 'Häuser') AS stem, st_intersects('POLYGON((0 0,2 0,2 2,0 2,0 0))'::geography, 'POINT(1 1)'::geography) AS inside\`);
    console.log(JSON.stringify([loaded, added, rows]));`;
  const { stdout } = await run(process.execPath, ['--input-type=module', '-e', program], {
    cwd: project,
  });
  expect(JSON.parse(stdout)).toEqual([[], 0, [{ stem: "'haus':1", inside: true }]]);
});
