// Follows examples/tasks/README.md with the packed package. Each test builds on the state that the previous one left.
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, afterEach, beforeAll, describe, expect, test } from 'vitest';
import { ThemisClient } from '@themisdb/client';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { freePortRange, ServerProcess } from '@themisdb/testing/server-process';
import { findChromium, launch } from './browser.ts';
import { button, field, see } from './find.ts';
import {
  clusterConfig,
  growCluster,
  installPackage,
  root,
  runIn,
  userEnv,
} from './packed-project.ts';
import { timeoutMs } from './servers.ts';

const chromium = findChromium();

describe(
  'the Next.js example',
  needs('full effort and Chromium', effort === 'full' && chromium !== undefined),
  () => {
    const settings = { NEXT_TELEMETRY_DISABLED: '1' };
    const pageErrors: string[] = [];
    /** Those to which the pages have sent requests. */
    const origins = new Set<string>();
    let project: string;
    let port: number;
    let origin: string;
    let browser: Browser | undefined;
    let next: ChildProcess | undefined;
    let nextLog = '';
    let nodes: ServerProcess[] = [];

    const npm = (...args: string[]): Promise<string> => runIn(project, ['npm', ...args], settings);
    const titles = (page: Page): Promise<string[]> => page.locator('li b').allTextContents();

    function edit(file: string, before: string, after: string): void {
      const text = readFileSync(join(project, file), 'utf8');
      expect(text).toContain(before);
      writeFileSync(join(project, file), text.replace(before, after));
    }

    async function stopNext(): Promise<void> {
      for (const context of browser?.contexts() ?? []) await context.close();
      if (next?.exitCode !== null) return;
      process.kill(-next.pid!, 'SIGTERM');
      await once(next, 'close');
      next = undefined;
    }

    async function startNext(script: 'dev' | 'start'): Promise<void> {
      const env = { ...userEnv, ...settings, PORT: new URL(origin).port };
      nextLog = '';
      next = spawn('npm', ['run', script], { cwd: project, env, detached: true });
      for (const stream of [next.stdout!, next.stderr!])
        stream.on('data', (chunk) => (nextLog += String(chunk)));
      await expect.poll(() => nextLog).toContain('Ready');
    }

    async function enter(name: string, action: 'Log in' | 'Sign up'): Promise<Page> {
      const context = await browser!.newContext();
      context.setDefaultTimeout(timeoutMs);
      const page = await context.newPage();
      page.on('pageerror', ({ message }) => pageErrors.push(message));
      page.on('request', (request) => origins.add(new URL(request.url()).origin));
      await page.goto(origin);
      await field(page, 'Email').fill(`${name}@example.com`);
      await field(page, 'Password').fill('correct horse');
      await button(page, action).click();
      await see(page, `Tasks of ${name}`);
      return page;
    }

    /** Ada assigns a task to a new user, who sees only that one, and completes it. */
    async function workTogether(name: string): Promise<Page> {
      const ada = await enter('ada', 'Log in');
      const other = await enter(name, 'Sign up');
      await field(ada, 'Assignee').selectOption({ label: name });
      await field(ada, 'Task').fill('Call');
      await button(ada, 'Add').click();
      await expect.poll(() => titles(other)).toEqual(['Call']);
      await expect.poll(() => titles(ada)).toContain('Call');
      await button(other, 'Done').click();
      await expect.poll(() => titles(ada)).toEqual(['Buy a present', 'Book a table']);
      await button(other, 'Log out').click();
      await button(other, 'Sign up').waitFor();
      return ada;
    }

    /** A new task appears once and stays, and one that the database refuses appears and is taken back. */
    async function writeOptimistically(ada: Page): Promise<void> {
      await ada.evaluate(`counts = [2];
        new MutationObserver(() => {
          const { length } = document.querySelectorAll('li');
          if (length !== counts.at(-1)) counts.push(length);
        }).observe(document.querySelector('ul'), { childList: true });`);
      await field(ada, 'Task').fill('Saved');
      await button(ada, 'Add').click();
      // The button is disabled until the saved row has replaced the preview.
      await ada.locator('li', { hasText: 'Saved' }).getByRole('button').click();
      await expect.poll(() => titles(ada)).toHaveLength(2);

      await ada.evaluate(`document.querySelector('option:checked').value = 'nobody'`);
      await field(ada, 'Task').fill('Refused');
      await button(ada, 'Add').click();
      await expect.poll(() => ada.evaluate('counts')).toEqual([2, 3, 2, 3, 2]);
    }

    beforeAll(async () => {
      project = mkdtempSync(join(tmpdir(), 'themis-tasks-'));
      cpSync(join(root, 'examples/tasks'), project, {
        recursive: true,
        filter: (path) => !/^(node_modules|\.next|data\d?)$/.test(basename(path)),
      });
      await installPackage(project);
      port = await freePortRange(7);
      origin = `http://localhost:${port + 6}`;
      cpSync(join(project, '.env.example'), join(project, '.env'));
      edit('.env', 'http://localhost:3000', origin);
      browser = await launch(chromium!);
    });

    afterEach(async ({ task }) => {
      await stopNext();
      if (task.result?.state === 'fail') console.log(nextLog);
      expect(pageErrors.splice(0)).toEqual([]);
      expect(nextLog).not.toMatch(/error|⨯/i);
    });

    afterAll(async () => {
      await Promise.all([browser?.close(), ...nodes.map((node) => node.kill())]);
      rmSync(project, { recursive: true, force: true });
    });

    test('passes its tests without a server', async () => {
      const timeouts = [`--testTimeout=${timeoutMs}`, `--hookTimeout=${timeoutMs}`];
      expect(await npm('test', '--', ...timeouts)).toContain('3 passed');
    });

    test('under next dev, it stays live through a seed script, a migration and an edit', async () => {
      await npm('run', 'migrate');
      await startNext('dev');
      expect((await fetch(origin)).url).toBe(`${origin}/login`);
      await npm('run', 'seed');
      const ada = await workTogether('cleo');
      expect(await (await ada.request.get(origin)).text()).toContain('<b>Buy a present</b>');

      edit(
        'src/db/schema.ts',
        'title: text().notNull(),',
        "title: text().notNull(), note: text().default('soon'),",
      );
      await npm('run', 'generate');
      await npm('run', 'migrate');
      edit(
        'src/db/queries.ts',
        'select({ id, title,',
        'select({ note: schema.tasks.note, id, title,',
      );
      edit('src/app/tasks.tsx', 'const preview = {', 'const preview = { note: null,');
      edit('src/app/tasks.tsx', '({ id, title,', '({ note, id, title,');
      edit('src/app/tasks.tsx', '<b>{title}</b>', '<b>{title}</b> <i>{note}</i>');
      await expect.poll(() => ada.locator('li i').allTextContents()).toEqual(['soon', 'soon']);
    });

    test('three workers build it, and the build serves the same folder', async () => {
      // Next.js starts one worker fewer than this, and otherwise counts the cores.
      const output = await runIn(project, ['npm', 'run', 'build'], {
        ...settings,
        CIRCLE_NODE_TOTAL: '4',
      });
      expect(output).toContain('using 3 workers');
      await startNext('start');
      origins.clear();
      const ada = await workTogether('dora');
      await writeOptimistically(ada);
      expect([...origins]).toEqual([origin]);
    });

    test('that build reports outages, logs out all tabs, and stops with an open stream', async () => {
      await startNext('start');
      const ada = await enter('ada', 'Log in');
      const context = ada.context();
      const second = await context.newPage();
      await second.goto(origin);
      await field(ada, 'Assignee').selectOption({ label: 'bob' });
      const assignee = await field(ada, 'Assignee').inputValue();
      await field(ada, 'Task').pressSequentially('Shared\n');
      await see(second, 'Shared');
      expect(await field(ada, 'Assignee').inputValue()).toBe(assignee);
      await second.locator('li', { hasText: 'Shared' }).getByRole('button').click();
      await expect.poll(() => titles(ada)).not.toContain('Shared');

      await context.setOffline(true);
      await field(ada, 'Task').pressSequentially('Offline\n');
      await see(ada, '"Offline" was not saved: the browser is offline');
      expect(await field(ada, 'Task').inputValue()).toBe('Offline');
      await button(ada, 'Log out').click();
      await see(ada, 'You are still logged in.');
      await context.setOffline(false);
      await button(ada, 'Log out').click();
      await button(second, 'Sign up').waitFor();

      const watching = await enter('bob', 'Log in');
      await field(watching, 'Task').pressSequentially('Seen\n');
      await watching.locator('li', { hasText: 'Seen' }).getByRole('button').click();
      await expect.poll(() => titles(watching)).not.toContain('Seen');
      process.kill(-next!.pid!, 'SIGINT');
      await Promise.all([once(next!, 'close'), see(watching, 'Reconnecting')]);
      next = undefined;
    });

    test('that build runs on a cluster, with only its configuration changed', async () => {
      const command = join(project, 'node_modules/.bin/themisdb');
      const addRoot = ['user', 'add', 'root', '--role', 'admin', '--data', 'data'];
      const password = (await runIn(project, [command, ...addRoot])).trim().split(' ').at(-1)!;
      nodes = ['', 'node2', 'node3'].map(
        (name, i) => new ServerProcess({ folder: join(project, name), port: port + i, command }),
      );
      for (const [i, node] of nodes.entries()) {
        node.configure({ origins: [origin], ...clusterConfig(port, i) });
        node.start();
      }
      for (const node of nodes) await expect.poll(() => node.log).toContain('Stop with Ctrl-C');
      const admin = new ThemisClient({ url: nodes[0]!.url, auth: { user: 'root', password } });
      const { key } = await admin.request<{ key: string }>('POST', '/api/admin/api-keys', {
        json: { user: 'root' },
      });
      await growCluster(project, port, key);
      await admin.close();
      appendFileSync(
        join(project, '.env'),
        `DATABASE_URL=postgres://root:${password}@127.0.0.1:${port + 1}/default\nTHEMIS_URL=${nodes[2]!.url}\n`,
      );
      await startNext('start');
      await writeOptimistically(await workTogether('emil'));
      expect(origins).toContain(nodes[2]!.url);
    });
  },
);
