import { describe, expect, test } from 'vitest';
import { button, field, queryPath, see } from './find.ts';
import { needsChromium, useConsole } from './fixture.ts';
import { inspect, violations } from './inspect.ts';

/** Each page's path, and a selector that matches once it has loaded. */
const pages: Readonly<Record<string, readonly [path: string, ready: string]>> = {
  overview: ['/', 'text=Everything is healthy'],
  query: ['/query?namespace=demo', '.monaco-editor'],
  collections: ['/browse/demo', 'text=Choose one to view'],
  browse: ['/browse/demo/airports?key=ATL', '.rec-row'],
  schema: ['/schema/demo/birdstrikes', 'text=by_species'],
  search: ['/search/demo/airports?words=salt+la', '.search-hit mark'],
  graph: ['/graph/demo/routes', '.graph-zoom'],
  vectors: ['/vectors/demo/words?near=coffee', '.hits li'],
  series: ['/series/demo/weather', '.recharts-line'],
  'moves-empty': ['/moves', 'text=Nothing is moving'],
  'backups-empty': ['/backups', 'text=No backup has been taken'],
  'access-open': ['/access', 'text=There are no users'],
  'certificates-empty': ['/certificates', 'text=has no certificates'],
  'shards-alone': ['/shards', 'text=All data is on one node'],
  metrics: ['/metrics', '.time-chart svg'],
  activity: ['/activity', 'text=No queries are running'],
  sizes: ['/sizes', 'text=demo/flights'],
  tenants: ['/tenants', 'td >> text=demo'],
  statements: ['/statements?namespace=demo', 'text=Slow queries'],
  settings: ['/settings', 'text=These settings are stored in this browser'],
};

