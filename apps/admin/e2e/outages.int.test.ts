// A page on an embedded database, which is mounted on a server without WebSockets, as under Next.js.
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import type { Browser, BrowserContext, Page } from 'playwright-core';
import { build } from 'vite';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { open as openDatabase, type EmbeddedDatabase } from '@themisdb/server';
import { findChromium, launch } from './browser.ts';
import { button, field, see } from './find.ts';
import { needsChromium } from './fixture.ts';
import { timeoutMs } from './servers.ts';

const html = `<!doctype html><form><input name="task" aria-label="Task"><button>Add</button></form>
  <button type="button">Log out</button><p></p><output></output><ul></ul><script type="module" src="/page.js"></script>`;

describe('a live page on a bad day', needsChromium, () => {
  let script: string;
  let db: EmbeddedDatabase;
  let server: Server;
  let browser: Browser;
  let context: BrowserContext;
  let user: string;
  let failingRenewals: number;

  const titles = (page: Page): Promise<string[]> => page.locator('li').allTextContents();
  const insert = (title: string): Promise<unknown> =>
    db.sql('INSERT INTO tasks VALUES ($1)', [title]);
  const expireTokens = (): Promise<unknown> => db.sql('SELECT themis_rotate_token_key()');

  async function open(): Promise<Page> {
    const page = await context.newPage();
    await page.goto(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
    await see(page, /^live$/);
    return page;
  }

  async function add(page: Page, title: string): Promise<void> {
    await field(page, 'Task').fill(title);
    await page.keyboard.press('Enter');
  }

  beforeAll(async () => {
    const entry = join(import.meta.dirname, 'testdata/outages.js');
    const [built] = (await build({
      configFile: false,
      logLevel: 'error',
      build: {
        write: false,
        minify: false,
        lib: { entry, formats: ['es'] },
        rollupOptions: { output: { codeSplitting: false } },
      },
    })) as { output: { code: string }[] }[];
    script = built!.output[0]!.code;
    db = await openDatabase('', { engine: 'memory' });
    await db.sql(
      'CREATE ROLE member; CREATE TABLE tasks (title text); GRANT SELECT, INSERT ON tasks TO member',
    );
    const { handle } = db.mount('/db');
    const token = (): Promise<string> => db.tokenFor({ role: 'member', claims: { sub: user } });
    server = createServer((request, response) =>
      handle(request, response, () => {
        if (request.url === '/page.js')
          response.setHeader('content-type', 'text/javascript').end(script);
        else if (request.url !== '/token')
          response.setHeader('content-type', 'text/html').end(html);
        else if (failingRenewals-- > 0) response.writeHead(502).end('<html>\n502</html>');
        else void token().then((text) => response.end(text));
      }),
    );
    await once(server.listen(0, '127.0.0.1'), 'listening');
    browser = await launch(findChromium()!);
  });

  beforeEach(async () => {
    [user, failingRenewals] = ['ann', 0];
    await db.sql('DELETE FROM tasks');
    context = await browser.newContext();
    context.setDefaultTimeout(timeoutMs);
  });

  afterEach(() => context.close());

  afterAll(async () => {
    server.close().closeAllConnections();
    await Promise.all([browser.close(), db.close()]);
  });

  test('survives ten minutes offline, and says which writes may have been saved', async () => {
    await context.clock.install();
    const page = await open();
    await context.setOffline(true);
    server.closeAllConnections();
    await see(page, 'reconnecting');
    await page.clock.fastForward('10:00');
    await add(page, 'offline');
    await see(page, 'not saved: the browser is offline');
    await context.setOffline(false);
    await page.route('**/query/sql', async (route) => {
      await route.fetch();
      await route.abort();
    });
    await add(page, 'once');
    await see(page, 'maybe saved');
    await expect.poll(() => titles(page)).toEqual(['once']);
  });

  test('survives renewals that fail, and refuses the token of another user', async () => {
    const page = await open();
    failingRenewals = Infinity;
    await expireTokens();
    await see(page, 'reconnecting');
    failingRenewals = 0;
    await insert('later');
    await expect.poll(() => titles(page)).toEqual(['later']);
    user = 'bob';
    await expireTokens();
    await see(page, 'ended: another user has logged in');
  });

  test('serves eight tabs, and a logout ends those of its user', async () => {
    const tabs: Page[] = [];
    while (tabs.length < 7) tabs.push(await open());
    user = 'bob';
    const bob = await open();
    await add(tabs[6]!, 'shared');
    for (const tab of [...tabs, bob]) await expect.poll(() => titles(tab)).toEqual(['shared']);
    await button(tabs[0]!, 'Log out').click();
    for (const tab of tabs) await see(tab, 'ended: the user has logged out');
    await add(tabs[1]!, 'too late');
    await see(tabs[1]!, 'not saved: the user has logged out');
    await add(bob, 'still here');
    await expect.poll(() => titles(bob)).toEqual(['shared', 'still here']);
  });

  test('a logout reaches the other tabs from a page that has no token yet', async () => {
    const page = await open();
    const idle = await context.newPage();
    await idle.goto(`${page.url()}?idle`);
    await see(idle, 'idle');
    await button(idle, 'Log out').click();
    await see(page, 'ended: the user has logged out');
    expect(await idle.locator('output').textContent()).toBe('idle');
  });

  test('a logout reaches a tab whose first token is on its way', async () => {
    const page = await open();
    const late = await context.newPage();
    await late.route('**/token', async (route) => {
      const response = await route.fetch();
      // Channels receive a message in the order of their creation, so the client has it before this one.
      await late.evaluate(
        `void (heard = new Promise((resolve) => (new BroadcastChannel('themisdb-logout').onmessage = () => resolve())))`,
      );
      await button(page, 'Log out').click();
      await late.evaluate('heard');
      await route.fulfill({ response });
    });
    await late.goto(page.url(), { waitUntil: 'commit' });
    await see(late, 'ended: the user has logged out');
    expect(await titles(late)).toEqual([]);
  });

  test('does not keep a stopping server alive', async () => {
    const page = await open();
    await once(server.close(), 'close');
    await see(page, 'reconnecting');
    expect(server.listening).toBe(false);
  });
});
