import { makeConfig, startServer } from '@themisdb/server';
import { expect, onTestFinished, test } from 'vitest';
import { EncryptedCollection, makeTransport, ThemisClient, type Transport } from '../index.ts';

const keys = [1, 2].map((n) => Buffer.alloc(32, n).toString('base64'));
const fields = { email: ['equality'], '*': [] } as const;

test('with keys at the client, the server finds and guards values that it never sees', async () => {
  const server = await startServer(makeConfig({ port: 0, engine: 'memory', 'log-level': 'error' }));
  const real = makeTransport({ connectionsMax: 1 });
  let sent = '';
  const transport: Transport = {
    send(request) {
      sent += JSON.stringify(request);
      return real.send(request);
    },
    close: () => real.close(),
  };
  const client = new ThemisClient({ url: server.url, transport });
  onTestFinished(() => client.close().then(() => server.stop()));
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
  await expect(users.put('eve', anna)).rejects.toMatchObject({ code: 'UNIQUE_VIOLATION' });
  expect(sent).toContain('$encrypted');
  expect(sent).not.toContain('secret-');

  await expect(raw.put('eve', { email: 'plain' })).rejects.toMatchObject({
    code: 'SCHEMA_VIOLATION',
  });
  await expect(users.find('note', 'x')).rejects.toMatchObject({ code: 'INVALID_FIELD' });
  await expect(before.get('ben')).rejects.toMatchObject({ code: 'ENCRYPTION_KEY_MISSING' });
  await client.query('UPDATE "ben" WITH { note: DOCUMENT("users/anna").note } IN users').all();
  await expect(users.get('ben')).rejects.toThrow(/changed or moved/);
});