// The tests follow a new user's first day. Each builds on the state that the previous one left.
describe('the console in a browser', needsChromium, () => {
  const it = useConsole();

  /** Calls the API directly, bypassing the console. */
  const api = (method: string, path: string, body?: unknown): Promise<Response> =>
    fetch(it.url + path, {
      method,
      headers: { 'content-type': 'application/json', 'x-themis-namespace': 'demo' },
      ...(body !== undefined && { body: JSON.stringify(body) }),
    });

  test('an empty database loads the demo data with one click and runs an example query', async () => {
    const page = await it.open('/');
    await page.getByText('It is empty').waitFor();
    await inspect(page, 'start');
    // Delay the load until the page has seen that the database is no longer empty.
    await page.route('**/demo/routes.jsonl', async (route) => {
      await page.waitForResponse('**/namespaces');
      await route.continue();
    });
    const last = page.waitForRequest('**/demo/flights.jsonl');
    await page.getByRole('button', { name: 'Load demo data' }).click();
    await last;
    expect(await page.getByRole('heading', { name: 'Load the demo data' }).count()).toBe(1);
    await page.getByRole('button', { name: 'The busiest airports' }).click();
    await page.getByRole('button', { name: /^Run/ }).click();
    await page.getByRole('gridcell', { name: 'William B Hartsfield-Atlanta Intl' }).waitFor();
  });

  test('a query is written, explained and run by keyboard, and its syntax error is shown', async () => {
    const page = await it.open('/query?namespace=demo');
    await page.locator('.monaco-editor').waitFor();
    // Move the focus into the editor.
    await page.getByRole('textbox', { name: 'AQL' }).focus();
    await page.keyboard.type('FOR s IN birdstrikes FLTER s.cost > 1000000 RETURN s.species');
    await page.keyboard.press('Control+Enter');
    await page.getByRole('heading', { name: 'Syntax error' }).waitFor();
    expect(await page.getByText('did you mean FILTER?').count()).toBeGreaterThan(0);
    await page.keyboard.press('Control+A');
    await page.keyboard.type('FOR s IN birdstrikes FILTER s.cost > 1000000 RETURN s.species');
    await page.keyboard.press('Control+Enter');
    await page.getByRole('gridcell', { name: 'Canada goose', exact: true }).first().waitFor();
    await page.keyboard.press('Control+Shift+Enter');
    await page.getByText(/by_cost \(cost > 1000000\)/).waitFor();
    await page.keyboard.press('Control+A');
    await page.keyboard.type("SELECT name FROM airports WHERE _key = 'ATL'");
    await page.keyboard.press('Control+Enter');
    await page.getByRole('gridcell', { name: 'William B Hartsfield-Atlanta Intl' }).waitFor();
  });

  test('a row is edited and saved by keyboard, and a concurrent change is not lost', async () => {
    const page = await it.open('/browse/demo/airports?key=ATL');
    const city = page.getByRole('textbox', { name: 'city' });
    await city.fill('Hotlanta');
    await page.keyboard.press('Control+S');
    await page.getByText('Saved').waitFor();
    expect(await (await api('GET', '/entity/airports/ATL')).json()).toMatchObject({
      city: 'Hotlanta',
    });

    await city.fill('Mine');
    await api('PATCH', '/entity/airports/ATL', { state: 'Theirs' });
    await page.keyboard.press('Control+S');
    await page.getByText('Someone else changed this row').waitFor();
    await inspect(page, 'conflict');
    await page.getByRole('button', { name: 'Take theirs' }).click();
    await expect
      .poll(() => page.getByRole('textbox', { name: 'state' }).inputValue())
      .toBe('Theirs');
    expect(await city.inputValue()).toBe('Hotlanta');
  });

  test('a relation is followed from an edge to its document', async () => {
    await it.client.put('routes/new', { _from: 'airports/ASE', _to: 'airports/DEN', flights: 1 });
    const page = await it.open('/browse/demo/routes?key=new');
    await page.getByRole('link', { name: 'Open airports/DEN' }).click();
    await page.getByRole('heading', { name: 'Denver Intl' }).waitFor();
    await it.client.delete('routes/new');
  });

  test('a collection is made, filled from a dropped file, indexed and dropped', async () => {
    const page = await it.open('/schema/demo');
    await page.getByRole('button', { name: 'New collection' }).click();
    await page.getByRole('button', { name: 'documents' }).click();
    expect(await page.getByRole('alert').count()).toBe(0);
    await page.getByRole('textbox', { name: 'Name' }).fill('people');
    await page.keyboard.press('Enter');
    await page.getByText('The collection is empty').waitFor();
    const dataTransfer = await page.evaluateHandle((csv) => {
      const dropped = new DataTransfer();
      dropped.items.add(new File([csv], 'people.csv'));
      return dropped;
    }, 'People,\nname,born\nAda,1815\n"<img src=x onerror=alert(1)>",1906\nعلي 🐪,1950\n');
    await page.getByText('The collection is empty').dispatchEvent('drop', { dataTransfer });
    await page.getByText('looks like a title').waitFor();
    await page.getByLabel('Lines above the header').fill('1');
    await page.getByText('3 rows').waitFor();
    await page.getByRole('dialog').getByRole('button', { name: 'Import' }).click();
    await page.getByText('3 created').waitFor();
    await page.getByRole('button', { name: 'Done' }).click();
    await page.getByRole('gridcell', { name: '<img src=x onerror=alert(1)>' }).waitFor();
    await page.keyboard.press('g');
    await page.keyboard.press('s');
    await page.getByRole('link', { name: 'people' }).click();
    await button(page, 'New index').waitFor();
    await page.keyboard.press('n');
    await page.getByRole('textbox', { name: /^Fields/ }).fill('born');
    await page.keyboard.press('Enter');
    await page.getByRole('cell', { name: 'ready' }).waitFor();
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    await page.getByRole('button', { name: 'Drop the collection' }).click();
    await page.getByRole('textbox', { name: 'Type people' }).fill('people');
    await page.getByRole('textbox', { name: 'Type people' }).press('Enter');
    await page.getByText('people dropped').waitFor();
    expect((await api('GET', '/collections/people')).status).toBe(404);
  });

  test('each kind of index is made in the dialog, and encrypted fields are listed', async () => {
    await it.client.createCollection({
      name: 'shops',
      encryption: { fields: { owner: ['equality'], phone: [] } },
    });
    const page = await it.open('/schema/demo/shops');
    for (const [kind, fields] of Object.entries({
      'full text': 'about',
      geospatial: 'lat, lon',
      vector: 'taste',
    })) {
      await button(page, 'New index').click();
      await button(page, kind).click();
      await field(page, /^Fields, sep/).fill(fields);
      if (kind === 'vector') await field(page, 'Dimensions').fill('3');
      await button(page, 'Create').click();
    }
    await see(page, 'vector, 3, cosine');
    expect(await it.client.request('GET', '/collections/shops')).toMatchObject({
      indexes: [{ type: 'text' }, { type: 'geo', fields: ['lat', 'lon'] }, { type: 'vector' }],
    });
    await button(page, 'Encryption').click();
    await see(page, 'which documents have the same value');
    await inspect(page, 'encryption');
  });

  test('collections of vectors, points and rows are made, and a column is added', async () => {
    const page = await it.open('/schema/made');
    const kinds = [
      ['vectors', /^Dimensions/, '3'],
      ['time series', /^Retention in days/, '7'],
      ['rows', /^Column name/, 'sku'],
    ] as const;
    // An empty namespace repeats the button of the banner, once its list has loaded.
    await button(page.getByRole('main'), 'New collection').waitFor();
    for (const [n, [kind, label, typed]] of kinds.entries()) {
      await button(page.getByRole('banner'), 'New collection').click();
      await field(page, 'Name').fill(`c${n}`);
      await button(page, kind).click();
      await field(page, label).fill(typed);
      await button(page, 'Create').click();
      await page.waitForURL(/browse/);
      await page.goBack();
    }
    await page.getByRole('link', { name: 'c2' }).click();
    await button(page, 'Change the columns').click();
    await button(page, 'Add a column').click();
    await field(page, 'Column name').last().fill('price');
    await field(page, 'Type').last().selectOption('decimal');
    await field(page, 'Default').last().fill('9.99');
    await inspect(page, 'columns');
    await page.keyboard.press('Enter');
    await page.getByRole('cell', { name: 'decimal(15,2)' }).waitFor();
    await see(page, '= 9.99');
    expect(await it.client.namespace('made').collections()).toMatchObject([
      { vector: { dimension: 3 } },
      { model: 'timeseries', retention: 'P7D' },
      { model: 'relational' },
    ]);
  });

  test('the builder shows a query with filters and totals', async () => {
    const page = await it.open(
      queryPath(`FOR s IN birdstrikes
  FILTER s.cost >= 7
  COLLECT phase = s.phase AGGREGATE strikes = COUNT(1), cost = AVG(s.cost)
  SORT strikes DESC
  RETURN { phase, strikes, cost }`),
    );
    await button(page, 'Builder').click();
    await see(page, 'Group by');
    await button(page, /^Run/).click();
    await see(page, 'Climb');
    await inspect(page, 'builder');
  });

  test('a result is accessible as a table, JSON, a graph, a chart and a plan', async () => {
    const page = await it.open('/query?namespace=demo');
    await page.getByRole('button', { name: 'Destinations from Aspen' }).click();
    await page.getByRole('button', { name: 'Profile' }).click();
    await page.getByRole('cell', { name: /^FOR/ }).first().waitFor();
    const faults: string[] = [];
    for (const [view, ready] of Object.entries({
      Plan: 'text=Steps of the plan',
      Table: '.vgrid-row',
      JSON: '.json',
      Graph: '.graph canvas',
      Chart: '.drawing svg.recharts-surface',
    })) {
      await page.getByRole('button', { name: view, exact: true }).click();
      await page.locator(ready).first().waitFor();
      // One theme per view is enough, because all views use the same colour variables.
      await page.emulateMedia({ colorScheme: view < 'K' ? 'dark' : 'light' });
      faults.push(...(await violations(page)).map((fault) => `${view}: ${fault}`));
    }
    expect(faults).toEqual([]);
    await page.getByRole('button', { name: 'Graph', exact: true }).click();
    await page.getByRole('button', { name: /^DEN/ }).click();
    await page.getByText('Outgoing edges').waitFor();
  });

  test('a shortest path is found by keyboard and opened as a query', async () => {
    const page = await it.open('/graph/demo');
    await page.locator('.graph-zoom').waitFor();
    await page.keyboard.press('p');
    await page.keyboard.type('ASE');
    await page.keyboard.press('Tab');
    await page.keyboard.type('airports/ITH');
    await page.keyboard.press('Enter');
    await page.getByText('3 steps').waitFor();
    await page.locator('.graph-bar').first().click();
    const count = 'RETURN LENGTH(FOR r IN routes FILTER r._from == @id RETURN 1)';
    const id = new URL(page.url()).searchParams.get('vertex');
    const [edges] = await it.client.query<number>(count, { id }).all();
    await page.getByText(`Outgoing edges: ${edges!}`).waitFor();
    await page.getByRole('button', { name: 'Table' }).click();
    await page.getByRole('gridcell', { name: 'airports/ATL' }).first().waitFor();
    expect(await violations(page)).toEqual([]);
    await page.getByRole('link', { name: 'Open in Query' }).click();
    await page.getByRole('button', { name: /^Run/ }).click();
    await page.getByText('4 rows').waitFor();
  });

  test('the ends of edges come before their system attributes', async () => {
    const page = await it.open('/query?namespace=demo');
    await page.getByRole('button', { name: 'Destinations from Aspen with one stop' }).click();
    await page.getByRole('button', { name: /^Run/ }).click();
    const box = await page.getByRole('columnheader', { name: /flights/ }).boundingBox();
    expect(box!.x + box!.width).toBeLessThan(1280);
    await inspect(page, 'query-edges');
  });

  test('an interrupted load of the demo data is finished from the overview', async () => {
    await api('DELETE', '/collections/weather');
    const page = await it.open('/');
    await page.getByText('Not loaded: weather.').waitFor();
    await inspect(page, 'demo-unfinished');
    await page.getByRole('button', { name: 'Finish loading' }).click();
    await page.waitForURL('**/query*');
    await page.goto(`${it.url}/ui/schema/demo`);
    await page.getByText('8 series, 11,688 points').waitFor();
  });

  test('the search page finds titles while one types, and tolerates typing errors', async () => {
    const page = await it.open('/search/demo/airports');
    await page.getByRole('searchbox').pressSequentially('denv');
    await page.getByRole('link', { name: 'Denver Intl', exact: true }).waitFor();
    await page.getByRole('searchbox').fill('yampa valey');
    await page.getByRole('heading', { name: 'No matches' }).waitFor();
    await page.getByLabel('Tolerate typing errors').click();
    await page.getByRole('link', { name: 'Yampa Valley', exact: true }).waitFor();
    await page.getByRole('link', { name: 'Open in Query' }).click();
    await page.getByRole('button', { name: /^Run/ }).click();
    await page.getByRole('columnheader', { name: /marked/ }).waitFor();
  });

  test('vector search finds similar words, and a click searches from a hit', async () => {
    const page = await it.open('/vectors/demo');
    await page.locator('.graph-zoom').waitFor();
    await page.keyboard.press('f');
    await page.keyboard.type('coffee');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'tea' }).click();
    await page.getByRole('button', { name: 'Table' }).click();
    await page.getByRole('gridcell', { name: 'lemon' }).waitFor();
    expect(new URL(page.url()).searchParams.get('near')).toBe('words/tea');
    await page.goto(`${it.url}/ui/vectors/demo/words?near=no-such-word`);
    await page.locator('.graph-zoom').waitFor();
  });

  test('the weather is drawn by city, and read as a table of the hottest months', async () => {
    const page = await it.open('/series/demo');
    await page.getByRole('heading', { name: 'temp_max' }).waitFor();
    await page.getByRole('button', { name: 'Seattle' }).click();
    await page.getByRole('button', { name: 'temp_max' }).click();
    await page.getByRole('button', { name: /^Aggregate/ }).click();
    await page.getByRole('menuitem', { name: 'maximum' }).click();
    await page.getByRole('button', { name: /^Bucket/ }).click();
    await page.getByRole('menuitem', { name: 'each year' }).click();
    await page.keyboard.press('t');
    await page.getByRole('gridcell', { name: '35.6' }).waitFor();
    await page.getByRole('link', { name: 'Open in Query' }).click();
    await page.getByRole('button', { name: /^Run/ }).click();
    await page.getByText('4 rows').waitFor();
  });

  test('the palette opens a collection, and the console is available in German', async () => {
    const page = await it.open('/', { locale: 'de-DE' });
    await page.getByText('Alles läuft.').waitFor();
    await page.keyboard.press('Control+K');
    await page.keyboard.type('birdstrikes');
    await page.getByRole('option', { name: 'birdstrikes' }).waitFor();
    expect(await violations(page)).toEqual([]);
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Nächste Seite' }).waitFor();
    expect(new URL(page.url()).pathname).toBe('/ui/browse/demo/birdstrikes');
  });

  test('an expensive statement is found afterwards, and its missing index is created', async () => {
    const query = 'FOR f IN flights FILTER f.delay == 77 RETURN f';
    expect((await api('POST', '/query/aql', { query })).status).toBe(200);
    const page = await it.open('/statements?namespace=demo');
    await page
      .getByRole('link', { name: 'FOR f IN flights FILTER f.delay == ? RETURN f' })
      .first()
      .click();
    await page.getByText('scan flights: full scan').waitFor();
    await inspect(page, 'statement');
    await page.getByRole('button', { name: 'Create the index' }).click();
    await page.getByText('An index on delay').waitFor({ state: 'detached' });
    expect(await (await api('GET', '/collections/flights/indexes')).text()).toContain('["delay"]');
  });

  test('the first load stays small', async () => {
    const html = await (await fetch(`${it.url}/ui/`)).text();
    const files = [...html.matchAll(/(?:src|href)="([^"]+\.(?:js|css))"/g)].map(
      ([, path]) => path!,
    );
    const sizes = await Promise.all(
      files.map(async (path) => {
        const { headers } = await fetch(it.url + path, { method: 'HEAD' });
        return Number(headers.get('content-length'));
      }),
    );
    expect(files.length).toBeGreaterThan(2);
    expect(sizes.reduce((sum, size) => sum + size, 0)).toBeLessThan(250_000);
  });

  test.each(Object.entries(pages))(
    'the page %s is accessible and has no clipped text, in every language, theme and width',
    async (name, [path, ready]) => {
      const page = await it.open(path);
      await page.locator(ready).first().waitFor();
      await inspect(page, name);
    },
  );
});

describe('the console of a database that has a table', needsChromium, () => {
  const it = useConsole();

  test('loads the demo data with the graph that the README uses, and removes it', async () => {
    await fetch(`${it.url}/collections`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: '{"name": "tasks"}',
    });
    const page = await it.open('/');
    await page.getByRole('button', { name: 'Load demo data' }).click();
    await page.getByRole('button', { name: 'The busiest airports' }).waitFor();
    expect(await it.client.graphs()).toMatchObject([{ name: 'air' }]);
    await page.goBack();
    await page.getByRole('button', { name: 'Remove the demo data' }).click();
    await page.getByLabel('Type demo to confirm').fill('demo');
    await page.keyboard.press('Enter');
    await page.getByRole('button', { name: 'Load demo data' }).waitFor();
  });
});
