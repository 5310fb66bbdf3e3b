import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { beforeAll, describe, expect, test } from 'vitest';
import { button, field, link, queryPath, see } from './find.ts';
import { needsChromium, useConsole } from './fixture.ts';
import { clipped, inspect } from './inspect.ts';
import { password } from './servers.ts';

const markup = '"><img src=//evil.example onerror=alert(1)><script>alert(2)</script>';
const rightToLeft = 'علي 🐪 \u202Eשלום';

describe('bad input', needsChromium, () => {
  const it = useConsole();

  beforeAll(async () => {
    for (const name of ['odd', 'large', 'notes']) await it.client.createCollection({ name });
    await it.client.put('notes/a', { text: 'first' });
  });

  async function run(query: string): Promise<Page> {
    const page = await it.open(queryPath(query));
    await page.locator('.monaco-editor').first().waitFor();
    await button(page, /^Run/).click();
    return page;
  }

  test('markup, scripts, emoji and right-to-left text stay text, as names and as values', async () => {
    await it.client.put('odd/a', {
      name: markup,
      [markup]: [markup],
      [rightToLeft]: rightToLeft,
      url: 'javascript:alert(3)',
      n: 1,
    });
    const page = await it.open('/browse/demo/odd?key=a');
    const expectOnlyText = async (): Promise<void> => {
      await see(page, '<img src');
      expect(await page.locator('body img, body script, [href^="javascript"]').count()).toBe(0);
      expect(await clipped(page)).toEqual([]);
    };
    await page.getByRole('textbox', { name: 'علي' }).fill(`${rightToLeft}!`);
    await page.keyboard.press('Control+S');
    await see(page, 'Saved');
    expect(await it.client.get('odd/a')).toMatchObject({
      name: markup,
      [rightToLeft]: `${rightToLeft}!`,
    });
    await expectOnlyText();
    await page.goto(`${it.url}/ui/schema/demo/odd`);
    await expectOnlyText();
    await page.goto(
      `${it.url}/ui${queryPath('FOR d IN odd RETURN { name: d.name, n: d.n, _from: CONCAT("odd/", d.name), _to: d.url }')}`,
    );
    await button(page, /^Run/).click();
    for (const view of ['Table', 'JSON', 'Graph']) {
      await button(page, view).click();
      await expectOnlyText();
    }
  });

  test('an invalid collection name is rejected, and the dialog keeps the input', async () => {
    const page = await it.open('/schema/demo');
    await button(page, 'New collection').click();
    await field(page, 'Name').fill(rightToLeft);
    await button(page, 'Create').click();
    await see(page.getByRole('alert'), 'علي 🐪 \\u202e');
    expect(await field(page, 'Name').inputValue()).toBe(rightToLeft);
    await button(page, 'rows').click();
    await inspect(page, 'new-collection-refused');
  });

  test('a row of 16 MiB is shown in part, and offered as a file', async () => {
    await it.client.put('large/a', { text: 'x'.repeat(16 * 2 ** 20 - 1024) });
    const page = await it.open('/browse/demo/large?key=a');
    await see(page, 'This document is 16 MiB');
    await see(page.getByRole('grid'), 'xxxx');
    expect((await page.content()).length).toBeLessThan(200_000);
    await it.client.delete('large/a');
  });

  test.each([
    [
      '5,000 columns',
      'RETURN MERGE(FOR i IN 1..5000 RETURN { [CONCAT("c", 10000 + i)]: CONCAT("v", i) })',
      '1 row',
      'v5000',
    ],
    [
      '100,000 rows',
      'FOR i IN 1..100000 RETURN { i, text: CONCAT("v", i) }',
      '100,000 rows',
      'v100000',
    ],
  ])(
    'a result of %s scrolls to its end, and only the visible rows are rendered',
    async (_, query, count, last) => {
      const page = await run(query);
      await see(page, count);
      await page
        .getByRole('grid')
        .evaluate((grid) => grid.scrollTo(grid.scrollWidth, grid.scrollHeight));
      await see(page.getByRole('grid'), last);
      expect(await page.getByRole('gridcell').count()).toBeLessThan(200);
    },
  );

  test('unsaved input survives a server crash during a query and an edit', async () => {
    const editing = await it.open('/browse/demo/notes?key=a');
    await editing.getByRole('textbox', { name: 'text' }).fill('second');
    const asking = await run('FOR a IN 1..1000000 FOR b IN 1..1000000 FILTER a + b < 0 RETURN a');
    await expect.poll(() => it.client.request('GET', '/queries')).toMatchObject({ queries: [{}] });
    await it.nodes[0]!.kill();
    await see(asking, 'The server is not responding');
    await see(asking.locator('.monaco-editor'), 'FILTER a + b');
    await editing.keyboard.press('Control+S');
    await editing.getByRole('alert').first().waitFor();
    await inspect(editing, 'browse-offline');
    await it.start();
    await editing.keyboard.press('Control+S');
    await see(editing, 'Saved');
    expect(await it.client.get('notes/a')).toMatchObject({ text: 'second' });
  });

  describe('with users', () => {
    beforeAll(async () => {
      for (const [name, role, namespace] of [
        ['root', 'admin', '*'],
        ['edith', 'editor', 'demo'],
        ['vera', 'viewer', 'demo'],
      ])
        await it.client.request('POST', '/api/admin/users', {
          json: { name, password, grants: [{ role, namespaces: [namespace] }] },
        });
    });

    async function signIn(page: Page, user: string, typed = password): Promise<void> {
      await field(page, 'Name').fill(user);
      await field(page, 'Password').fill(typed);
      await page.keyboard.press('Enter');
    }

    test('an expired session prompts for the password and keeps the edit', async () => {
      const page = await it.open('/browse/demo/notes?key=a');
      await signIn(page, 'edith', 'wrong');
      await see(page, 'The name or the password is wrong');
      await inspect(page, 'login');
      await signIn(page, 'edith');
      await page.getByRole('textbox', { name: 'text' }).fill('third');
      await it.client.request('PATCH', '/api/admin/users/edith', {
        json: { password: 'another one' },
      });
      await see(page, 'Your session has ended');
      await signIn(page, 'edith', 'another one');
      await button(page, /^Save/).click();
      await see(page, 'Saved');
      expect(await it.client.get('notes/a')).toMatchObject({ text: 'third' });
    });

    test('missing permissions are named, and everything else works', async () => {
      const page = await it.open('/');
      await signIn(page, 'vera');
      await link(page, 'notes').click();
      await page.getByRole('gridcell').first().click();
      await page.getByRole('textbox', { name: 'text' }).fill('forbidden');
      await page.getByRole('button', { name: /^Save/, disabled: true }).waitFor();
      await page.keyboard.press('Control+S');
      await see(page, 'This requires the permission entity:write');
      await button(page, 'Discard').click();
      const needs = {
        Activity: 'query:manage',
        Certificates: 'server:manage',
        Audit: 'audit:read',
        Access: 'access:manage',
      };
      for (const [name, right] of Object.entries(needs)) {
        await link(page, name).click();
        await see(page, `This requires the permission ${right}`);
      }
      await inspect(page, 'access-denied');
    });

    test('a role that is in use cannot be removed, and the dialog says why', async () => {
      await it.client.request('PUT', '/api/admin/roles/reader', {
        json: { permissions: ['entity:read'] },
      });
      await it.client.request('POST', '/api/admin/users', {
        json: { name: 'rita', password, grants: [{ role: 'reader', namespaces: ['*'] }] },
      });
      const page = await it.open('/access');
      await signIn(page, 'root');
      await button(page, 'Change reader').click();
      await button(page, 'Remove the role').click();
      await see(page.getByRole('dialog').getByRole('alert'), /reader/);
    });

    test('a tampered audit log is reported', async () => {
      const path = join(it.nodes[0]!.dataFolder, 'audit/log.jsonl');
      await it.nodes[0]!.stop();
      writeFileSync(path, readFileSync(path, 'utf8').replace('"editor"', '"viewer"'));
      await it.start();
      const page = await it.open('/audit');
      await signIn(page, 'root');
      await see(page, 'The log of node 1 has been tampered with');
    });
  });
});
