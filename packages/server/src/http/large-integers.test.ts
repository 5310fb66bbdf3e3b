import { afterAll, beforeAll, expect, test } from 'vitest';
import { startTestServer, type TestServer } from '../testing/test-server.ts';

// 64-bit integers keep all their digits on every input and output path. Responses are compared as
// text, since JSON.parse would round them.

let server: TestServer;
beforeAll(async () => {
  server = await startTestServer();
  await server.send('POST', '/collections', { json: { name: 'people' } });
  const index = { type: 'persistent', fields: ['id'], unique: true };
  await server.send('POST', '/collections/people/indexes', { json: index });
});
afterAll(() => server.stop());

const ndjson = { 'content-type': 'application/x-ndjson' };
/** Adjacent integers that would round to the same double, and the extremes of the 64-bit range. */
const ids = [
  '-9223372036854775808',
  '-9007199254740993',
  '7',
  '9007199254740992',
  '9007199254740993',
  '9007199254740994',
  '1234567890123456789',
  '18446744073709551615',
];

async function results(query: string, params = '{}'): Promise<string> {
  const body = `{"query":${JSON.stringify(query)},"params":${params}}`;
  const { text } = await server.send('POST', '/query/aql', { body });
  return /"results":(.*),"has_more"/.exec(text)?.[1] ?? text;
}

test('written one by one, in a batch and by an import, they come back as they were', async () => {
  const [one, two, ...rest] = ids;
  const put = await server.send('PUT', '/entity/people%2F0', { body: `{"id":${one}}` });
  expect(put.status).toBe(201);
  const item = `{"ref":"people/1","entity":{"id":${two}}}`;
  const batch = await server.send('POST', '/batch/put', { body: `{"items":[${item}]}` });
  expect(batch.json.failed).toBe(0);
  const lines = rest.map((id, i) => `{"_key":"${i + 2}","id":${id}}\n`).join('');
  const path = '/collections/people/import';
  const imported = await server.send('POST', path, { body: lines, headers: ndjson });
  expect(imported.json).toMatchObject({ created: rest.length, failed: 0 });

  expect((await server.send('GET', '/entity/people%2F0')).text).toContain(`"id":${one}`);
  const both = await server.send('POST', '/batch/get', { body: '{"items":["people/1"]}' });
  expect(both.text).toContain(`"id":${two}`);
  expect((await server.send('GET', '/changefeed')).text).toContain(`"id":${ids[6]}`);
  const accept = { accept: 'application/x-ndjson' };
  const stream = await server.send('POST', '/query/aql', {
    json: { query: 'FOR p IN people SORT p.id RETURN p.id' },
    headers: accept,
  });
  const rows = stream.text.split('\n').filter((line) => line.startsWith('{"row"'));
  expect(rows).toEqual(ids.map((id) => `{"row":${id}}`));
});

test('an index finds, orders and distinguishes integers that doubles cannot', async () => {
  expect(await results('FOR p IN people SORT p.id RETURN p.id')).toBe(`[${ids.join()}]`);
  for (const id of ids) {
    const found = 'FOR p IN people FILTER p.id == @id RETURN p.id';
    expect(await results(found, `{"id":${id}}`)).toBe(`[${id}]`);
    expect(await results(found.replace('@id', id))).toBe(`[${id}]`);
  }
  const after = 'FOR p IN people FILTER p.id > 9007199254740992 SORT p.id LIMIT 1 RETURN p.id';
  expect(await results(after)).toBe('[9007199254740993]');
  const taken = await server.send('PUT', '/entity/people%2Fx', { body: `{"id":${ids[6]}}` });
  expect(taken.code).toBe('UNIQUE_VIOLATION');
  const free = await server.send('PUT', '/entity/people%2Fx', { body: '{"id":9007199254740995}' });
  expect(free.status).toBe(201);
});

test('what the database computed can be read, written back, imported and compared', async () => {
  await server.send('POST', '/collections', { json: { name: 'files' } });
  for (const [key, size] of [
    'POW(2, 60)',
    '1e17 * 3',
    '2 * 1e19',
    'POW(2, 70)',
    '1e300',
  ].entries()) {
    await results(`INSERT { _key: "${key}", size: ${size} } INTO files`);
    const path = `/entity/files%2F${key}`;
    const { text } = await server.send('GET', path);
    expect((await server.send('PUT', path, { body: text })).status).toBe(200);
    expect(await results(`FOR f IN files FILTER f.size == ${size} RETURN f._key`)).toBe(
      `["${key}"]`,
    );
    const exported = `FOR f IN files FILTER f._key == "${key}" RETURN { size: f.size }`;
    const line = (await results(exported)).slice(1, -1);
    const imported = await server.send('POST', '/collections/files/import', {
      body: line,
      headers: ndjson,
    });
    expect(imported.json.created).toBe(1);
    const copies = `FOR f IN files FILTER f.size == ${size} COLLECT WITH COUNT INTO n RETURN n`;
    expect(await results(copies)).toBe('[2]');
  }
  expect(await results('RETURN @n == 2 * 1e19', `{"n":${JSON.stringify(2e19)}}`)).toBe('[true]');
});

test('longer integers are rejected with a hint', async () => {
  const { json } = await server.send('PUT', '/entity/people%2Fy', {
    body: '{"id":123456789012345678901}',
  });
  expect(json.error).toMatchObject({
    code: 'NUMBER_OUT_OF_RANGE',
    message: expect.stringMatching(/123456789012345678901 .* send it as a string/),
  });
});

test('a column of whole numbers, and a schema, take them', async () => {
  const columns = [{ name: 'id', type: 'int', notNull: true }];
  const model = { name: 'accounts', model: 'relational', columns };
  expect((await server.send('POST', '/collections', { json: model })).status).toBe(201);
  const put = await server.send('PUT', '/entity/accounts%2Fa', { body: `{"id":${ids[7]}}` });
  expect(put.status).toBe(201);
  const bounds = '"type":"integer","minimum":9007199254740993,"multipleOf":3';
  const rule = `{"properties":{"id":{${bounds}}}}`;
  const body = `{"name":"checked","schema":{"rule":${rule},"level":"strict"}}`;
  expect((await server.send('POST', '/collections', { body })).status).toBe(201);
  const write = async (id: string): Promise<number> =>
    (await server.send('PUT', '/entity/checked%2Fa', { body: `{"id":${id}}` })).status;
  expect(await write('9007199254740993')).toBe(201);
  expect(await write('9007199254740992')).toBe(400);
  expect(await write('9007199254740994')).toBe(400);
});
