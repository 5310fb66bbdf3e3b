import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { ThemisClient } from '@themisdb/client';
import { startTestCli, type TestCli } from '../testing/cli.ts';

let cli: TestCli;
let client: ThemisClient;
beforeAll(async () => {
  cli = await startTestCli({ 'cluster.shards': 2 });
  client = new ThemisClient(cli.url);
});
afterAll(async () => {
  await client.close();
  await cli.stop();
});

const values = async (query: string): Promise<unknown[]> =>
  (await client.sql(query)).rows.flatMap(Object.values);

test('--create makes a table with one type for each column, and changes no value', async () => {
  const columns: Record<string, [type: string, ...cells: string[]]> = {
    id: ['bigint', '1', '2', '-3'],
    price: ['numeric', '1.50', '2.25', '3'],
    huge: ['numeric', '1', '99999999999999999999', ''],
    mass: ['double precision', '1e-05', '2', '0.5'],
    zip: ['text', '10001', '00501', '10002'],
    code: ['text', '1', '12E3', '"3"'],
    paid: ['boolean', 'true', 'FALSE', 't'],
    day: ['date', '2026-01-31', '', '2024-02-29'],
    no_day: ['text', '2026-01-31', '2026-02-30', ''],
    seen: ['timestamp', '2026-01-31', '2026-01-31 10:00:00.5', '2026-01-31T10:00'],
    sent: [
      'timestamptz',
      '2026-01-31T10:00:00Z',
      '2026-01-31 10:00:00+02',
      '2026-01-02 03:04:05.5 UTC',
    ],
    mixed: ['text', '2026-01-31T10:00:00Z', '2026-01-31 10:00:00', ''],
    token: ['uuid', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '', ''],
    empty: ['text', '', '', ''],
    delay: ['text', '1', 'NA', '2'],
  };
  const rows = [1, 2, 3].map((row) => Object.values(columns).map((cells) => cells[row]));
  const file = cli.file('items.csv', [Object.keys(columns), ...rows].join('\n'));
  const { code, out, err } = await cli.run(['import', file, '--create', '--key', 'id']);
  const definition = Object.entries(columns).map(([name, [type]]) => `  ${name} ${type},\n`);
  expect(out).toBe(
    `CREATE TABLE items (\n${definition.join('')}  PRIMARY KEY (id)\n);\n3 records: 3 created\n`,
  );
  expect(err).toContain('column delay has numbers, but is text because of cells such as "NA"');
  expect(code).toBe(0);
  expect(
    await values(
      `SELECT price::text, huge::text AS h, zip, paid, sent = '2026-01-31 08:00Z' AS s FROM items WHERE price < 3 ORDER BY id`,
    ),
  ).toEqual([
    '1.50',
    '1',
    '10001',
    true,
    false,
    '2.25',
    '99999999999999999999',
    '00501',
    false,
    true,
  ]);

  const flags = ['-c', 'flagged', '--create', '--null', 'NA', '--number', 'zip', '--text', 'id'];
  expect((await cli.run(['import', file, ...flags])).out).toMatch(
    /id text,[^]*zip numeric,[^]*delay bigint[^]*3 created/,
  );

  const exported = join(cli.folder, 'copy.csv');
  await cli.run(['export', 'items', '-o', exported]);
  expect((await cli.run(['import', exported, '--create'])).out).toMatch(
    /^CREATE TABLE copy \(\n {2}id bigint,[^]*3 created/,
  );
});

test('names are kept, and quoted where SQL needs that', async () => {
  const file = cli.file('odd.csv', 'First Name,order,_id,"a""b"\nAda,1,x,y\n');
  expect((await cli.run(['import', file, '--create'])).code).toBe(0);
  expect((await client.sql('TABLE odd')).rows).toEqual([
    { 'First Name': 'Ada', order: 1, _id: 'x', 'a"b': 'y' },
  ]);
});

test('--create takes the name of a table as SQL shows it', async () => {
  await client.sql('CREATE SCHEMA shop');
  const args = ['import', cli.file('one.csv', 'n\n1\n'), '--create', '-c', 'shop.new items'];
  expect((await cli.run(args)).out).toContain('CREATE TABLE shop."new items"');
  expect((await cli.run(args)).out).toBe('1 record: 1 created\n');
  expect(await values('TABLE shop."new items"')).toEqual([1, 1]);
  await client.sql('CREATE INDEX "by n" ON shop."new items" (n)');
  expect((await cli.run(['sizes'])).out).toMatch(/default\/shop\.new items +by n /);
});

test('a quote in a TSV file is part of its cell, unless --quotes says otherwise', async () => {
  const file = cli.file('songs.tsv', 'id\ttitle\n1\t"Heroes\n2\tLow\n3\tRemix 12"\n4\t"40"\n');
  expect((await cli.run(['import', file, '--create'])).err).toContain('--quotes');
  expect(await values('SELECT title FROM songs ORDER BY id')).toEqual([
    '"Heroes',
    'Low',
    'Remix 12"',
    '"40"',
  ]);
  expect((await cli.run(['import', file, '--quotes'])).out).toContain('2 created');
});

test.each(['csv', 'jsonl'])(
  'an export as %s imports again, with references to its own table and its sequences',
  async (format) => {
    const schema = `from_${format}`;
    const columns = (table: string): string =>
      `(id serial PRIMARY KEY, n int GENERATED ALWAYS AS IDENTITY, boss int REFERENCES ${table}, twice int GENERATED ALWAYS AS (2 * id) STORED,
      team int, mentor int, UNIQUE (team, id), FOREIGN KEY (team, mentor) REFERENCES ${table} (team, id))`;
    await client.sql(`CREATE SCHEMA ${schema}; SET search_path = ${schema}; CREATE TABLE staff ${columns('staff')}; CREATE TABLE again ${columns('again')};
    INSERT INTO staff (boss, team, mentor) SELECT nullif(g / 2, 0), 1, greatest(g - 7, 1) FROM generate_series(1, 60) g`);
    const file = join(cli.folder, `staff.${format}`);
    await cli.run(['export', `${schema}.staff`, '-o', file]);
    const { out, err } = await cli.run([
      'import',
      file,
      '-c',
      `${schema}.again`,
      '--chunk',
      '2000',
    ]);
    expect(out, err).toBe('60 records: 60 created\n');
    expect(await values(`TABLE ${schema}.staff EXCEPT TABLE ${schema}.again`)).toEqual([]);
    expect(await values(`INSERT INTO ${schema}.again DEFAULT VALUES RETURNING id, n`)).toEqual([
      61, 61,
    ]);
  },
);

test("strings in JSON may have SQL's notation, and other values stay as they are", async () => {
  await client.sql(
    'CREATE TABLE invoices (id bigint, day timestamp, paid boolean, tags int[], extra jsonb, note text)',
  );
  const nested = '{"day": "2021-01-01 00:00:00", "paid": 1}';
  const file = cli.file(
    'invoices.json',
    `[{"note": "\\"{", "id": 9007199254740993, "extra": ${nested}, "day": "2021-01-01 00:00:00", "paid": 1, "tags": "{1,2}"},
      {"id": 1, "day": "yesterday"}]`,
  );
  expect((await cli.run(['import', file])).out).toBe('2 records: 1 created, 1 failed\n');
  expect(await values('TABLE invoices')).toEqual([
    9007199254740993n,
    '2021-01-01T00:00:00.000000Z',
    true,
    [1, 2],
    JSON.parse(nested),
    '"{',
  ]);
});

test('a CSV export keeps the zeros of numbers in jsonb', async () => {
  await client.sql(`CREATE TABLE prices AS SELECT '{"p": 19.90}'::jsonb AS tag`);
  expect((await cli.run(['export', 'prices', '-f', 'csv'])).out).toContain('19.90');
});

test('an integer is taken as the key of a document', async () => {
  const file = cli.file('numbered.jsonl', '{"_key": 1}\n{"_key": 2}\n');
  expect((await cli.run(['import', file, '--create'])).code).toBe(0);
  expect(await values('SELECT _key FROM numbered ORDER BY 1')).toEqual(['1', '2']);
});

test("MongoDB's compound _id becomes a key", async () => {
  const file = cli.file('sales.jsonl', '{"_id": {"shop": {"$numberInt": "1"}, "day": "a/b"}}');
  expect((await cli.run(['import', file, '--create'])).out).toBe('1 record: 1 created\n');
  expect(await values('SELECT _key FROM sales')).toEqual(['{"shop":1,"day":"a/b"}']);
});

test('a position with an altitude is refused with the way out', async () => {
  await client.sql('CREATE TABLE peaks (place geography)');
  const lines = ['[7, 50]', '[7, 50, 120]'].map(
    (position) => `{"place": {"type": "Point", "coordinates": ${position}}}`,
  );
  const file = cli.file('peaks.jsonl', lines.join('\n'));
  const { out, err } = await cli.run(['import', file]);
  expect(out).toBe('2 records: 1 created, 1 failed\n');
  expect(err).toContain('keep the altitude in a column of its own');
  expect(err).not.toContain('from -90 to 90');
});

test('--create chooses numeric if a double would change any number of a column', async () => {
  const cells = ['9007199254740993', '0.30000000000000005', '1.2345678901234567891e5', '0.1'];
  const file = cli.file('digits.csv', `a,b,c,d\n1e-3,1e-3,1e-3,1e-3\n${cells.join()}\n`);
  expect((await cli.run(['import', file, '--create'])).out).toMatch(
    /a numeric,\s+b numeric,\s+c numeric,\s+d double precision\s[^]*2 created/,
  );
  expect(await values('SELECT a::text, b::text, c::text FROM digits WHERE a > 1')).toEqual([
    '9007199254740993',
    '0.30000000000000005',
    '123456.78901234567891',
  ]);
});

test.each(['csv', 'jsonl'])('numbers in %s keep their digits, or are refused', async (format) => {
  await client.sql(`CREATE TABLE exact_${format} (whole bigint, part numeric)`);
  const rows = [
    ['9007199254740993.0', '0.10000000000000000001'],
    ['9.007199254740995e15', '1.00000000000000000001e2'],
    ['1.2345678901234568e18', '9007199254740993.0'],
    ['1.00000000000000000001', '1'],
  ];
  const lines =
    format === 'csv'
      ? ['whole,part', ...rows]
      : rows.map(([whole, part]) => `{"whole": ${whole}, "part": ${part}}`);
  const file = cli.file(`exact_${format}.${format}`, lines.join('\n'));
  const { out, err } = await cli.run(['import', file]);
  expect(out, err).toBe('4 records: 3 created, 1 failed\n');
  expect(
    await values(`SELECT whole || ' ' || trim_scale(part) FROM exact_${format} ORDER BY whole`),
  ).toEqual([
    '9007199254740993 0.10000000000000000001',
    '9007199254740995 100.000000000000000001',
    '1234567890123456800 9007199254740993',
  ]);
});

test('numbers keep their digits in an array, and under a name with escapes', async () => {
  await client.sql('CREATE TABLE amounts (a numeric[], é numeric, j jsonb)');
  const line = String.raw`{"a": [99999999999999.99], "\u00e9": 0.99999999999999999, "j": [0.10000000000000001, 89999999999999.99]}`;
  const { err } = await cli.run(['import', cli.file('amounts.jsonl', line)]);
  expect(err).toContain('a number in column "j" has more digits than can be stored');
  await cli.run(['import', cli.file('amounts.jsonl', line.replace(', 89999999999999.99', ''))]);
  expect(await values('SELECT a::text, é::text FROM amounts')).toEqual([
    '{99999999999999.99}',
    '0.99999999999999999',
  ]);
});

test('a document keeps a long integer, and a fraction that it cannot keep is named', async () => {
  const file = cli.file('long.jsonl', '{"a": [9007199254740993.0], "b": 0.10000000000000000001}');
  expect((await cli.run(['import', file, '--create'])).err).toContain(
    'numbers such as 0.10000000000000000001 were rounded',
  );
  expect((await cli.run(['export', 'long'])).out).toContain('[9007199254740993]');
});

test('--create shortens headings that are too long for SQL, and the file loads again', async () => {
  const question = 'How satisfied were you with the service during your last visit here';
  const headings = [`${question}?`, `${question} too?`, 'é'.repeat(40)] as const;
  const file = cli.file('2026-survey.csv', `${headings.join()}\n1,2,3\n`);
  const flags = ['--key', headings[0], '--text', headings[2]];
  const { out, err } = await cli.run(['import', file, '--create', ...flags]);
  expect(out, err).toContain('1 created');
  expect(err).toContain(`column "${question}?" is named "${question.slice(0, 63)}"`);
  const more = cli.file('more.csv', `${headings.join()}\n4,5,6\n`);
  expect((await cli.run(['import', more, '-c', '_2026-survey'])).code).toBe(0);
  const names = [question.slice(0, 63), `${question.slice(0, 61)}_2`, 'é'.repeat(31)] as const;
  expect((await client.sql('TABLE "_2026-survey" ORDER BY 1')).rows).toEqual([
    { [names[0]]: 1, [names[1]]: 2, [names[2]]: '3' },
    { [names[0]]: 4, [names[1]]: 5, [names[2]]: '6' },
  ]);
});

test('--pad-rows accepts short rows, and a frequent placeholder is named', async () => {
  const file = cli.file('releases.csv', 'name,size,eol\nBuzz,NA,1997-06-05\nRex,NA\nBo,3\nSid\n');
  const padded = await cli.run(['import', file, '--create', '--pad-rows']);
  expect(padded.out).toMatch(/eol date[^]*4 created/);
  expect(padded.err).toContain(
    'column size has numbers, but is text because of cells such as "NA"',
  );
  expect(await values("SELECT size, eol FROM releases WHERE name = 'Sid'")).toEqual([null, null]);
  expect((await cli.run(['import', file])).err).toContain('the header 3; --pad-rows fills it');
});

test('a failed import drops the target that it has created, unless that has rows', async () => {
  const exists = async (name: string): Promise<boolean> =>
    (await client.collections()).some((each) => each.name === name);
  for (const [name, content] of [
    ['short.csv', 'a,b\n1\n'],
    ['broken.jsonl', '{"a":\n'],
    ['latin.json', '{"a": "\xfc"}\n'],
  ] as const) {
    const file = cli.file(name, Buffer.from(content, 'latin1'));
    expect((await cli.run(['import', file, '--create', '-c', 'doomed'])).code).toBe(1);
    expect(await exists('doomed'), name).toBe(false);
  }
  await client.sql('CREATE TABLE earlier (a int, b int)');
  await cli.run(['import', cli.file('earlier.csv', 'a,b\n1\n'), '--create']);
  await cli.run(['import', cli.file('partly.csv', 'a,b\n1\n2,3\n'), '--create']);
  expect([await exists('earlier'), await exists('partly')]).toEqual([true, true]);
});

test("a German spreadsheet's file loads into a table and makes one, or leaves nothing", async () => {
  await client.sql('CREATE TABLE orders (id int, day date, amount numeric(12,2))');
  const file = cli.file(
    'orders.txt',
    'ID;Day;Amount;\r\n1;03.04.2024;1.234;\r\n2;05.06.2024;87;\r\n',
  );
  for (const flags of [[], ['--create', '-c', 'made']]) {
    expect(await cli.run(['import', file, ...flags])).toMatchObject({
      code: 1,
      out: '',
      err: expect.stringMatching(/"1.234" in line 2 .* --decimal comma/) as string,
    });
    expect((await cli.run(['import', file, ...flags, '--decimal', 'comma'])).code).toBe(0);
  }
  for (const table of ['orders', 'made'])
    expect(
      await values(`SELECT concat_ws(' ', d + 1, a::int) FROM ${table} t (i, d, a) ORDER BY i`),
    ).toEqual(['2024-04-04 1234', '2024-06-06 87']);
});

test('a TSV file whose points may group digits makes no table until a flag decides', async () => {
  const command = ['import', cli.file('stock.tsv', 'item\tn\nbolt\t12.000\nnut\t7\n'), '--create'];
  expect((await cli.run(command)).err).toMatch(/"12.000" in line 2 .* --decimal comma/);
  expect(await values("SELECT to_regclass('stock')")).toEqual([null]);
  expect((await cli.run([...command, '--decimal', 'comma'])).code).toBe(0);
  expect(await values('SELECT n::int FROM stock ORDER BY n')).toEqual([7, 12_000]);
});

test('the dates in the strings of JSON get one order for each column', async () => {
  await client.sql('CREATE TABLE visits (day date, more date[])');
  const load = (text: string) => cli.run(['import', cli.file('visits.jsonl', text)]);
  expect((await load('{"day": "04/03/2024"}')).err).toContain('--date-order dmy');
  expect((await load('{"more": "{04/03/2024}"}')).out).toContain('1 failed');
  await load('{"day": "04/03/2024"}\n{"day": "23/11/2024"}');
  expect(await values('SELECT day::text FROM visits ORDER BY 1')).toEqual([
    '2024-03-04',
    '2024-11-23',
  ]);
});

test('without a server, the hint names --data', async () => {
  const file = cli.file('nowhere.csv', 'a\n1\n');
  const { err } = await cli.run(['import', file, '--create', '--url', 'http://127.0.0.1:1']);
  expect(err).toMatch(/CONNECTION_FAILED[^]*add --data/);
});
