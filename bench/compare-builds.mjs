// Compares the server's CPU time in two builds, for the requests of W1 to W6. Linux only.
// `node bench/compare-builds.mjs OLD_CHECKOUT NEW_CHECKOUT [request ...]` runs one server from each built checkout, and
// sends them short bursts in turn. Drift in the machine's speed then affects both alike. OLD_FLAGS and NEW_FLAGS in the
// environment give the servers additional flags, so that the same build can be compared with and without a setting.
// ROUNDS sets the number of bursts, 24 by default.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { freePorts } from '../packages/testing/dist/server-process.js';

const [oldCheckout, newCheckout, ...wanted] = process.argv.slice(2);
const [warmUps, rounds, rows] = [40, Number(process.env.ROUNDS ?? 24), 100_000];

/** The CPU time of all threads of a process, in nanoseconds. */
function cpuOf(pid) {
  const ofThread = (id) => parseInt(readFileSync(`/proc/${pid}/task/${id}/schedstat`, 'latin1'));
  return readdirSync(`/proc/${pid}/task`).reduce((sum, id) => sum + ofThread(id), 0);
}

function lines(first, count) {
  const documentOf = (n) => ({
    _key: `k${n}`,
    amount: (n * 7919) % rows,
    age: n % 80,
    customer: `c${n % 10_000}`,
    email: `u${n}@example.org`,
    text: 'x'.repeat(170),
  });
  return Array.from({ length: count }, (_, n) => `${JSON.stringify(documentOf(first + n))}\n`).join(
    '',
  );
}

async function start(checkout, port, more = '') {
  const folder = mkdtempSync(join(tmpdir(), 'themis-compare-'));
  const command = resolve(checkout, 'packages/cli/dist/bin/themis.js');
  const flags = ['--port', String(port), '--data', folder, '--log-level', 'warn'];
  flags.push(...more.split(' ').filter(Boolean));
  const server = spawn(
    process.execPath,
    ['--disallow-code-generation-from-strings', command, 'start', ...flags],
    { stdio: 'ignore' },
  );
  const url = `http://127.0.0.1:${port}`;
  while (!(await fetch(`${url}/readyz`).catch(() => undefined))?.ok) await sleep(200);
  const { ThemisClient } = await import(resolve(checkout, 'packages/client/dist/index.js'));
  const client = new ThemisClient({ url, connectionsMax: 64, timeoutMs: 600_000 });
  for (const name of ['docs', 'written', 'customers', 'imported'])
    await client.createCollection({ name });
  await client.collection('docs').createIndex({ fields: ['amount'] });
  for (const field of ['amount', 'email'])
    await client.collection('imported').createIndex({ fields: [field] });
  await client.collection('docs').import(lines(0, rows));
  await client
    .query('FOR n IN 0..9999 INSERT { _key: CONCAT("c", n), city: n % 50 } INTO customers')
    .all();
  return { server, client, folder, serial: 0 };
}

async function repeat(count, inFlight, request) {
  let left = count;
  const loop = async () => {
    while (left-- > 0) await request(Math.floor(Math.random() * rows));
  };
  await Promise.all(Array.from({ length: inFlight }, loop));
}

const query = (count, inFlight, text, paramsOf) => (build) =>
  repeat(count, inFlight, (n) => build.client.query(text, paramsOf?.(n)).all());
const byKey = ['FOR d IN docs FILTER d._key == @key RETURN d', (n) => ({ key: `k${n}` })];
const range = 'FOR d IN docs FILTER d.amount >= @from AND d.amount < @to';
const bounds = (n) => ({ from: n, to: n + 100 });
const value = { text: 'y'.repeat(200) };
const bursts = {
  get: ({ client }) => repeat(4000, 64, (n) => client.get(`docs/k${n}`)),
  put: (build) =>
    repeat(600, 64, (n) =>
      build.client.put(`written/k${n}`, value, { idempotencyKey: `i${build.serial++}` }),
    ),
  'coalesced-put': ({ client }) => repeat(1500, 64, (n) => client.put(`written/k${n}`, value)),
  import: (build) =>
    build.client.collection('imported').import(lines((build.serial += 10_000), 10_000)),
  scan: query(
    2,
    1,
    'FOR d IN docs FILTER d.age < 40 COLLECT AGGREGATE n = COUNT(1), s = SUM(d.amount) RETURN [n, s]',
  ),
  key: query(2000, 64, ...byKey),
  'single-key': query(500, 1, ...byKey),
  count: query(400, 1, `${range} COLLECT WITH COUNT INTO n RETURN n`, bounds),
  rows: query(60, 1, `${range} RETURN d`, bounds),
  join: query(
    1,
    1,
    'FOR d IN docs FOR c IN customers FILTER c._key == d.customer COLLECT city = c.city WITH COUNT INTO n RETURN n',
  ),
};

const ports = await freePorts(2);
const builds = await Promise.all([
  start(oldCheckout, ports[0], process.env.OLD_FLAGS),
  start(newCheckout, ports[1], process.env.NEW_FLAGS),
]);
for (const name of wanted.length > 0 ? wanted : Object.keys(bursts)) {
  const ratios = [];
  for (let round = -warmUps; round < rounds; round++) {
    const used = [];
    for (const n of round % 2 === 0 ? [0, 1] : [1, 0]) {
      const before = cpuOf(builds[n].server.pid);
      await bursts[name](builds[n]);
      used[n] = cpuOf(builds[n].server.pid) - before;
    }
    if (round >= 0) ratios.push(used[1] / used[0]);
  }
  ratios.sort((a, b) => a - b);
  const at = (rank) => ratios[Math.min(rounds - 1, Math.max(0, Math.round(rank)))].toFixed(3);
  // The ranks within √n of the middle enclose the true median with a probability of 95 %.
  const [low, median, high] = [-1, 0, 1].map((side) =>
    at((rounds - 1) / 2 + side * Math.sqrt(rounds)),
  );
  console.log(
    `${name.padEnd(14)} new / old: ${median} (95 % confidence interval ${low} to ${high})`,
  );
}
for (const { server, client, folder } of builds) {
  await client.close();
  server.kill();
  await once(server, 'exit');
  rmSync(folder, { recursive: true });
}
