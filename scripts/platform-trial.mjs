// The program that platforms.mjs runs in a project with the package. It uses one process, which is all that QEMU emulates.
import assert from 'node:assert/strict';
import { setTimeout } from 'node:timers/promises';
import { open, ThemisClient } from 'themisdb';

const db = await open('data');
await db.sql(`
  CREATE TABLE numbers (n int PRIMARY KEY);
  INSERT INTO numbers SELECT generate_series(1, 5000);
  CREATE TABLE notes (id int PRIMARY KEY, body text, embedding vector(2));
  INSERT INTO notes VALUES (1, 'running rivers', '[1,0]'), (2, 'still lakes', '[0,1]');
  CREATE INDEX ON notes USING gin (to_tsvector('english', body));
  CREATE INDEX ON notes USING hnsw (embedding vector_l2_ops)`);
await assert.rejects(open('data'), { code: 'DATA_LOCKED' });
await db.close();

const port = 18_467;
const url = `http://127.0.0.1:${port}`;
// With these variables, the server does not restart itself.
process.env.MALLOC_ARENA_MAX = '2';
process.env.NODE_OPTIONS = '--disallow-code-generation-from-strings';
process.argv.push('start', '--port', String(port));
const command = new URL('themis.js', import.meta.resolve('themisdb'));
const stopped = import(command.href);
while (!(await fetch(`${url}/readyz`).catch(() => undefined))?.ok) {
  assert.equal(process.exitCode, undefined, 'the server has ended');
  await setTimeout(500);
}

const client = new ThemisClient(url);
await client.sql('DELETE FROM numbers WHERE n > 4990');
const { rows } = await client.sql(`SELECT
  (SELECT count(*) FROM numbers) AS count,
  (SELECT id FROM notes WHERE to_tsvector('english', body) @@ 'river') AS text,
  (SELECT id FROM notes ORDER BY embedding <-> '[0,2]' LIMIT 1) AS vector`);
assert.deepEqual(rows, [{ count: 4990, text: 1, vector: 2 }]);
for (const site of ['ui', 'docs']) assert.equal((await fetch(`${url}/${site}/`)).status, 200);
await client.close();

process.emit('SIGINT');
await stopped;
assert.equal(process.exitCode, 0);
console.log(`passed with Node.js ${process.version}`);
