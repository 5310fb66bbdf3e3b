import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Prng } from '@themisdb/base';
import { ThemisClient } from '@themisdb/client';
import { longTest, sampleByEffort } from '@themisdb/testing/effort';
import { startTestCli, type TestCli } from '../testing/cli.ts';

let cli: TestCli;
beforeAll(async () => {
  cli = await startTestCli();
});
afterAll(() => cli.stop());

type Row = Record<string, unknown>;

const texts = [
  '',
  ' ',
  'a',
  '10001',
  '3.10',
  '1e5',
  'true',
  'null',
  'x,y',
  '"q"',
  'a\r\nb',
  'ü🙂',
  ';|\t',
  '-',
  "'",
  '[1]',
  '007',
  '=1+2',
  "'@x",
  "''-1",
  "'-1",
  '1,5',
  '1 234',
  '1.234.567',
];
const names = ['a', 'b', 'rare', 'with space', 'semi;colon', 'q"uote', '10', 'ä'];

function randomScalar(random: Prng): unknown {
  const kind = random.below(6);
  if (kind === 0) return null;
  if (kind === 1) return random.chance(0.5);
  if (kind === 2) return random.below(2000) - 1000;
  if (kind === 3) return random.float() * 10 ** random.between(-9, 9);
  return random.pick(texts);
}

function randomValue(random: Prng, depth = 0): unknown {
  const kind = depth < 2 ? random.below(6) : 0;
  if (kind === 4)
    return Array.from({ length: random.below(3) }, () => randomValue(random, depth + 1));
  if (kind === 5) return randomRow(random, () => randomValue(random, depth + 1));
  return randomScalar(random);
}

function randomRow(random: Prng, value: () => unknown): Row {
  const row: Row = {};
  for (let n = random.below(5); n > 0; n--) row[random.pick(names)] = value();
  return row;
}

async function documents(name: string): Promise<Row[]> {
  const { out } = await cli.run(['export', name]);
  return out
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as Row)
    .sort((a, b) => (String(a['_key']) < String(b['_key']) ? -1 : 1));
}

/** Null and a missing attribute are the same in AQL, and CSV has no way to tell them apart. */
function withoutNulls(row: Row): Row {
  return Object.fromEntries(Object.entries(row).filter(([, value]) => value !== null));
}

test.each(sampleByEffort(['jsonl', 'json', 'csv', 'csv.gz'], 2))(
  'what was exported as %s comes back',
  async (ending) => {
    const random = new Prng(ending.length);
    const isCsv = ending.startsWith('csv');
    const rows = Array.from({ length: 300 }, (_, i) => ({
      _key: `${i}`,
      ...randomRow(random, () => (isCsv ? randomScalar(random) : randomValue(random))),
    }));
    const name = `t_${ending.replace('.', '_')}`;
    const source = cli.file(`${name}.jsonl`, rows.map((row) => JSON.stringify(row)).join('\n'));
    expect(await cli.run(['import', source, '--create'])).toMatchObject({ code: 0 });
    const path = join(cli.folder, `copy.${ending}`);
    expect(await cli.run(['export', name, '-o', path])).toMatchObject({ code: 0 });
    const flags = ['--create', '--documents', '--formula-guard', 'undo'];
    const back = await cli.run(['import', path, '-c', `${name}_back`, ...flags]);
    expect(back).toMatchObject({ code: 0, out: '300 records: 300 created\n' });
    const [before, after] = [await documents(name), await documents(`${name}_back`)];
    expect(after.map(isCsv ? withoutNulls : (row) => row)).toEqual(
      before.map(isCsv ? withoutNulls : (row) => row),
    );
  },
);

test('CSV guards formulas, and an import asks whether to undo that', async () => {
  const query = ['-q', `RETURN { "=a": "@SUM(1)", b: "'=1", c: -1, d: "-1.50", e: "it's" }`];
  const { out, err } = await cli.run(['export', '-f', 'csv', ...query]);
  expect(out).toBe("'=a,b,c,d,e\r\n'@SUM(1),''=1,-1,-1.50,it's\r\n");
  expect(err).toMatch(/^3 cells .* --no-formula-guard/);
  expect(await cli.run(['export', '-f', 'csv', '--no-formula-guard', ...query])).toMatchObject({
    out: "=a,b,c,d,e\r\n@SUM(1),'=1,-1,-1.50,it's\r\n",
    err: '',
  });
  const load = ['import', cli.file('guarded.csv', out), '--create', '--documents'];
  expect(await cli.run(load)).toMatchObject({
    code: 1,
    err: expect.stringContaining('--formula-guard undo') as string,
  });
  await cli.run([...load, '--formula-guard', 'undo']);
  expect(await documents('guarded')).toMatchObject([{ '=a': '@SUM(1)', b: "'=1" }]);
});

