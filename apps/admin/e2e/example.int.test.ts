// Follows examples/tasks/README.md with the packed packages. Each test builds on the state that the previous one left.
import { execFile } from 'node:child_process';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { preview, type PreviewServer } from 'vite';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { makeAuthorities, nodeFiles } from '@themisdb/pki';
import { version } from '@themisdb/protocol';
import { freePortRange, ServerProcess } from '@themisdb/testing/server-process';
import { findChromium, launch } from './browser.ts';
import { button, field, see } from './find.ts';
import { needsChromium } from './fixture.ts';
import { timeoutMs, writeFiles } from './servers.ts';

const root = join(import.meta.dirname, '../../..');

describe('the task list', needsChromium, () => {
  const env: Record<string, string | undefined> = {
    ...process.env,
    NO_COLOR: '1',
    NODE_ENV: undefined,
  };
  const tokens: Record<string, string> = {};
  let project: string;
  let command: string;
  let port: number;
  let origins: string[];
  let nodes: ServerProcess[] = [];
  let site: PreviewServer | undefined;
  let browser: Browser | undefined;
  let context: BrowserContext;

  const run = async (program: string, ...args: string[]): Promise<string> =>
    (await promisify(execFile)(program, args, { cwd: project, env })).stdout;
  const titles = (page: Page): Promise<string[]> => page.locator('li b').allTextContents();

  async function start(node: ServerProcess, config: object = {}): Promise<void> {
    await node.stop();
    node.configure({ origins, limits: { passwordCost: 10 }, ...config });
    node.start();
    await expect.poll(() => node.log).toContain('Stop with Ctrl-C');
  }

  async function open(user: string, url: string): Promise<Page> {
    const page = await context.newPage();
    await page.goto(
      `${origins[0]!}/#${new URLSearchParams({ url, token: tokens[user]! }).toString()}`,
    );
    await page.locator('li').or(page.getByText('Nothing to do.')).first().waitFor();
    return page;
  }

  async function add(page: Page, title: string, assignee: string): Promise<void> {
    await field(page, 'Task').fill(title);
    await field(page, 'Assignee').selectOption(assignee);
    await button(page, 'Add').click();
    await see(page, title);
  }

  async function withTenTabs(url: string): Promise<void> {
    const ada = await open('ada', url);
    const bobs = await Promise.all(Array.from({ length: 9 }, () => open('bob', url)));
    await add(ada, 'Buy a present', 'ada');
    await add(ada, 'Book a table', 'bob');
    for (const bob of bobs) await expect.poll(() => titles(bob)).toEqual(['Book a table']);
    await button(bobs[0]!, 'Done').click();
    await expect.poll(() => titles(ada)).toEqual(['Buy a present']);
    await button(ada, 'Done').click();
    await see(ada, 'Nothing to do.');
    for (const page of context.pages()) await page.close();
  }

  beforeAll(async () => {
    project = mkdtempSync(join(tmpdir(), 'themis-tasks-'));
    cpSync(join(root, 'examples/tasks'), project, {
      recursive: true,
      filter: (path) => !/^(node_modules|data\d?)$/.test(basename(path)),
    });
    await run(process.execPath, join(root, 'scripts/pack.mjs'), '--built', '--out', project);
    await run(
      'npm',
      'install',
      '--no-save',
      '--prefer-offline',
      '--ignore-scripts',
      `./themisdb-${version}.tgz`,
    );
    await run('npx', 'vite', 'build');
    port = await freePortRange(7);
    origins = [`http://localhost:${port + 6}`];
    site = await preview({ root: project, configFile: false, preview: { port: port + 6 } });
    command = join(project, 'node_modules/.bin/themisdb');
    nodes = ['', 'node2', 'node3'].map(
      (name, i) => new ServerProcess({ folder: join(project, name), port: port + i, command }),
    );
    env['THEMIS_URL'] = nodes[0]!.url;
    browser = await launch(findChromium()!);
    // The pages of one context share their connections, as tabs do.
    context = await browser.newContext({ ignoreHTTPSErrors: true });
    context.setDefaultTimeout(timeoutMs);
  });

  afterAll(async () => {
    await Promise.all([browser?.close(), site?.close(), ...nodes.map((node) => node.kill())]);
    rmSync(project, { recursive: true, force: true });
  });

  test('passes its tests without a server', async () => {
    expect(
      await run('npm', 'test', '--', `--testTimeout=${timeoutMs}`, `--hookTimeout=${timeoutMs}`),
    ).toContain('3 passed');
  });

  test('serves its migrated folder to ten tabs', async () => {
    await run('npm', 'run', 'migrate');
    await start(nodes[0]!);
    for (const [, user, token] of (await run('npm', 'run', 'users')).matchAll(
      /^(\w+): .*token=(\S+)$/gim,
    ))
      tokens[user!] = token!;
    await withTenTabs(nodes[0]!.url);
  });

  test('serves ten tabs over TLS', async () => {
    const certs = join(project, 'certs');
    const nowMs = Date.now();
    writeFiles(
      certs,
      nodeFiles(makeAuthorities('tasks', nowMs), {
        cluster: 'tasks',
        node: 1,
        hosts: ['127.0.0.1'],
        nowMs,
      }),
    );
    await start(nodes[0]!, { certs });
    await withTenTabs(nodes[0]!.url.replace('http', 'https'));
  });

  test('stays live while it grows to three nodes', async () => {
    await Promise.all(
      nodes.map((node, i) =>
        start(
          node,
          i === 0
            ? {}
            : { cluster: { node: i + 1, listen: `127.0.0.1:${port + 3 + i}`, join: true } },
        ),
      ),
    );
    const ada = await open('ada', nodes[0]!.url);
    await add(ada, 'Before', 'bob');
    env['THEMIS_TOKEN'] = tokens['admin'];
    for (const i of nodes.keys()) {
      const step = i === 0 ? ['init-shard', `--peer-port=${port + 3}`] : ['add-shard', '--empty'];
      await run(
        process.execPath,
        command,
        ...step,
        `--shard-id=shard-00${i + 1}`,
        `--endpoint=127.0.0.1:${port + i}`,
        '--datacenter=dc1',
      );
    }
    // Without WebSockets, as behind some proxies, a page falls back to HTTP.
    await context.addInitScript(
      `WebSocket = class extends WebSocket { constructor(url) { super(url + '/blocked'); } }`,
    );
    const bob = await open('bob', nodes[2]!.url);
    await add(bob, 'After', 'ada');
    for (const page of [ada, bob])
      await expect.poll(() => titles(page)).toEqual(['Before', 'After']);
  });
});
