// Short bursts of the requests of W1 to W6, and the comparison of their CPU time between two sides. Linux only.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const [warmUps, rows] = [40, 100_000];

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

/** Starts the server of a built checkout with additional flags for it and for Node.js, and loads the data. */
export async function start(checkout, port, more = '', nodeFlags = []) {
  const folder = mkdtempSync(join(tmpdir(), 'themis-compare-'));
  const command = resolve(checkout, 'packages/cli/dist/bin/themis.js');
  const flags = ['--port', String(port), '--data', folder, '--log-level', 'warn'];
  flags.push(...more.split(' ').filter(Boolean));
  const server = spawn(
    process.execPath,
    ['--disallow-code-generation-from-strings', ...nodeFlags, command, 'start', ...flags],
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
export const bursts = {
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

export async function stop({ server, client, folder }) {
  await client.close();
  server.kill();
  await once(server, 'exit');
  rmSync(folder, { recursive: true });
}

/**
 * Sends a burst to two sides in turn, so that drift in the machine's speed affects both alike. `sideOf(0)` and
 * `sideOf(1)` return their servers. Returns the CPU time of side 1 divided by that of side 0, for each round.
 */
export async function compare(burst, rounds, sideOf) {
  const ratios = [];
  for (let round = -warmUps; round < rounds; round++) {
    const used = [];
    for (const n of round % 2 === 0 ? [0, 1] : [1, 0]) {
      const side = await sideOf(n);
      const before = cpuOf(side.server.pid);
      await burst(side);
      used[n] = cpuOf(side.server.pid) - before;
    }
    if (round >= 0) ratios.push(used[1] / used[0]);
  }
  return ratios;
}

/** Returns the median of some values, and the bounds of its 95 % confidence interval. */
export function medianOf(values) {
  const sorted = values.toSorted((a, b) => a - b);
  const last = sorted.length - 1;
  const at = (rank) => sorted[Math.min(last, Math.max(0, Math.round(rank)))];
  // The ranks within √n of the middle enclose the true median with a probability of 95 %.
  const [low, high] = [-1, 1].map((side) => at(last / 2 + side * Math.sqrt(sorted.length)));
  return { low, median: (at(Math.floor(last / 2)) + at(Math.ceil(last / 2))) / 2, high };
}