test('exports columns that first appear late, and rows of any shape', async () => {
  const query = 'FOR i IN 1..5000 RETURN i == 4711 ? { i, rare: "only here" } : { i }';
  const path = join(cli.folder, 'late.csv');
  expect(await cli.run(['export', '-q', query, '-o', path])).toMatchObject({
    code: 0,
    err: expect.stringContaining('5,000 rows in') as string,
  });
  const lines = readFileSync(path, 'utf8').split('\r\n');
  expect([lines[0], lines[1], lines[4711]]).toEqual(['i,rare', '1,', '4711,only here']);
  const mixed = await cli.run([
    'export',
    '-f',
    'csv',
    '-q',
    'FOR r IN [1, { a: 2 }, null] RETURN r',
  ]);
  expect(mixed.out).toBe('value,a\r\n1,\r\n,2\r\n,\r\n');
});

test('warns about values that CSV cannot hold, and rejects unknown formats', async () => {
  const nested = await cli.run(['export', '-f', 'csv', '-q', 'RETURN { tags: [1] }']);
  expect(nested.err).toContain('tags holds arrays or objects');
  const excel = await cli.run(['export', '-q', 'RETURN 1', '-o', join(cli.folder, 'x.xlsx')]);
  expect(excel).toMatchObject({ code: 1, err: expect.stringMatching(/\.xlsx .*\.csv/) as string });
});

test('exports query results unchanged; a failed export leaves no file', async () => {
  const { out } = await cli.run(['export', '-q', 'RETURN { _id: "c/1" }']);
  expect(out).toBe('{"_id":"c/1"}\n');
  const path = join(cli.folder, 'failed.jsonl');
  const query = 'FOR i IN 1..3000 RETURN i < 2500 ? i : ASSERT(false, "stop")';
  expect((await cli.run(['export', '-q', query, '-o', path])).code).toBe(1);
  expect(readdirSync(cli.folder).filter((name) => name.startsWith('failed'))).toEqual([]);
});

test('CSV preserves the values of a jsonb column', async () => {
  const values = [
    '"12"',
    '12',
    '"true"',
    '""',
    '"a,\\"b\\""',
    '"[1]"',
    '[1]',
    '{"a": "x"}',
    'null',
  ];
  const rows = [...values.map((value) => `'${value}'`), 'NULL'].map((v, n) => `(${n}, ${v})`);
  const client = new ThemisClient({ url: cli.url });
  for (const name of ['jsons', 'jsons_back'])
    await client.sql(`CREATE TABLE ${name} (n int PRIMARY KEY, v jsonb)`);
  await client.sql(`INSERT INTO jsons VALUES ${rows.join()}`);
  await client.close();
  const path = join(cli.folder, 'jsons_back.csv');
  expect((await cli.run(['export', 'jsons', '-o', path])).err).toBe(`10 rows in ${path}\n`);
  expect(await cli.run(['import', path])).toMatchObject({ code: 0 });
  expect(await documents('jsons_back')).toEqual(await documents('jsons'));
});

async function sql(...texts: readonly string[]): Promise<unknown> {
  const client = new ThemisClient({ url: cli.url });
  let rows: unknown;
  for (const text of texts) ({ rows } = await client.sql(text, [], { rowMode: 'array' }));
  await client.close();
  return rows;
}

