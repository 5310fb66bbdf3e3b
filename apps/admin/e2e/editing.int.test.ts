// What a user types survives, and the pages say what has happened. Three nodes with users serve two tabs of one browser.
import type { Page } from 'playwright-core';
import { beforeAll, describe, expect, test } from 'vitest';
import { ThemisClient } from '@themisdb/client';
import { button, field, link, queryPath, see } from './find.ts';
import { needsChromium, useConsole } from './fixture.ts';
import { inspect, takePicture } from './inspect.ts';
import { securedCluster } from './servers.ts';

describe('editing and querying on a cluster with users', needsChromium, () => {
  const it = useConsole(securedCluster);
  const rowsOf = async (text: string): Promise<unknown> => (await it.client.sql(text)).rows;
  const cells = (page: Page): Promise<string[]> => page.getByRole('gridcell').allTextContents();
  const run = (page: Page): Promise<void> => button(page, /^Run/).click();

  async function open(path: string): Promise<Page> {
    const { code } = await it.client.request<{ code: string }>('POST', '/auth/codes');
    return it.open(`${path}#code=${code}`);
  }

  async function type(page: Page, query: string): Promise<void> {
    await page.locator('.monaco-editor').click();
    await page.keyboard.press('Control+A');
    await page.keyboard.insertText(query);
  }

  beforeAll(async () => {
    await it.client.createCollection({ name: 'notes' });
    const columns = Array.from({ length: 26 }, (_, at) => `c${at} int`).join();
    await it.client
      .sql(`CREATE TABLE wide (id int PRIMARY KEY, ${columns}); INSERT INTO wide (id) VALUES (1), (2);
      CREATE TABLE orders (id int PRIMARY KEY, owner text, price numeric);
      INSERT INTO orders SELECT n, CASE n WHEN 1 THEN 'clerk' END, n * 1.5 FROM generate_series(1, 600) n;
      CREATE ROLE clerk; GRANT SELECT ON orders TO clerk;
      ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON orders USING (owner = current_user)`);
  });

  test('two tabs edit a document, and both changes are kept', async () => {
    const long = 'a long text '.repeat(20);
    await it.client.put('notes/1', { a: `${long}old`, b: 1, c: 1 });
    const first = await open('/browse/demo/notes?key=1');
    await field(first, 'a').waitFor();
    const second = await it.openBeside(first, '/browse/demo/notes?key=1');
    await field(second, 'b').fill('2');
    await field(first, 'a').fill(`${long}new`);
    await button(first, /^Save/).click();
    await see(first, 'Saved');
    await button(second, 'JSON').click();
    await button(second, /^Save/).click();
    await second.locator('.conflict mark', { hasText: /^new$/ }).waitFor();
    await button(second, 'Fields').click();
    await field(second, 'c').fill('3');
    await inspect(second, 'conflict-document');
    await button(second, 'Keep both changes').click();
    await see(second, 'Saved');
    expect(await it.client.get('notes/1')).toMatchObject({ a: `${long}new`, b: 2, c: 3 });
  });

  test('an edit is not left without a question, and its refusal comes into view', async () => {
    const page = await open('/browse/demo');
    await link(page, /^wide/).click();
    await page.getByRole('gridcell', { name: '1', exact: true }).click();
    await field(page, 'c25').pressSequentially('many');
    for (const leave of [
      () => page.getByRole('gridcell', { name: '2', exact: true }).click(),
      () => page.keyboard.press('Escape'),
      () => page.evaluate(() => history.back()),
      async () => {
        await button(page, /^Signed in as/).click();
        await page.getByRole('menuitem', { name: 'Sign out' }).click();
      },
    ]) {
      await leave();
      await see(page, 'Discard your unsaved changes?');
      await takePicture(page, 'discard');
      await button(page, 'Keep editing').click();
      expect(await field(page, 'c25').inputValue()).toBe('many');
    }
    await button(page, /^Save/).click();
    await expect
      .poll(async () => (await page.getByRole('alert').boundingBox())!.y)
      .toBeGreaterThan(0);
    await link(page, 'Query').click();
    await button(page, 'Discard changes').click();
    await page.locator('.monaco-editor').waitFor();
  });

  test.each(['wide?key=1', 'notes?key=2'])(
    'input during a save of %s is the next edit',
    async (path) => {
      await it.client.put('notes/2', { c0: 0, c1: 0 });
      await it.client.sql('UPDATE wide SET c0 = 0, c1 = 0');
      const page = await open(`/browse/demo/${path}`);
      await field(page, 'c0').fill('1');
      await page.route(
        /\/query\/sql|\/entity\//,
        async (route) => {
          await field(page, 'c0').fill('0');
          await field(page, 'c1').fill('2');
          await route.continue();
        },
        { times: 1 },
      );
      await button(page, /^Save/).click();
      await see(page, 'Saved');
      await button(page, /^Save/).click();
      await expect
        .poll(() => it.client.get(path.replace('?key=', '/')))
        .toMatchObject({ c0: 0, c1: 2 });
    },
  );

  test('an undo survives another message and a lost connection', async () => {
    const page = await open('/browse/demo/wide?key=2');
    await button(page, 'Delete').click();
    // A toast stays while the pointer is on it.
    await button(page, 'Undo').hover();
    await page.context().setOffline(true);
    await button(page, 'Undo').click();
    await see(page.locator('.toast'), 'offline');
    await page.context().setOffline(false);
    await page.getByRole('gridcell', { name: '1', exact: true }).click();
    const secondToast = page.locator('.toast').nth(1);
    await Promise.all([secondToast.waitFor(), button(page, 'Copy the URN').click()]);
    await takePicture(page, 'undo');
    await button(page, 'Undo').click();
    await expect.poll(() => rowsOf('SELECT count(*) FROM wide')).toEqual([{ count: 2 }]);
  });

  test('Browse sorts all rows, and filters by a key of digits', async () => {
    const page = await open('/browse/demo/orders');
    await button(page, /^price/).click();
    await page.locator('[aria-sort="ascending"]').waitFor();
    await button(page, /^price/).click();
    await expect.poll(async () => (await cells(page))[0]).toBe('600');
    await page.goto(`${it.url}/ui/browse/demo/notes?page=3`);
    await button(page, 'Go to the first page').click();
    await button(page, 'Filter').click();
    await field(page, 'Field').fill('_key');
    await field(page, 'Value').fill('1');
    await page.keyboard.press('Enter');
    await expect
      .poll(() => new URL(page.url()).searchParams.get('filter'))
      .toBe('[["_key","==","1"]]');
  });

  test('a query stays as it was typed, and saved queries and the namespace survive a second tab', async () => {
    const page = await open('/query?namespace=demo');
    await page.locator('.monaco-editor').click();
    await see(page.locator('.q'), 'orders');
    for (const line of ['SELECT *', 'FROM orders', 'WHERE id', '= 1']) {
      await page.keyboard.type(line);
      if (line === 'FROM orders') await page.locator('.suggest-widget.visible').waitFor();
      await page.keyboard.press('Enter');
    }
    await run(page);
    await expect.poll(() => cells(page)).toEqual(['1', 'clerk', '1.5']);
    const other = await it.openBeside(page, '/query?namespace=default');
    await type(other, 'SELECT 2');
    for (const tab of [page, other]) await tab.locator('.side').getByText('Saved').click();
    for (const [tab, name] of [
      [page, 'first'],
      [other, 'second'],
    ] as const) {
      await button(tab, 'Save the query').click();
      await field(tab, 'Name').fill(name);
      await tab.keyboard.press('Enter');
      await expect
        .poll(() =>
          Promise.all([page, other].map((each) => each.locator('.side').getByText(name).count())),
        )
        .toEqual([1, 1]);
    }
    await page.reload();
    await page.locator('.side').getByText('Saved').click();
    await see(page.locator('.side'), 'second');
    await page.locator('.side').getByText('first').click();
    await run(page);
    await expect.poll(() => cells(page)).toEqual(['1', 'clerk', '1.5']);
    await inspect(page, 'query-tabs');
  });

  test('only Run changes data, and only with values for its parameters', async () => {
    const page = await open(queryPath('DELETE FROM orders'));
    for (const query of ['DELETE FROM orders', 'FOR o IN orders REMOVE o IN orders']) {
      await type(page, query);
      await Promise.all([page.waitForResponse('**/rollback'), button(page, 'Profile').click()]);
      await see(page, 'any writes were rolled back');
    }
    await takePicture(page, 'profile');
    await type(page, 'UPDATE orders SET price = $1');
    await run(page);
    await see(page, '$1 has no value');
    expect(await rowsOf('SELECT count(price) FROM orders')).toEqual([{ count: 600 }]);
    await type(
      page,
      `CREATE FUNCTION twice(int) RETURNS int LANGUAGE sql AS 'SELECT 2 * $1'; CREATE FUNCTION same(int) RETURNS int LANGUAGE sql RETURN $1; PREPARE p(int) AS SELECT twice(same($1)); EXECUTE p(21)`,
    );
    await run(page);
    await expect.poll(() => cells(page)).toEqual(['42']);
  });

  test('a result shows all its columns and digits, and charts decimals', async () => {
    const page = await open(
      queryPath('FOR i IN 1..300 RETURN i < 300 ? { a: 1e-30 } : { late: i }'),
    );
    await run(page);
    await page.getByRole('columnheader', { name: /^late/ }).waitFor();
    expect((await cells(page))[0]).toBe('1e-30');
    await type(page, 'SELECT owner, sum(price) / 1e7 AS total FROM orders GROUP BY 1');
    await run(page);
    await button(page, 'Chart').click();
    await see(page.locator('.drawing-area'), /^0\.0\d+$/);
    await see(page.locator('.drawing-area'), /^null$/);
    await takePicture(page, 'chart');
  });

  test('a stopped query marks its rows and their export as a part', async () => {
    const page = await open(queryPath('FOR i IN 1..20000 RETURN { i }'));
    await page.route('**/cursor/*', (route) =>
      route.request().method() === 'DELETE' ? route.continue() : undefined,
    );
    await Promise.all([page.waitForRequest('**/cursor/*'), run(page)]);
    await button(page, 'Stop').click();
    await see(page, 'only some of its rows');
    await button(page, 'Export').click();
    const [file] = await Promise.all([
      page.waitForEvent('download'),
      page.getByRole('menuitem', { name: 'JSONL' }).click(),
    ]);
    expect(file.suggestedFilename()).toMatch(/-partial\.jsonl$/);
  });

  test('Series, Graph, Search and Schema show the data as SQL names it', async () => {
    await it.client.sql(`CREATE SCHEMA clinic; CREATE TABLE clinic.fever () USING timeseries;
      INSERT INTO clinic.fever (time, value) VALUES ('2026-01-01 10:00Z', 36.4), ('2026-01-01 11:00Z', 36.7);
      CREATE TABLE clinic.staff (id int PRIMARY KEY, name text,
        words tsvector GENERATED ALWAYS AS (to_tsvector('english', name)) STORED);
      CREATE INDEX ON clinic.staff USING gin (words);
      INSERT INTO clinic.staff VALUES (1, 'Ada'), (2, 'international desk');
      CREATE TABLE clinic.calls (a int REFERENCES clinic.staff, b int REFERENCES clinic.staff);
      INSERT INTO clinic.calls VALUES (1, 2)`);
    const page = await open('/series/demo');
    await see(page.locator('.recharts-wrapper'), /^36\.\d+$/);
    await takePicture(page, 'series');
    await link(page, 'Graph').click();
    await page.locator('.graph-zoom').waitFor();
    await page.keyboard.press('p');
    await page.keyboard.type('Ada');
    await field(page, 'To').pressSequentially('nobody\n');
    await see(page, 'There is no vertex nobody.');
    await field(page, 'To').fill('2');
    await page.keyboard.press('Enter');
    await see(page.locator('.path-steps'), 'international desk');
    await takePicture(page, 'graph');
    await page.goto(`${it.url}/ui/search/demo?words=internatio`);
    await see(page.locator('mark'), 'international');
    await link(page, 'Schema').click();
    await link(page, 'clinic.staff').first().click();
    await page.getByRole('heading', { name: 'clinic.staff', level: 2 }).waitFor();
    expect(await page.locator('.main').innerText()).not.toContain('clinic-');
  });

  test('Audit says who has read a row, and Tenants shows the limits', async () => {
    await it.client.sql(`CREATE TABLE patients (id int PRIMARY KEY) WITH (audit);
      INSERT INTO patients VALUES (1), (2); ALTER DATABASE demo disk_limit '1TB' CONNECTION LIMIT 77`);
    await it.client.sql('SELECT * FROM patients WHERE id = 2');
    const page = await open('/audit');
    await page.getByPlaceholder('Only the namespace').fill('demo');
    await page.getByPlaceholder('Who read the key').pressSequentially('2\n');
    await expect
      .poll(() => page.locator('tbody tr').allTextContents())
      .toEqual([expect.stringMatching(/ROWS_READ.*demo\/patients · 1 row/)]);
    await inspect(page, 'audit-rows');
    await page.getByPlaceholder('Only the table').pressSequentially('other\n');
    await page.getByText('No entry meets these conditions').waitFor();
    await link(page, 'Tenants').click();
    await page.getByRole('row', { name: /demo.*0 of 77/ }).waitFor();
    await page.getByText('Nobody has been erased here').waitFor();
    await inspect(page, 'tenants-limits');
  });

  test('Back restores the search of Audit', async () => {
    const page = await open('/audit');
    const search = page.getByPlaceholder('Name or path');
    await search.pressSequentially('nobody\n');
    await page.waitForURL(/text=nobody/);
    await page.goBack();
    await expect.poll(() => search.inputValue()).toBe('');
  });

  test('Live follows the role, and writes values as Run does', async () => {
    const page = await open(queryPath(`SELECT count(*), interval '1 day' FROM orders`));
    await button(page, 'Live').click();
    await expect.poll(() => cells(page)).toEqual(['600', '1 day']);
    await page.locator('.q-role').pressSequentially('clerk');
    await expect.poll(() => cells(page)).toEqual(['1', '1 day']);
    await it.client.sql(`UPDATE orders SET owner = 'clerk' WHERE id = 2`);
    await expect.poll(() => cells(page)).toEqual(['2', '1 day']);
  });

  test('Activity lists and stops the query of another node', async () => {
    const other = new ThemisClient({
      url: it.nodes[1]!.url.replace('http:', 'https:'),
      namespace: 'demo',
      certs: `${it.folder}/admin`,
    });
    const cursor = other.query('FOR i IN 1..1000 RETURN i', {}, { batchSize: 1 }).pages();
    await cursor.next();
    const page = await open('/activity');
    await button(page.getByRole('row', { name: /FOR i IN.* demo 2 / }), 'Stop').click();
    await see(page, 'The query was stopped');
    await expect(cursor.next()).rejects.toMatchObject({
      code: expect.stringMatching(/KILLED|CURSOR/),
    });
    await other.close();
  });

  test('a user from SQL gets a new password', async () => {
    await it.client.sql(`CREATE USER dora PASSWORD 'the first one'`);
    const page = await open('/access');
    await button(page, 'Change dora').click();
    await field(page, /^New password/).fill('the second one');
    await button(page, 'Save').click();
    await expect.poll(() => page.getByRole('dialog').count()).toBe(0);
    const json = { user: 'dora', password: 'the second one' };
    expect(await it.client.request('POST', '/auth/login', { json })).toMatchObject({
      user: 'dora',
    });
  });

  test('Overview shows no stale health when its own node stops', async () => {
    const page = await open('/');
    // The chart is the last part of the page to be downloaded.
    await page.getByRole('heading', { name: 'Requests', level: 2 }).waitFor();
    await see(page, /^up$/);
    await it.nodes[0]!.kill();
    await see(page, 'This node is not responding.');
    await see(page, 'The health of the cluster is not known.');
    expect(await page.getByText('up', { exact: true }).count()).toBe(0);
    await takePicture(page, 'overview-offline');
  });
});
