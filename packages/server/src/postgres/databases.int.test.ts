import { expect, onTestFinished, test } from 'vitest';
import { makeConfig, startServer } from '../index.ts';
import { connectSql, outcomeOf } from '../testing/postgres-client.ts';

test('a connection needs a database that exists, and DROP DATABASE can close it', async () => {
  const server = await startServer(makeConfig({ port: 0, engine: 'memory', 'log-level': 'error' }));
  onTestFinished(() => server.stop());
  const port = Number(new URL(server.url).port);
  const admin = await connectSql(port);
  expect((await admin.query('SELECT current_database() AS name')).rows).toEqual([
    { name: 'postgres' },
  ]);
  expect(await outcomeOf(connectSql(port, { database: 'my.app' }))).toBe('3D000');
  await admin.query('CREATE DATABASE "my.app"');
  const app = await connectSql(port, { database: 'my.app' });
  await admin.query('DROP DATABASE "my.app" WITH (FORCE)');
  expect(await outcomeOf(app.query('CREATE TABLE t ()'))).not.toBe('ok');
  expect(await outcomeOf(connectSql(port, { database: 'my.app' }))).toBe('3D000');
});
