import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Page } from 'playwright-core';
import { describe, expect, onTestFinished, test } from 'vitest';
import { freePortRange } from '@themisdb/testing/server-process';
import { button, field, queryPath, see } from './find.ts';
import { needsChromium, useConsole } from './fixture.ts';
import { inspect } from './inspect.ts';
import { oneNode, timeoutMs } from './servers.ts';

// Each test builds on the state that the previous one left.
describe('live queries and GraphQL in a browser', needsChromium, () => {
  let pagePort: number;
  const it = useConsole(async (folder) => {
    pagePort = await freePortRange(1);
    return await oneNode(folder, { origins: [`http://localhost:${pagePort}`] });
  });

  test('the console follows a query until it is switched off', async () => {
    await it.client.sql('CREATE TABLE notes (body text)');
    const page = await it.open(queryPath('SELECT body FROM notes'));
    await button(page, 'Live').click();
    for (const name of ['first', 'second']) {
      await it.client.sql('INSERT INTO notes VALUES ($1)', [name]);
      await page.getByRole('gridcell', { name }).waitFor();
    }
    await inspect(page, 'live-query');
    await button(page, 'Live').click();
    await expect
      .poll(async () => (await fetch(`${it.url}/metrics`)).text())
      .toContain('themis_live_subscriptions 0');
  });

  test('the console runs GraphQL with variables', async () => {
    const page = await it.open(
      queryPath('query ($body: String!) { notes(where: { body: { _neq: $body } }) { body } }'),
    );
    await button(page, /^Run/).click();
    await see(page, 'was not provided');
    await page.getByLabel('$body').fill('first');
    await button(page, /^Run/).click();
    await page.getByRole('gridcell', { name: 'second' }).waitFor();
    await inspect(page, 'graphql');
  });

  test('in the example application, two users see different rows', async () => {
    const browser = (await it.open('/')).context().browser()!;
    const example = spawn(
      process.execPath,
      [join(import.meta.dirname, '../../../examples/tasks/main.js')],
      {
        env: { ...process.env, THEMIS_URL: it.url, PORT: String(pagePort) },
        stdio: ['ignore', 'pipe', 'inherit'],
      },
    );
    onTestFinished(() => void example.kill());
    const pages: Page[] = [];
    for await (const line of createInterface(example.stdout)) {
      const [link] = /http:\S+/.exec(line) ?? [];
      if (link === undefined) continue;
      const page = await browser.newPage();
      page.setDefaultTimeout(timeoutMs);
      await page.goto(link);
      await see(page, 'Nothing to do.');
      if (pages.push(page) === 2) break;
    }
    const [ada, bob] = pages as [Page, Page];
    const lists = (): Promise<string[][]> =>
      Promise.all(pages.map((page) => page.locator('li b').allTextContents()));
    for (const [title, assignee] of [
      ['Buy a present', 'ada'],
      ['Book a table', 'bob'],
    ] as const) {
      await field(ada, 'Task').fill(title);
      await field(ada, 'Assignee').selectOption(assignee);
      await button(ada, 'Add').click();
      await see(ada, title);
    }
    await expect.poll(lists).toEqual([['Buy a present', 'Book a table'], ['Book a table']]);
    await button(bob, 'Done').click();
    await expect.poll(lists).toEqual([['Buy a present'], []]);
  });
});
