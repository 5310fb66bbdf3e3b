import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePortRange, ServerProcess } from '@themisdb/testing/server-process';
import pg from 'pg';
import { expect, onTestFinished, test } from 'vitest';
import { send } from '../testing/processes.ts';

test('the built server takes a row in SQL, and returns it in AQL after it was killed', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'themis-smoke-'));
  const port = await freePortRange(1);
  const server = new ServerProcess({ folder, port });
  onTestFinished(async () => {
    await server.kill();
    rmSync(folder, { recursive: true });
  });
  server.start();
  await server.untilReady();
  const sql = new pg.Client({ host: '127.0.0.1', port, user: 'themis', database: 'default' });
  await sql.connect();
  await sql.query(
    "CREATE TABLE notes (id int PRIMARY KEY, title text); INSERT INTO notes VALUES (1, 'kept')",
  );
  await sql.end();

  await server.kill();
  server.start();
  await server.untilReady();
  const { json } = await send(server, 'POST', '/query/aql', {
    json: { query: 'FOR note IN notes RETURN note.title' },
  });
  expect(json.results).toEqual(['kept']);
});
