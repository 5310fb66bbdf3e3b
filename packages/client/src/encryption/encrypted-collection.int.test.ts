import { makeConfig, startServer } from '@themisdb/server';
import { longTest } from '@themisdb/testing/effort';
import { expect, onTestFinished, test } from 'vitest';
import { EncryptedCollection, makeTransport, ThemisClient, type Transport } from '../index.ts';

const keys = [1, 2].map((n) => Buffer.alloc(32, n).toString('base64'));
const fields = { email: ['equality'], '*': [] } as const;

async function start(): Promise<{ client: ThemisClient; sent: string[] }> {
  const server = await startServer(makeConfig({ port: 0, engine: 'memory', 'log-level': 'error' }));
  const real = makeTransport({ connectionsMax: 1 });
  const sent: string[] = [];
  const transport: Transport = {
    send(request) {
      sent.push(String(request.body), request.path);
      return real.send(request);
    },
    close: () => real.close(),
  };
  const client = new ThemisClient({ url: server.url, transport });
  onTestFinished(() => client.close().then(() => server.stop()));
  return { client, sent };
}

test('with keys at the client, the server finds and guards values that it never sees', async () => {
  const { client, sent } = await start();
  const raw = await client.createCollection({
    name: 'users',
    encryption: { keys: 'client', fields },
  });
  await raw.createIndex({ type: 'persistent', fields: ['email'], unique: true });
  const before = new EncryptedCollection(client, 'users', { keys: keys.slice(0, 1), fields });
  const users = new EncryptedCollection(client, 'users', { keys, fields });

  const anna = { email: 'secret-a', card: { number: 2n ** 60n }, none: null };
  await before.put('anna', anna);
  await users.put('ben', { email: 'secret-b' });
  await users.patch('anna', { note: 'secret-note' });
  expect(await users.find('email', 'secret-a')).toMatchObject([{ ...anna, note: 'secret-note' }]);
  await expect(users.put('eve', anna)).rejects.toMatchObject({
    code: 'UNIQUE_VIOLATION',
    message: expect.stringContaining('cannot have this email:'),
    details: { fields: ['email'] },
  });
  expect(sent.join()).toContain('$encrypted');
  expect(sent.join()).not.toContain('secret-');

  await expect(raw.put('eve', { email: 'plain' })).rejects.toMatchObject({
    code: 'SCHEMA_VIOLATION',
  });
  await expect(users.find('note', 'x')).rejects.toMatchObject({ code: 'INVALID_FIELD' });
  await expect(before.get('ben')).rejects.toMatchObject({ code: 'ENCRYPTION_KEY_MISSING' });
  await client.query('UPDATE "ben" WITH { note: DOCUMENT("users/anna").note } IN users').all();
  await expect(users.get('ben')).rejects.toThrow(/changed or moved/);
});

test('prefixes and ranges find by index what they would find in plaintext', longTest, async () => {
  const { client, sent } = await start();
  const searched = { name: ['equality', 'prefix'], n: ['range'], day: ['range'] } as const;
  const raw = await client.createCollection({
    name: 'c',
    encryption: { keys: 'client', fields: searched },
  });
  for (const field of Object.keys(searched))
    await raw.createIndex({ type: 'persistent', fields: [field] });
  const people = new EncryptedCollection(client, 'c', { keys, fields: searched });
  const names = ['', '5%', '50', 'secret-and-long-a', 'secret-and-long-b', 'secret-b', '😀ä'];
  const numbers = [-1e9, -0.5, 0, 1, 1 + 1e-14, 42, 2n ** 60n];
  for (const [at, name] of names.entries())
    await people.put(`k${at}`, { name, n: numbers[at], day: new Date(at * 36e6) });
  await people.put('odd', { name: 5, n: null });
  const byIndex = async (
    field: string,
    search: Promise<Record<string, unknown>[]>,
  ): Promise<unknown[]> => {
    const found = await search;
    const { query, params } = JSON.parse(sent.at(-2)!);
    const plan = await client.request('POST', '/query/aql/explain', { json: { query, params } });
    expect(JSON.stringify(plan)).toMatch(/IndexScan|"index"/);
    return found.map((one) => one[field]);
  };

  for (const prefix of [...names, '5', 's', 'secret-and-long', '😀', 'x'])
    expect(await byIndex('name', people.findByPrefix('name', prefix))).toEqual(
      names.filter((name) => name.startsWith(prefix)),
    );
  for (const min of [undefined, -0.5, 1, 43])
    for (const max of [undefined, 0, 1])
      expect((await people.findInRange('n', { min, max })).map(({ n }) => n)).toEqual(
        numbers.filter((n) => n >= (min ?? n) && n <= (max ?? n)),
      );
  expect(
    await byIndex('_key', people.findInRange('day', { min: new Date(1), max: new Date(108e6) })),
  ).toEqual(['k1', 'k2', 'k3']);
  expect(await byIndex('_key', people.find('name', names[3]))).toEqual(['k3']);
  expect(sent.join()).not.toMatch(/secret-|1970-/);
  await expect(people.findByPrefix('n', '4')).rejects.toThrow(/not encrypted with "prefix"/);
  for (const [range, named] of [
    [{ from: 1, to: 2 }, '"from"'],
    [{ min: 1, lt: 2 }, '"lt"'],
    [{ max: new Date('soon') }, 'max is Invalid Date'],
    [[1, 2], 'Array'],
    [1, 'Number'],
  ] as const)
    await expect(people.findInRange('n', range as never)).rejects.toMatchObject({
      code: 'INVALID_FIELD',
      message: expect.stringContaining(named),
    });
});
