import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { button, field, link, queryPath, see } from './find.ts';
import { needsChromium, useConsole } from './fixture.ts';
import { inspect, takePicture } from './inspect.ts';
import { oneNode } from './servers.ts';

// Each test builds on the state that the previous one left.
describe('SQL in the console', needsChromium, () => {
  const it = useConsole((folder) => {
    const target = join(folder, 'backups');
    mkdirSync(target);
    return oneNode(folder, { backup: { target } });
  });

  test('a script has a result for each statement, and an error rolls it back', async () => {
    await it.client.createCollection({ name: 'notes' });
    const script = `CREATE TABLE orders (id bigserial PRIMARY KEY, ref int CHECK (ref > 0), at timestamptz DEFAULT now(), v vector(384));
INSERT INTO orders (ref) SELECT generate_series(1, 12000);
SELECT 'last; ' || max(ref) AS found FROM orders`;
    const page = await it.open(queryPath(`${script};\nSELECT nope FROM orders`));
    await button(page, /^Run/).click();
    await see(page, 'column "nope" does not exist');
    await field(page, 'Statement').selectOption({ label: '3: SELECT 1 (rolled back)' });
    await page.getByRole('gridcell', { name: 'last; 12000' }).waitFor();
    await inspect(page, 'sql-script');
    // This would fail if the table existed.
    await it.client.sql(script);
  });

  test('columns are completed, and the plan offers an index', async () => {
    const page = await it.open(queryPath('SELECT * FROM orders o WHERE 7 = o'));
    await page.locator('.monaco-editor').click();
    await see(page.locator('.q'), 'notes');
    await page.keyboard.press('Control+End');
    await page.keyboard.type('.re');
    await see(page.locator('.suggest-widget'), /^ref$/);
    // A plan must not execute the later statements of a script. Its advice needs the rows too.
    await page.keyboard.type('f ; DELETE FROM orders');
    await button(page, 'Profile').click();
    await see(page, 'Seq Scan on orders');
    await inspect(page, 'sql-plan');
    await button(page, 'Create the index').click();
    await see(page, 'The index is ready');
  });

  test('a table is shown and changed in the terms of SQL', async () => {
    for (const text of [
      'GRANT SELECT, DELETE ON orders TO PUBLIC',
      'CREATE POLICY few ON orders USING (id < 10)',
    ])
      await it.client.sql(text);
    const page = await it.open('/schema/demo/orders');
    for (const text of ['SELECT, DELETE', 'FOR ALL USING (id < 10)']) await see(page, text);
    for (const text of ['vector(384)', 'DEFAULT now()', 'PRIMARY KEY (id)']) await see(page, text);
    await inspect(page, 'sql-schema');
    const row = page.getByRole('row').filter({ hasText: 'CHECK (ref > 0)' });
    await button(row, 'Drop').click();
    await button(page.getByRole('dialog'), 'Run').click();
    await page.getByText('CHECK (ref > 0)').waitFor({ state: 'detached' });
  });

  test('functions, triggers, types and partitions are shown', async () => {
    for (const text of [
      'CREATE DOMAIN positive AS int CHECK (VALUE > 0)',
      'CREATE TYPE pair AS (a int, b text)',
      'CREATE TABLE visits (n positive) PARTITION BY LIST (n)',
      'CREATE TABLE other_visits PARTITION OF visits DEFAULT',
      "CREATE FUNCTION keep() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END'",
      'CREATE TRIGGER kept BEFORE INSERT ON visits FOR EACH ROW EXECUTE FUNCTION keep()',
    ])
      await it.client.sql(text);
    const page = await it.open('/schema/demo');
    for (const text of [
      'DOMAIN AS integer',
      'TYPE AS (a integer, b text)',
      'BEGIN RETURN NEW',
      'visits: kept',
    ])
      await see(page, text);
    await see(await it.open('/schema/demo/visits'), 'LIST (n)');
  });

  test('a table with two foreign keys is a graph, under its name in SQL', async () => {
    for (const text of [
      'CREATE TABLE people (id int PRIMARY KEY, name text)',
      'CREATE TABLE "Known to" (a int REFERENCES people, b int REFERENCES people)',
      "INSERT INTO people VALUES (1, 'Ada'), (2, 'Bob')",
      'INSERT INTO "Known to" VALUES (1, 2), (2, 1)',
    ])
      await it.client.sql(text);
    const page = await it.open('/graph/demo?from=people/1&to=people/2');
    await button(page, 'Table: Known to').waitFor();
    await see(page, '2 vertices, 2 edges');
    await see(page.locator('.path-steps'), 'Bob');
    await see(page, 'As SQL');
  });

  test('a table is browsed in key order, and edited by its declared types', async () => {
    await it.client.sql(`CREATE TYPE mood AS ENUM ('sad', 'glad');
      CREATE TABLE diary (id int PRIMARY KEY, how mood, note text, at timestamptz DEFAULT now(), code uuid DEFAULT gen_random_uuid());
      INSERT INTO diary (id, note) SELECT n, nullif('day ' || n, 'day 12') FROM generate_series(1, 12) n`);
    const page = await it.open('/browse/demo/diary?key=12');
    await see(page, 'day 11');
    expect(await page.getByRole('gridcell', { name: /^day/ }).allTextContents()).toEqual(
      Array.from({ length: 11 }, (_, i) => `day ${i + 1}`),
    );
    expect(await page.getByRole('columnheader', { name: '_key' }).count()).toBe(0);
    await field(page, 'how').selectOption('glad');
    await field(page, 'note').fill('12');
    await see(page.locator('.rec'), 'uuid');
    await inspect(page, 'sql-browse');
    await button(page, /^Save/).click();
    await expect
      .poll(async () => (await it.client.sql('SELECT how, note FROM diary WHERE id = 12')).rows)
      .toEqual([{ how: 'glad', note: '12' }]);
  });

  test('a query in SQL or AQL runs as another role', async () => {
    await it.client.sql(`CREATE ROLE ann; GRANT SELECT ON diary TO ann;
      ALTER TABLE diary ENABLE ROW LEVEL SECURITY; CREATE POLICY one ON diary USING (id = 7)`);
    const page = await it.open('/query');
    for (const [role, query] of [
      ['', 'BEGIN; SET LOCAL ROLE ann; SELECT note FROM diary; ROLLBACK'],
      ['ann', 'BEGIN; ROLLBACK; SELECT note FROM diary'],
      ['ann', 'FOR d IN diary RETURN d.note'],
    ] as const) {
      // Loading the editor again would take most of the test's time.
      await page.evaluate((path) => history.pushState(null, '', `/ui${path}`), queryPath(query));
      await see(page.locator('.view-lines'), query);
      await field(page, 'As role').fill(role);
      await button(page, /^Run/).click();
      await see(page, 'day 7');
      expect(await page.getByRole('gridcell', { name: /day/ }).count()).toBe(1);
    }
  });

  test('the schema page draws the foreign keys, and lists policies, triggers and indexes', async () => {
    await it.client.sql(`CREATE SCHEMA shop;
      CREATE TABLE shop.shelves (aisle text, _id int, keeper int REFERENCES people, PRIMARY KEY (aisle, _id));
      CREATE TABLE books (id int PRIMARY KEY, title varchar(80), tags text[], price numeric(20,2), aisle text, shelf int,
        author int REFERENCES people, sequel int REFERENCES books, FOREIGN KEY (aisle, shelf) REFERENCES shop.shelves);
      INSERT INTO shop.shelves VALUES ('it''s', 1, 1), ('it''s', 2, 2), ('b', 2, 1);
      INSERT INTO books VALUES (1, 'Emma', '{old}', 9.5, 'it''s', 2, 1, 2), (2, 'Dune', '{new}', 100, 'b', NULL, 2, NULL),
        (3, 'Ubik', '{old}', NULL, NULL, NULL, NULL, NULL)`);
    const page = await it.open('/schema/demo');
    for (const name of [
      'books (aisle, shelf) references shop.shelves',
      'books (sequel) references books',
    ])
      await page.getByRole('img', { name }).waitFor();
    for (const name of [
      /^orders .* few not enforced – orders_pkey/,
      /^visits 0 – kept/,
      /^diary .* one – diary_pkey$/,
    ])
      await page.getByRole('row', { name }).waitFor();
    await inspect(page, 'sql-relations');
    await link(page.getByRole('region', { name: 'Relations' }), 'shop.shelves').click();
    await button(page, /^Drop the table/).waitFor();
    expect(await page.getByRole('img', { name: 'references' }).count()).toBe(2);
  });

  test('a foreign key links to its row, and one node shows no ring token', async () => {
    const page = await it.open('/browse/demo/books?key=1');
    await page.getByRole('columnheader', { name: 'tags text[]' }).waitFor();
    await link(page, "Open it's").waitFor();
    expect(await page.getByRole('main').innerText()).not.toMatch(/document|collection|token|AQL/i);
    expect(await link(page, 'b').count()).toBe(0);
    await link(page, "Open it's").click();
    const shelves = page.getByRole('grid', { name: 'shelves' });
    await shelves.waitFor();
    expect(await shelves.getByRole('gridcell').allTextContents()).toEqual(["it's", '2', '2']);
    await link(shelves, '2').click();
    await see(page, 'Bob');
    expect(await page.getByRole('gridcell').allTextContents()).toEqual(['2', 'Bob']);
  });

  test('filters compare as SQL does, and "As SQL" returns the same rows', async () => {
    const filter = JSON.stringify([
      ['price', '<', '20'],
      ['tags', 'contains', 'old'],
      ['title', 'like', '____'],
    ]);
    const page = await it.open(`/browse/demo/books?${new URLSearchParams({ filter })}`);
    const titles = page.getByRole('gridcell', { name: /Emma|Dune|Ubik/ });
    await see(page, 'Emma');
    expect(await titles.count()).toBe(1);
    await link(page, 'As SQL').click();
    await page.locator('.monaco-editor').waitFor();
    await button(page, /^Run/).click();
    await page.getByRole('columnheader', { name: 'price numeric(20,2)' }).waitFor();
    expect(await titles.allTextContents()).toEqual(['Emma']);
  });

  test('a table is backed up and restored', async () => {
    const page = await it.open('/backups');
    await button(page, 'Back up now').dblclick();
    await see(page, 'Last backup of the cluster');
    expect(await it.client.request('GET', '/api/admin/backups/jobs')).toMatchObject({ jobs: [{}] });
    await it.client.sql('DROP TABLE orders');
    const period = page.getByRole('row', { name: /\d:\d\d:\d\d/ }).first();
    const from = new Date(`${await period.getByRole('cell').first().textContent()} UTC`);
    await button(page, 'Restore a table').click();
    const dialog = page.getByRole('dialog');
    await field(dialog, /^Point in time/).fill(from.toISOString().slice(0, 19).replace(/:00$/, ''));
    await field(dialog, 'Namespace').fill('demo');
    await field(dialog, 'Table or collection').fill('orders');
    await button(dialog, 'Restore a table').click();
    await page.getByRole('row', { name: /^restore-.* done/ }).waitFor();
    await inspect(page, 'backups-target');
    expect((await it.client.sql('SELECT count(*) FROM orders')).rows).toEqual([{ count: 12_000 }]);
  });

  test('Overview reports a backup that has failed, as doctor does', async () => {
    const target = join(it.folder, 'backups');
    rmSync(target, { recursive: true });
    writeFileSync(target, '');
    await it.client.backup({ full: true });
    const page = await it.open('/');
    await see(page, 'The latest backup failed');
    await takePicture(page, 'overview-backup');
  });

  test('a row of a partitioned table is edited, and a key of any type links to its row', async () => {
    await it.client
      .sql(`CREATE TABLE tracks (id bytea, n bigint, a text[], j jsonb, name text, PRIMARY KEY (id, n, a, j));
      CREATE TABLE laps (year int, constructor text, track bytea, n bigint, a text[], j jsonb,
        FOREIGN KEY (track, n, a, j) REFERENCES tracks ON DELETE CASCADE) PARTITION BY LIST (year);
      CREATE TABLE "Other laps" PARTITION OF laps DEFAULT;
      INSERT INTO tracks VALUES ('\\x00ff', 9007199254740993, '{a}', '"b"', 'Monza');
      INSERT INTO laps VALUES (1963, 'Lotus', '\\x00ff', 9007199254740993, '{a}', '"b"')`);
    const page = await it.open('/browse/demo/laps');
    await page.getByRole('gridcell', { name: 'Lotus' }).click();
    await field(page, 'constructor').fill('Cooper');
    await button(page, /^Save/).click();
    await page.getByRole('gridcell', { name: 'Cooper' }).waitFor();
    await link(page.getByRole('grid'), '\\x00ff').click();
    await page.getByRole('gridcell', { name: 'Monza' }).click();
    await button(page, 'Delete').click();
    await see(page.getByRole('dialog'), /laps, and cannot be undone/);
  });

  test('an import, a save and an undone deletion keep the text of every value', async () => {
    await it.client
      .sql(`CREATE TABLE exact (id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, note text, j json, b jsonb,
        n numeric[], at timestamptz, twice int GENERATED ALWAYS AS (2 * id) STORED);
      CREATE MATERIALIZED VIEW frozen AS SELECT 'ice' AS note`);
    const stored = async (): Promise<unknown> =>
      (await it.client.sql(`SELECT concat_ws('|', id, note, j, b, n, at) AS text FROM exact`)).rows;
    const values = (b: string): unknown => [
      { text: `7|12|[1.10,  2]|{"a": ${b}}|{1.10}|2020-01-01 00:00:00.000001+00` },
    ];
    const page = await it.open('/browse/demo/exact');
    await button(page, 'Import').click();
    const csv =
      'id,note,j,b,n,at\n7,11,"[1.10,  2]","{""a"": 1.10}",{1.10},2020-01-01 00:00:00.000001';
    await field(page, 'Choose a file').setInputFiles({
      name: 'a.csv',
      mimeType: 'text/csv',
      buffer: Buffer.from(csv),
    });
    await button(page.getByRole('dialog'), 'Import').click();
    await button(page, 'Done').click();
    await page.getByRole('gridcell', { name: '11' }).click();
    await field(page, 'note').fill('12');
    await button(page, /^Save/).click();
    await expect.poll(stored).toEqual(values('1.10'));
    await button(page, /^Save/).waitFor({ state: 'detached' });
    await field(page, 'b').fill('{"a": 2.50}');
    await button(page, /^Save/).click();
    await button(page, /^Save/).waitFor({ state: 'detached' });
    await button(page, 'Delete').click();
    await button(page, 'Undo').click();
    await expect.poll(stored).toEqual(values('2.50'));

    await page.goto(`${it.url}/ui/browse/demo/frozen`);
    await page.getByRole('gridcell', { name: 'ice' }).click();
    expect(await field(page, 'note').isEditable()).toBe(false);
    expect(await button(page, 'Delete').count()).toBe(0);
  });

  test('a table is searched by words and by a vector, in SQL', async () => {
    await it.client.sql(`CREATE TABLE posts (title text PRIMARY KEY, body text, e vector(2),
        words tsvector GENERATED ALWAYS AS (to_tsvector('english', body)) STORED);
      CREATE INDEX ON posts USING gin (words); CREATE INDEX ON posts USING hnsw (e vector_l2_ops);
      INSERT INTO posts VALUES ('Moby', 'the watery world', '[0,0]'), ('Emma', 'handsome and rich', '[3,4]')`);
    const page = await it.open('/search/demo/posts?words=wat');
    await see(page.locator('mark'), 'watery');
    await see(page, '1 match');
    await field(page, /^Hybrid/).fill('Emma');
    await link(page, 'handsome and rich').waitFor();
    await see(page, 'As SQL');
    await page.goto(`${it.url}/ui/vectors/demo/posts?near=Moby&view=table`);
    await button(page, /^Emma\s*5$/).waitFor();
    await see(page, 'As SQL');
  });
});
