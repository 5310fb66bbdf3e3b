// Measures how much of a cluster is affected when some of its nodes fail. The cluster has six real
// nodes and sixteen shards with three replicas each.
//
//   node bench/scale-out-outage.mjs CLONE [SCENE ...] [--port 21600]
//
// The scenes run in order on the same cluster. Nodes are paused with SIGSTOP and resumed afterwards.
//   none       Nothing fails.
//   slow       One node alternately runs for 0.5 s and pauses for 1.5 s. This causes no election, because
//              electionMs is set to 3 s to tolerate busy machines.
//   one        One node is paused, and every shard keeps its majority. The probes start immediately,
//              without waiting for the elections.
//   other      Two nodes are paused. They are chosen so that shard 1 keeps its majority and as few other
//              shards as possible lose theirs.
//   prepared   Like `other`, but two transactions commit at that moment. Each spans a lost shard and a
//              healthy shard, and neither touches the probed keys.
//   first      Just enough nodes are paused for shard 1 to lose its majority.
// The probes go only to healthy nodes and use only keys of unaffected shards, so ideally 100% succeed.
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { drive, rowsOf, startCluster, statusOf } from './scale-out.mjs';

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: { port: { type: 'string', default: '21600' } },
});
const [path, ...given] = positionals;
const clone = resolve(path);
const { ThemisClient } = await import(pathToFileURL(join(clone, 'packages/client/dist/index.js')));
const range = (n) => Array.from({ length: n }, (_, i) => i);
const timeoutMs = 12_000;
const dataCalls = ['get', 'put', 'query by key', 'update query', 'transaction'];

const cluster = await startCluster({
  clone,
  nodes: 6,
  shards: 16,
  port: Number(values.port),
  readySeconds: 240,
  settings: { 'cluster.electionMs': 3000, 'limits.passwordCost': 10 },
});
const open = new ThemisClient({ urls: cluster.urls, timeoutMs: 120_000 });
const keys = range(320).map((n) => `k${n}`);
const lines = (all) => all.map((_key) => JSON.stringify({ _key, balance: 100 })).join('\n');
const spare = range(160).map((n) => `s${n}`);
await (await open.createCollection({ name: 'things' })).import(lines(keys));
const shardOf = new Map();
await Promise.all(
  [...keys, ...spare].map(async (key) =>
    shardOf.set(key, (await open.request('GET', `/v1/shard-for-key?key=things/${key}`)).shard_id),
  ),
);
const login = {
  user: 'root',
  password: (
    await open.request('POST', '/api/admin/users', {
      json: { name: 'root', grants: [{ role: 'admin', namespaces: ['*'] }] },
    })
  ).password,
};
await sleep(2000);
const { token } = await open.request('POST', '/auth/login', { json: login });
const clientOf = ({ url }, auth) =>
  new ThemisClient({
    url,
    auth,
    timeoutMs,
    coalesceReads: false,
    coalesceWrites: false,
    retry: { attemptsMax: 1 },
  });
const clients = new Map(cluster.nodes.map((node) => [node, clientOf(node, { token })]));

/** Voters and leader of each shard, once all have a leader. */
async function placement() {
  for (let attempt = 1; ; attempt++, await sleep(1000)) {
    const topology = await clients
      .get(cluster.nodes[0])
      .request('GET', '/api/admin/cluster')
      .catch(() => ({ nodes: [] }));
    const shards = topology.nodes.flatMap(({ id, shards = [] }) =>
      shards
        .filter(({ role }) => role === 'leader')
        .map(({ shard_id, members }) => ({
          id: shard_id,
          leader: id,
          voters: members.filter((m) => m.is_voter).map((m) => m.id),
        })),
    );
    if (shards.length === 16) return shards;
    if (attempt > 120) throw new Error('the shards have not all found a leader');
  }
}

