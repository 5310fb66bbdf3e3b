// Measures how much server CPU time per request the read path's caches save (Linux only).
// `npm run build && node bench/read-caches.mjs` prints a table. The two variants in a row run alternately.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { startThemis } from './dist/themis.js';

const rows = 50_000;
const turns = 3;
const groups = 'FOR d IN c COLLECT g = d.n % 100 AGGREGATE sum = SUM(d.n) RETURN { g, sum }';
const folder = mkdtempSync(join(tmpdir(), 'themis-caches-'));
const servers = [];

async function start(...flags) {
  const server = await startThemis(join(folder, String(servers.length)), flags);
  servers.push(server);
  await send(server, '/collections', { name: 'c' });
  const query = 'FOR n IN @n..@n + 4999 INSERT { _key: TO_STRING(n), n, text: @text } INTO c';
  for (let n = 0; n < rows; n += 5000)
    await send(server, '/query/aql', { query, params: { n, text: 'x'.repeat(200) } });
  return server;
}

async function send({ url }, path, body) {
  const post = { method: 'POST', headers: { 'content-type': 'application/json' } };
  const response = await fetch(url + path, body && { ...post, body: JSON.stringify(body) });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
}

function cpuMs({ pid }) {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'latin1')
    .split(') ')[1]
    .split(' ')
    .slice(11);
  return (Number(user) + Number(system)) * 10;
}

/**
 * Compares variants of a request. Each of `sides` consists of a server, a request count per round, and a
 * request function. The first round is the warm-up.
 */
async function compare(name, ...sides) {
  const ms = sides.map(() => 0);
  for (let turn = 0; turn <= turns; turn++)
    for (const [side, [server, times, request]] of sides.entries()) {
      const before = cpuMs(server);
      // Send cheap requests twenty at a time, so that waking the server does not dominate their cost.
      const atOnce = times < 100 ? 1 : 20;
      for (let n = 0; n < times; n += atOnce)
        await Promise.all(Array.from({ length: atOnce }, (_, i) => request(server, n + i)));
      if (turn > 0) ms[side] += (cpuMs(server) - before) / times / turns;
    }
  console.log(`| ${name} | ${ms.map((each) => `${each.toPrecision(3)} ms`).join(' | ')} |`);
}

const asking = (query, cache) => (server) =>
  send(server, '/query/aql', { query, options: { cache } });
const afterWrite = (count, cache) => async (server) => {
  await asking('UPDATE "1" WITH { r: RAND() } IN c')(server);
  await Promise.all(Array.from({ length: count }, () => asking(groups, cache)(server)));
};

try {
  const [one, eight] = [await start(), await start('--cluster-shards', '8')];
  console.log('| | Without | With |\n|---|---|---|');
  for (const [name, server] of [
    ['1 shard', one],
    ['8 shards', eight],
  ])
    await compare(
      `groups, ${name}`,
      [server, 8, asking(groups, false)],
      [server, 600, asking(groups, true)],
    );
  await compare(
    'a write, then groups',
    ...[false, true].map((cache) => [one, 15, afterWrite(1, cache)]),
  );
  await compare(
    'a write, then 16 times groups at once',
    ...[false, true].map((cache) => [one, 1, afterWrite(16, cache)]),
  );
  await compare(
    'one entity by a query',
    ...[false, true].map((cache) => [one, 1000, asking('RETURN DOCUMENT("c/7")', cache)]),
  );
} finally {
  await Promise.all(servers.map((server) => server.stop()));
  rmSync(folder, { recursive: true });
}
