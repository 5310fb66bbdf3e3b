import { execFile, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import nodeModule from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { ThemisClient } from '@themisdb/client';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../../..');
const folder = mkdtempSync(join(tmpdir(), 'themis-install-'));
const project = join(folder, 'project');
const tarball = join(folder, 'themisdb-0.2.0.tgz');
const installed = join(project, 'node_modules/themisdb');
const readme = readFileSync(join(root, 'README.md'), 'utf8');
const [embeddedSample] = samplesIn('js');
const liveRows = '[]\n[{"name":"Launch","title":"Ship it"}]\n';
let url: string;
const flags = ['--prefer-offline', '--no-audit', '--no-fund'];
let server: ChildProcess | undefined;

beforeAll(async () => {
  await run(process.execPath, [join(root, 'scripts/pack.mjs'), '--built', '--out', folder]);
  mkdirSync(project);
  writeFileSync(join(project, 'package.json'), '{ "type": "module" }');
  await run('npm', ['install', ...flags, tarball], { cwd: project });
  expect(await runModule(embeddedSample!)).toBe(liveRows);
  writeFileSync(join(project, 'keys'), randomBytes(32).toString('base64'), { mode: 0o600 });
  writeFileSync(join(project, 'themis.yaml'), 'port: 0\nencryptionKeys: keys\n');
  server = startServer('--config', 'themis.yaml');
  url = await urlOf(server);
});

afterAll(async () => {
  if (server?.exitCode === null) {
    server.kill('SIGTERM');
    await once(server, 'exit');
  }
  rmSync(folder, { recursive: true, force: true });
});

function samplesIn(language: string, page = readme): string[] {
  return page.match(new RegExp(`(?<=\`{3}${language}\n)[^]*?(?=\`{3})`, 'g'))!;
}

async function runModule(code: string, cwd = project, ...options: string[]): Promise<string> {
  const env = { ...process.env, FORCE_COLOR: '0' };
  return (
    await run(process.execPath, [...options, '--input-type=module', '-e', code], { cwd, env })
  ).stdout;
}

function startServer(...flags: string[]): ChildProcess {
  const command = join(project, 'node_modules/.bin/themisdb');
  return spawn(command, ['start', ...flags], { cwd: project, stdio: ['ignore', 'pipe', 2] });
}

/** The address that the server prints when it is ready. */
async function urlOf(started: ChildProcess): Promise<string> {
  let text = '';
  for await (const chunk of started.stdout!) {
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

describe('other runtimes', () => {
  const tools = join(folder, 'tools');
  const tsx = join(tools, 'node_modules/.bin/tsx');
  const env = { ...process.env, FORCE_COLOR: '0', NO_COLOR: '1' };
  const emptyProject = (type: 'module' | 'commonjs', program: string): string => {
    const cwd = mkdtempSync(join(project, 'runtime-'));
    writeFileSync(join(cwd, 'package.json'), JSON.stringify({ type }));
    writeFileSync(join(cwd, 'main.ts'), program);
    return cwd;
  };
  beforeAll(() => run('npm', ['install', ...flags, '--prefix', tools, 'tsx@4', 'jest@30']));

  test("tsx runs the README's first sample", async () => {
    const cwd = emptyProject('module', embeddedSample!);
    expect((await run(tsx, ['main.ts'], { cwd, env })).stdout).toBe(liveRows);
  });

  test('tsx runs it as CommonJS too, like the scripts of a Next.js project', async () => {
    const [imports, ...body] = embeddedSample!.split('\n');
    const cwd = emptyProject('commonjs', `${imports}\nvoid (async () => {${body.join('\n')}})();`);
    expect((await run(tsx, ['main.ts'], { cwd, env })).stdout).toBe(liveRows);
  });

  test('Jest runs it with its flag for ES modules', async () => {
    const cwd = emptyProject('commonjs', '');
    const jestTest = `test('a query', async () => {
      const db = await (await import('themisdb')).open('data');
      expect((await db.sql('SELECT 1 AS n')).rows).toStrictEqual([{ n: 1 }]);
      await db.close();
    }, 600_000);`;
    writeFileSync(join(cwd, 'query.test.js'), jestTest);
    const jest = join(tools, 'node_modules/jest/bin/jest.js');
    const options = ['--experimental-vm-modules', jest, '--config', '{"transform":{}}'];
    await run(process.execPath, options, { cwd, env });
  });

  for (const [name, command, ...args] of [
    ['Bun', 'bun'],
    ['Deno', 'deno', 'run', '--allow-all', '--node-modules-dir=manual'],
  ] as const) {
    const isInstalled = spawnSync(command, ['--version']).status === 0;
    test(
      `under ${name}, open() joins a server, or says how to start one`,
      needs(name, isInstalled),
      async () => {
        const program = `import { open, openInMemory } from 'themisdb';
        await (await openInMemory()).sql('SELECT 1');
        const guest = await open('../data');
        console.log(String(await guest.transaction((tx) => tx.collection('tasks').count())));
        await open('data').catch(({ message }) => console.log(message));`;
        const cwd = emptyProject('module', program);
        const { stdout } = await run(command, [...args, 'main.ts'], { cwd, env });
        expect(stdout).toContain(
          `2\nRocksDB cannot be loaded under ${name}. Run \`npx themisdb start`,
        );
      },
    );
  }
});

describe('frameworks and bundlers', () => {
  const cwd = join(project, 'frameworks');
  const install = (...packages: string[]) =>
    run('npm', ['install', ...flags, '--ignore-scripts', '--prefix', cwd, ...packages]);
  /** Needs RocksDB's binary, the parser's worker and the stop words, whose paths are all computed. */
  const query = `const db = await open('data');
    const { rows } = await db.sql("SELECT to_tsvector('german', 'die Häuser') AS stem -- " + 'x'.repeat(2e6));
    await db.close();`;
  const fullEffort = needs('full effort', effort === 'full');
  const stems = `[{"stem":"'haus':2"}]`;
  beforeAll(() => install('express@5', 'fastify@5', 'hono@4', '@hono/node-server@1'));

  test('Express, Fastify and Hono serve a mounted database beside their own routes', async () => {
    const program = readFileSync(join(import.meta.dirname, 'testing/frameworks.mjs'), 'utf8');
    expect((await runModule(program, cwd)).trim().split('\n')).toEqual(
      ['Express', 'Fastify', 'Hono'].map((name) => `${name} 1100000 401 {"own":true}`),
    );
  });

  test('the files that @vercel/nft traces work in another folder', fullEffort, async () => {
    await install('@vercel/nft@1');
    const main = `import { open } from 'themisdb'; ${query} console.log(JSON.stringify(rows));`;
    writeFileSync(join(cwd, 'main.mjs'), main);
    const trace = `import { nodeFileTrace } from '@vercel/nft';
      console.log(JSON.stringify([...(await nodeFileTrace(['main.mjs'], { base: '..' })).fileList]));`;
    const files = JSON.parse(await runModule(trace, cwd)) as string[];
    const output = join(folder, 'traced');
    for (const file of files) cpSync(join(project, file), join(output, file));
    const { stdout } = await run(process.execPath, ['frameworks/main.mjs'], { cwd: output });
    expect(stdout).toContain(stems);
  });

  test("Nitro's output works in another folder", fullEffort, async () => {
    await install('nitropack@2');
    mkdirSync(join(cwd, 'routes'));
    writeFileSync(
      join(cwd, 'routes/index.js'),
      `import { open } from 'themisdb'; export default defineEventHandler(async () => { ${query} return rows; });`,
    );
    await run(join(cwd, 'node_modules/.bin/nitro'), ['build', '--preset', 'node-listener'], {
      cwd,
    });
    const output = join(folder, 'nitro');
    cpSync(join(cwd, '.output'), output, { recursive: true, verbatimSymlinks: true });
    const program = `import { createServer } from 'node:http';
      const { listener } = await import(process.cwd() + '/server/index.mjs');
      const server = createServer(listener).listen(0, '127.0.0.1', async () => {
        console.log(JSON.stringify(await (await fetch('http://127.0.0.1:' + server.address().port)).json()));
        server.close().closeAllConnections();
      });`;
    expect(await runModule(program, output)).toContain(stems);
  });
});

test('the installed command starts session processes', async () => {
  const flags = [
    '--processes',
    '2',
    '--memory-bytes',
    '2GiB',
    '--port',
    '0',
    '--data',
    'of-processes',
  ];
  const owner = startServer(...flags);
  onTestFinished(() => void owner.kill('SIGKILL'));
  expect((await fetch(`${await urlOf(owner)}/collections`)).status).toBe(200);
});

test('the installed command writes and reads Parquet', async () => {
  const themisdb = (...args: string[]) =>
    run(join(project, 'node_modules/.bin/themisdb'), [...args, '--url', url], { cwd: project });
  await themisdb('export', '--sql', 'SELECT generate_series(1, 3) AS n', '-o', 'numbers.parquet');
  expect((await themisdb('import', 'numbers.parquet', '--create')).stdout).toContain('3 created');
});

test('the installed command lets an agent search the documentation', async () => {
  const command = join(project, 'node_modules/.bin/themisdb');
  const mcp = spawn(command, ['mcp', '--url', url], { stdio: ['pipe', 'pipe', 'inherit'] });
  const clientInfo = { name: 'test', version: '1' };
  const requests = [
    {
      method: 'initialize',
      params: { protocolVersion: '2025-06-18', capabilities: {}, clientInfo },
    },
    { method: 'tools/call', params: { name: 'search_docs', arguments: { query: 'kyselyPool' } } },
  ];
  for (const [id, request] of requests.entries())
    mcp.stdin.write(`${JSON.stringify({ jsonrpc: '2.0', id, ...request })}\n`);
  let output = '';
  for await (const chunk of mcp.stdout)
    if ((output += String(chunk)).includes('"id":1')) mcp.stdin.end();
  expect(output).toContain('docs/how-to/live-queries.md');
});

test('the client can be installed without the server', async () => {
  const cwd = join(folder, 'application');
  mkdirSync(cwd);
  writeFileSync(join(cwd, 'package.json'), '{}');
  await run('npm', ['install', ...flags, join(folder, 'themisdb-client-0.2.0.tgz')], { cwd });
  expect(readdirSync(join(cwd, 'node_modules'))).toEqual(['.package-lock.json', '@themisdb']);
  const program = `import { ThemisClient } from '@themisdb/client';
    const client = new ThemisClient({ url: '${url}' });
    console.log(JSON.stringify((await client.sql('SELECT 1 AS n')).rows));
    await client.close();`;
  const stdout = await runModule(program, cwd);
  expect(stdout).toBe('[{"n":1}]\n');
});

test('the embedded database keeps its process alive only while it works, and loads no more than it needs', async () => {
  const program = `import { createRequire } from 'node:module';
    const handlers = process.eventNames().length;
    const { openInMemory } = await import('themisdb');
    const db = await openInMemory();
    await db.sql('CREATE TABLE t (); SELECT pg_sleep(0.05)');
    const loaded = Object.keys(createRequire(import.meta.url).cache).filter((path) => /snowball|rocksdb/.test(path));
    const added = process.eventNames().length - handlers;
    const { rows } = await db.sql(\`SELECT to_tsvector('german', 'Häuser') AS stem, st_intersects('POLYGON((0 0,2 0,2 2,0 2,0 0))'::geography, 'POINT(1 1)'::geography) AS inside\`);
    console.log(JSON.stringify([loaded, added, rows]));`;
  const stdout = await runModule(program);
  expect(JSON.parse(stdout)).toEqual([[], 0, [{ stem: "'haus':1", inside: true }]]);
});

test('a second start uses the compile cache, on a Node.js that has one', async () => {
  const program = "await (await (await import('themisdb')).open('cached')).close()";
  const env = { ...process.env, NODE_DEBUG_NATIVE: 'COMPILE_CACHE', NODE_COMPILE_CACHE: undefined };
  const start = () =>
    run(process.execPath, ['--input-type=module', '-e', program], { cwd: project, env });
  await start();
  const isUsed = /cache for .*themisdb.dist.open.* was accepted/.test((await start()).stderr);
  expect(isUsed).toBe('enableCompileCache' in nodeModule);
});

test('the package is small, has no dependencies, and has the licences of its libraries', () => {
  const sizes = readdirSync(installed, { recursive: true, encoding: 'utf8' })
    .map((path) => statSync(join(installed, path)))
    .flatMap((entry) => (entry.isFile() ? entry.size : []));
  expect(sizes.length).toBeLessThan(1500);
  expect(sizes.reduce((a, b) => a + b)).toBeLessThan(90e6);
  expect(readFileSync(join(installed, 'package.json'), 'utf8')).not.toContain('"dependencies"');
  const notices = readFileSync(join(installed, 'THIRD-PARTY-NOTICES.txt'), 'utf8');
  for (const name of ['rocksdb-native', 'yaml', '@noble/hashes', 'zstd-sys'])
    expect(notices).toContain(`\n${name} `);
});

test('every module that is loaded on demand can be loaded', async () => {
  const program = `import { readdirSync } from 'node:fs';
    for (const name of readdirSync('.'))
      if (/js$/.test(name) && !/^(themis|session-process|.*worker)[.]js$/.test(name)) await import('./' + name);`;
  await runModule(program, join(installed, 'dist'), '--disallow-code-generation-from-strings');
});

test("the server has the data of the README's first sample, and runs its encrypted table", async () => {
  const client = new ThemisClient(url);
  expect((await client.sql('TABLE tasks')).rows).toHaveLength(2);
  await client.sql(samplesIn('sql')[1]!);
  // A worker parses a text of this length.
  expect((await client.sql(`TABLE patients -- ${'x'.repeat(2e6)}`)).rows).toEqual([]);
  await client.close();
});

/** Bundles `page.js` of a folder into `dist/page.js`, as for a browser. */
async function bundlePage(cwd: string): Promise<void> {
  const rolldownOptions = { input: join(cwd, 'page.js'), output: { entryFileNames: 'page.js' } };
  // The tests run the page in Node.js, which has no `document` to preload modules with.
  const build = { rolldownOptions, modulePreload: false };
  const config = { resolve: { dedupe: ['react'] }, build };
  writeFileSync(join(cwd, 'vite.config.js'), `export default ${JSON.stringify(config)}`);
  const vite = join(root, 'node_modules/vite/bin/vite.js');
  await run(process.execPath, [vite, 'build', cwd], {
    env: { ...process.env, NODE_ENV: 'production' },
  });
}

test('a bundler for browsers takes the client, without the server', async () => {
  writeFileSync(
    join(project, 'page.js'),
    `import { ThemisClient } from 'themisdb';
    const client = new ThemisClient('${url}');
    console.log(JSON.stringify((await client.sql('SELECT 1 AS n')).rows));
    await client.close();`,
  );
  await bundlePage(project);
  expect(statSync(join(project, 'dist/page.js')).size).toBeLessThan(200_000);
  expect(await runModule("import './dist/page.js'")).toBe('[{"n":1}]\n');
});

test("the guide's component shows Ann's tasks from the README's first sample", async () => {
  const guide = readFileSync(join(root, 'docs/how-to/live-queries.md'), 'utf8');
  const cwd = join(project, 'component');
  const libraries = ['drizzle-orm@0.45', 'react@19', 'react-test-renderer@19'];
  await run('npm', ['install', ...flags, '--prefix', cwd, ...libraries]);
  await runModule(embeddedSample!, cwd);
  const files = {
    'package.json': '{ "type": "module" }',
    'tasks.jsx': samplesIn('jsx', guide).find((sample) => sample.includes('function Tasks'))!,
    'schema.js': `import { integer, pgTable, text } from 'drizzle-orm/pg-core';
      export const projects = pgTable('projects', { id: integer(), name: text() });
      export const tasks = pgTable('tasks', { project: integer(), title: text() });`,
    'page.js': [
      `import { createElement } from 'react';`,
      `import { create } from 'react-test-renderer';`,
      `import { Tasks } from './tasks.jsx';`,
      'globalThis.page = create(createElement(Tasks));',
    ].join('\n'),
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(cwd, name), text);
  await bundlePage(cwd);
  const program = `import { once } from 'node:events';
    import { createServer } from 'node:http';
    import { setTimeout } from 'node:timers/promises';
    import { open } from 'themisdb';
    const db = await open('./data');
    const token = await db.tokenFor({ role: 'ann', claims: { sub: 'ann' } });
    const { handle } = db.mount('/db');
    const server = createServer((request, response) => handle(request, response, () => response.end(token)));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    globalThis.location = new URL('http://127.0.0.1:' + server.address().port);
    const { fetch } = globalThis;
    globalThis.fetch = (path, options) => fetch(new URL(path, location), options);
    await import(new URL('dist/page.js', import.meta.url));
    for (let tries = 0; tries < 600 && page.toJSON() === null; tries++) await setTimeout(100);
    console.log(page.toJSON().children.join(''));
    process.exit();`;
  expect(await runModule(program, cwd)).toBe('Launch: Ship it\n');
});

test.each([
  ['pnpm@10', '--store-dir'],
  ['yarn@1', '--cache-folder'],
])('%s installs it without a registry', async (tool, cacheFlag) => {
  const cwd = mkdtempSync(join(folder, 'project-'));
  writeFileSync(join(cwd, 'package.json'), '{}');
  const add = ['add', '--offline', cacheFlag, join(cwd, 'cache'), tarball];
  await run('npx', ['--yes', '--prefer-offline', tool, ...add], { cwd });
  expect(await runModule(embeddedSample!, cwd)).toBe(liveRows);
  await run(join(cwd, 'node_modules/.bin/themisdb'), ['--version']);
});

test('without RocksDB, open() says why, and the client and the memory engine work', async () => {
  const program = `import { open, openInMemory, ThemisClient } from 'themisdb';
    for (const db of [await openInMemory(), new ThemisClient('${url}')]) {
      await db.sql('SELECT 1');
      await db.close();
    }
    await open('unused').catch(({ message }) => console.log(message));`;
  expect(await runModule(program, project, '--no-addons')).toMatch(
    /^RocksDB cannot be loaded.*without --no-addons/,
  );
});