const results = {};
async function probe(scene, away, concerned) {
  const healthy = cluster.nodes.filter(({ id }) => !away.includes(id));
  const spared = keys.filter((key) => !concerned.includes(shardOf.get(key)));
  const at = (n) => clients.get(healthy[n % healthy.length]);
  const timed = async (name, call) => {
    const began = performance.now();
    const code = await call().then(
      (isRight) => (isRight ? 'ok' : 'WRONG'),
      (error) => error.code ?? error.message,
    );
    return { name, code, ms: performance.now() - began };
  };
  const calls = [];
  // Spread the calls over six seconds, so that their latencies do not include waiting for each other.
  for (const [n, key] of spared.slice(0, 40).entries()) {
    calls.push(
      timed('get', async () => (await at(n).get(`things/${key}`))._key === key),
      timed('put', () => at(n).put(`things/${key}`, { n })),
      timed(
        'query by key',
        async () =>
          (
            await rowsOf(at(n), 'FOR t IN things FILTER t._key == @key RETURN t._key', { key })
          )[0] === key,
      ),
      timed('update query', () =>
        rowsOf(at(n), 'UPDATE @key WITH { m: 1 } IN things', { key: spared.at(-1 - n) }),
      ),
      timed('transaction', () =>
        at(n).transaction(async (transaction) => {
          const id = `things/${spared[40 + n]}`;
          return transaction.put(id, { n, before: (await transaction.get(id)).n ?? null });
        }),
      ),
    );
    await sleep(150);
  }
  for (const node of healthy) {
    const stranger = clientOf(node, undefined);
    calls.push(
      timed('readyz', async () => (await statusOf(`${node.url}/readyz`)) === 200),
      timed('login', () =>
        stranger.request('POST', '/auth/login', { json: login }).finally(() => stranger.close()),
      ),
    );
  }
  const all = await Promise.all(calls);
  const cells = [...dataCalls, 'login', 'readyz'].map((name) => {
    const own = all.filter((call) => call.name === name);
    const times = own.map(({ ms }) => Math.round(ms)).sort((a, b) => a - b);
    const codes = [...new Set(own.map(({ code }) => code))].filter((code) => code !== 'ok');
    const share = Math.round((100 * own.filter(({ code }) => code === 'ok').length) / own.length);
    (results[scene] ??= []).push(share);
    return `${share} %, ${times[times.length >> 1]} / ${times.at(-1)} ms ${name === 'readyz' ? '' : codes.join(' ')}`.trim();
  });
  console.log(
    `| ${scene} | ${away.join(', ')} | ${concerned.map((id) => Number(id.slice(-3))).join(', ')} | ${cells.join(' | ')} |`,
  );
}

const signal = (ids, name) => ids.forEach((id) => cluster.nodes[id - 1].child.kill(name));
const lostBy = (shards, away) =>
  shards
    .filter(({ voters }) => 2 * voters.filter((id) => !away.includes(id)).length <= voters.length)
    .map(({ id }) => id);
const first = 'shard-001';
const subsets = range(64).map((bits) =>
  range(6)
    .filter((n) => bits & (1 << n))
    .map((n) => n + 1),
);

async function loseMajority(scene, shards) {
  const lost = (away) => lostBy(shards, away);
  const leaderOf = (id) => shards.find((shard) => shard.id === id).leader;
  const ledElsewhere = (away) => lost(away).filter((id) => !away.includes(leaderOf(id)));
  const [away] = subsets
    .filter((set) => lost(set).length > 0 && lost(set).includes(first) === (scene === 'first'))
    .filter((set) => scene !== 'prepared' || ledElsewhere(set).length > 0)
    .sort((a, b) => a.length - b.length || lost(a).length - lost(b).length);
  const transactions = [];
  if (scene === 'prepared') {
    const [doomed] = ledElsewhere(away);
    const healthy =
      shards.find(
        ({ id, voters }) => id !== first && voters.every((node) => !away.includes(node)),
      ) ?? shards.find(({ id, leader }) => !lost(away).includes(id) && !away.includes(leader));
    const [a, b] = [doomed, healthy.id].map((id) => spare.filter((key) => shardOf.get(key) === id));
    // Write the keys in both orders, so that the failing shard is the primary shard of one transaction.
    for (const pair of [
      [a[0], b[0]],
      [b[1], a[1]],
    ]) {
      const transaction = await clients.get(cluster.nodes[leaderOf(doomed) - 1]).begin();
      for (const key of pair) await transaction.put(`things/${key}`, { scene });
      transactions.push(transaction);
    }
  }
  signal(away, 'SIGSTOP');
  await Promise.all([
    ...transactions.map((each) => each.commit().catch(() => undefined)),
    sleep(20_000),
  ]);
  await probe(`${scene}, after 20 s`, away, lost(away));
  await sleep(5000);
  await probe(`${scene}, again`, away, lost(away));
  signal(away, 'SIGCONT');
}

console.log(
  '| scene | nodes away | shards concerned | get: success, median / longest | put | query by key | update query | transaction | login | readyz |\n|---|---|---|---|---|---|---|---|---|---|',
);
for (const scene of given.length > 0
  ? given
  : ['none', 'none', 'slow', 'one', 'other', 'prepared', 'first']) {
  const shards = await placement();
  const victim = shards.find(({ id }) => id === first).leader === 6 ? 5 : 6;
  const led = shards.filter(({ leader }) => leader === victim).map(({ id }) => id);
  if (scene === 'none') await probe(scene, [], []);
  else if (scene === 'slow') {
    let isOver = false;
    const stutter = drive(
      async () => (
        signal([victim], 'SIGSTOP'),
        await sleep(1500),
        signal([victim], 'SIGCONT'),
        await sleep(500)
      ),
      1,
      () => isOver,
    );
    await probe(scene, [victim], led);
    isOver = true;
    await stutter;
  } else if (scene === 'one') {
    signal([victim], 'SIGSTOP');
    await probe(scene, [victim], led);
    signal([victim], 'SIGCONT');
  } else await loseMajority(scene, shards);
  if (scene !== 'none') await sleep(10_000);
}
console.log(
  `\nworst share of calls that succeed on shards that are not concerned (ideal 100): ${Object.entries(
    results,
  )
    .map(([scene, shares]) => `${scene}=${Math.min(...shares.slice(0, dataCalls.length))}`)
    .join('; ')}`,
);
process.exit(0);
