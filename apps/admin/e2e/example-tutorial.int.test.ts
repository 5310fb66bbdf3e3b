// Follows docs/tutorial/first-application.md with the packed package: writes its files, runs its commands, and uses its page.
import { spawn } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { expect, onTestFinished, test } from 'vitest';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { freePortRange } from '@themisdb/testing/server-process';
import { findChromium, launch } from './browser.ts';
import { button, field, see } from './find.ts';
import { root, runIn, userEnv } from './packed-project.ts';
import { timeoutMs } from './servers.ts';

const chromium = findChromium();

async function serve(command: string, cwd: string): Promise<void> {
  const server = spawn('sh', ['-c', command], { cwd, env: userEnv, detached: true });
  onTestFinished(() => void process.kill(-server.pid!, 'SIGKILL'));
  let log = '';
  for (const stream of [server.stdout, server.stderr])
    stream.on('data', (chunk) => (log += String(chunk)));
  await expect.poll(() => log).toContain('Local:');
}

async function openAs(browser: Browser, origin: string, user: string): Promise<Page> {
  const page = await browser.newPage();
  page.setDefaultTimeout(timeoutMs);
  await page.goto(`${origin}/?${user}`);
  await button(page, 'Add').waitFor();
  return page;
}

test(
  'the first tutorial leads from npm install to a live page',
  needs('full effort and Chromium', effort === 'full' && chromium !== undefined),
  async () => {
    const project = mkdtempSync(join(tmpdir(), 'themis-first-'));
    onTestFinished(() => rmSync(project, { recursive: true, force: true }));
    const pack = join(root, 'scripts/pack.mjs');
    await runIn(project, [process.execPath, pack, '--built', '--out', project]);
    const port = await freePortRange(1);
    const text = readFileSync(join(root, 'docs/tutorial/first-application.md'), 'utf8')
      .replace('/path/to', project)
      .replaceAll('5173', String(port));

    const browser = await launch(chromium!);
    onTestFinished(() => browser.close());
    const tabs: Page[] = [];
    for (const [, language, code] of text.matchAll(/^```(\w+)\n([^]*?)^```$/gm)) {
      if (language !== 'sh') {
        // The first line of a file is a comment with its name.
        const path = join(project, code!.split(/\s/)[1]!);
        mkdirSync(dirname(path), { recursive: true });
        writeFileSync(path, code!);
      } else if (code!.includes('server.ts')) {
        await serve(code!, project);
        for (const user of ['ann', 'ann', 'bob'])
          tabs.push(await openAs(browser, `http://localhost:${port}`, user));
      } else await runIn(project, ['sh', '-ec', code!]);
    }

    const [ann, annAgain, bob] = tabs as [Page, Page, Page];
    await field(ann, 'Task').fill('Ship it');
    await button(ann, 'Add').dblclick();
    await see(annAgain, 'Ship it');
    await see(bob, 'Water the plants');
    expect(await annAgain.locator('li').allTextContents()).toEqual(['Ship it']);
    expect(await bob.locator('li').allTextContents()).toEqual(['Water the plants']);
  },
);