test(
  "a file of PostgreSQL's COPY loads into a table, whose exports load again",
  longTest,
  async () => {
    await sql(
      'CREATE TABLE copied (id int PRIMARY KEY, at timestamptz, b bytea, a text[], f float8, j jsonb, i interval)',
    );
    const file = cli.file(
      'copied.csv',
      'id,at,b,a,f,j,i\n1,2026-01-01 10:00:00+01,\\x00ff,"{a,NULL}",-Infinity,null,1 day\n2,,,{},,0.1234567890123456789,\n',
    );
    expect((await cli.run(['import', file])).err).toMatch(/^line 3: .* cannot be stored exactly/m);
    expect((await cli.run(['import', file, '--on-duplicate', 'replace'])).out).toContain(
      '1 updated',
    );
    await sql(
      'ALTER TABLE copied ADD later boolean',
      'ALTER TABLE copied ALTER later SET DEFAULT true',
    );
    for (const name of ['again.csv', 'again.jsonl', 'again.json']) {
      await cli.run(['export', 'copied', '-o', join(cli.folder, name)]);
      await sql('DELETE FROM copied');
      await cli.run(['import', join(cli.folder, name), '-c', 'copied']);
      expect(await sql('SELECT copied::text FROM copied')).toEqual([
        [`(1,"2026-01-01 09:00:00+00","\\\\x00ff","{a,NULL}",-Infinity,null,"1 day",)`],
      ]);
    }
  },
);

test.each(['jsonl', 'json', 'csv'])(
  '%s keeps negative zero, and objects that look like Extended JSON',
  async (format) => {
    const table = `exact_${format}`;
    const document = '{"at": {"$date": "2026-01-01T00:00:00Z"}}';
    await sql(
      `CREATE TABLE ${table} (f float8, j jsonb)`,
      `INSERT INTO ${table} VALUES ('-0', '${document}')`,
    );
    const path = join(cli.folder, `${table}.${format}`);
    await cli.run(['export', table, '-o', path]);
    await sql(`DELETE FROM ${table}`);
    await cli.run(['import', path]);
    expect(await sql(`SELECT f::text, j::text FROM ${table}`)).toEqual([['-0', document]]);
  },
);

test('JSONL never turns a number in json into a string', async () => {
  const table = 'long_numbers';
  await sql(`CREATE TABLE ${table} (j json)`);
  const exported = async (text: string): Promise<string> => {
    await sql(`DELETE FROM ${table}`, `INSERT INTO ${table} VALUES ('${text}')`);
    const { out, err } = await cli.run(['export', table, '--fields', 'j']);
    return out + err;
  };
  for (const text of ['0.12345678901234567891', '123456789012345678901234567890'])
    expect(await exported(`{"a": [${text}]}`)).toContain('export it as CSV');
  for (const text of ['0.30000000000000004', '9007199254740993', '"0.12345678901234567891"'])
    expect(await exported(`{"a": [${text}]}`)).toBe(`{"j":{"a":[${text}]}}\n`);
});

test('JSONL tells a JSON null from NULL', async () => {
  await sql(
    'CREATE TABLE nulls (id int PRIMARY KEY, a json, b jsonb)',
    "INSERT INTO nulls VALUES (1, 'null', NULL), (2, NULL, 'null'), (3, '1', NULL)",
  );
  const { out } = await cli.run(['export', 'nulls', '--fields', 'id,a,b']);
  expect(out.trim().split('\n').sort()).toEqual([
    '{"id":1,"a":null,"b":null,"$jsonNulls":["a"]}',
    '{"id":2,"a":null,"b":null,"$jsonNulls":["b"]}',
    '{"id":3,"a":1,"b":null}',
  ]);
  await sql('DELETE FROM nulls');
  const { err } = await cli.run([
    'import',
    cli.file('nulls.jsonl', `${out}{"id":4,"$jsonNulls":["id"]}`),
  ]);
  expect(err).toContain('must list json or jsonb columns');
  expect(await sql('SELECT nulls::text FROM nulls ORDER BY id')).toEqual([
    ['(1,null,)'],
    ['(2,,null)'],
    ['(3,1,)'],
  ]);
});

test('a column named _id is imported from the files of SQL, and exported again', async () => {
  await sql('CREATE TABLE ids (_id int PRIMARY KEY, _key text)');
  await cli.run(['import', cli.file('ids.csv', '_id,_key\n7,007\n')]);
  for (const format of ['csv', 'jsonl', 'arrows']) {
    const file = join(cli.folder, `ids-again.${format}`);
    await cli.run(['export', 'ids', '-o', file]);
    await sql('DELETE FROM ids');
    await cli.run(['import', file, '-c', 'ids']);
    expect(await sql('TABLE ids'), format).toEqual([[7, '007']]);
  }
});
