// The program that platforms.mjs runs in a project with the package. It uses one process, which is all that QEMU emulates.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import { Worker } from 'node:worker_threads';
import { open } from 'themisdb';

const db = await open('data');
await db.sql(`
  CREATE TABLE numbers (n int PRIMARY KEY);
  INSERT INTO numbers SELECT generate_series(1, 5000);
  CREATE TABLE notes (id int PRIMARY KEY, body text, embedding vector(2));
  INSERT INTO notes VALUES (1, 'running rivers', '[1,0]'), (2, 'still lakes', '[0,1]');
  CREATE INDEX ON notes USING gin (to_tsvector('english', body));
  CREATE INDEX ON notes USING hnsw (embedding vector_l2_ops)`);
// A thread has its own copy of the module, so it joins the folder through the socket.
const guest = `import('themisdb').then(async ({ open }) => {
  const db = await open('data');
  process.exitCode = Number((await db.collection('numbers').count()) !== 5000);
  await db.close();
})`;
assert.deepEqual(await once(new Worker(guest, { eval: true }), 'exit'), [0]);
await db.close();

// With these variables, the server does not restart itself.
process.env.MALLOC_ARENA_MAX = '2';
process.env.NODE_OPTIONS = '--disallow-code-generation-from-strings';
process.argv.push('start', '--port', '0');
const command = new URL('themis.js', import.meta.resolve('themisdb'));
const stopped = import(command.href);
// Signals do not pass through Wine.
while (!existsSync('stop') && process.exitCode === undefined) await setTimeout(200);
process.emit('SIGINT');
await stopped;
assert.equal(process.exitCode, 0);
console.log(`passed with Node.js ${process.version}`);
