// Measures, on one machine, how throughput would grow with more machines.
//
//   node bench/scale-out.mjs CLONE [LAYOUT ...] [--ops a,b] [--seconds 0.8] [--warm 1.2] [--flight 32] [--rows 20000]
//                      [--port 21000] [--json FILE] [--idle-only] [--ready 120] [--set key=value] [--profile DIR]
//
// CLONE is a built clone of the repository. A LAYOUT is NODESxSHARDS (default 1x1 3x1 3x8 6x16 9x32),
// with three replicas per shard. The benchmark requires Linux, and `ss` to count the bytes sent between
// nodes.
//
// The throughput of a real cluster is at most 1 / (the CPU time that one operation costs its busiest
// node), so that CPU time is what this benchmark measures. Each operation runs in a closed loop with
// --flight concurrent calls per node. The warm-up lasts until each node has used --warm seconds of CPU
// time, because every process has to JIT-compile its own code, and the measurement lasts for another
// --seconds of CPU time. A busy machine therefore makes a run take longer without shortening its
// warm-up. The CPU time (utime + stime) of each node is read from /proc. The idle CPU usage of the
// median node is subtracted and reported separately. Every response is checked.
//
// The load is distributed as evenly as an application could distribute it. Gets and puts follow the
// client's shard map, queries use `spreadReads`, and transactions, inserts and imports use one client
// per node. Rows whose names end in "-default" use a single client with all addresses and default
// options, as in the documentation.
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';

const sum = (list) => list.reduce((a, b) => a + b, 0);
const range = (n) => Array.from({ length: n }, (_, i) => i);
const median = (list) => list.toSorted((a, b) => a - b)[(list.length - 1) >> 1];
const any = (n) => Math.floor(Math.random() * n);
const note = (text) => console.error(`${new Date().toISOString().slice(11, 19)} ${text}`);
function must(isSo, what) {
  if (!isSo) throw Object.assign(new Error(`wrong answer: ${what}`), { code: 'WRONG_ANSWER' });
}

// ---------------------------------------------------------------- processes

const living = new Set();
const folders = new Set();
process.on('exit', () => {
  for (const child of living) child.kill('SIGKILL');
  for (const folder of folders) fs.rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
});
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => process.exit(2));

/**
 * Returns the CPU time (utime + stime) of a process in seconds. With `isMain`, only the main thread
 * counts.
 */
export function cpuOf(pid, isMain = false) {
  const stat = fs.readFileSync(
    isMain ? `/proc/${pid}/task/${pid}/stat` : `/proc/${pid}/stat`,
    'latin1',
  );
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

export function footprintOf(pid) {
  const status = fs.readFileSync(`/proc/${pid}/status`, 'latin1');
  const field = (name) => Number(status.match(new RegExp(`${name}:\\s+(\\d+)`))[1]);
  return {
    rssMb: field('VmRSS') / 1024,
    threads: field('Threads'),
    files: fs.readdirSync(`/proc/${pid}/fd`).length,
  };
}

/** Bytes and TCP segments with data that were sent on connections to or from these ports. */
export function trafficOf(first, last) {
  try {
    const filter = `( sport >= :${first} and sport <= :${last} ) or ( dport >= :${first} and dport <= :${last} )`;
    const text = execFileSync('ss', ['-tinH', filter], {
      encoding: 'latin1',
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    const all = (name) =>
      sum([...text.matchAll(new RegExp(`\\b${name}:(\\d+)`, 'g'))].map((m) => Number(m[1])));
    return { bytes: all('bytes_sent'), segments: all('data_segs_out') };
  } catch {
    return { bytes: NaN, segments: NaN };
  }
}

export async function statusOf(url, timeoutMs = 3000) {
  try {
    const answer = await fetch(url, { signal: AbortSignal.timeout(timeoutMs) });
    await answer.arrayBuffer();
    return answer.status;
  } catch {
    return 0;
  }
}

/**
 * Starts a cluster of `themisdb start` processes. HTTP ports start at port + 1, peer ports at port +
 * 101, and inspector ports at port + 201.
 */
export async function startCluster({
  clone,
  nodes: count,
  shards,
  port,
  readySeconds = 120,
  settings = {},
  inspect = false,
}) {
  const folder = fs.mkdtempSync(join(tmpdir(), 'scale-out-'));
  folders.add(folder);
  const peers = range(count).map((i) => ({
    id: i + 1,
    address: `127.0.0.1:${port + 101 + i}`,
    url: `http://127.0.0.1:${port + 1 + i}`,
  }));
  const began = performance.now();
  const nodes = peers.map(({ id, address, url }) => {
    const member = count === 1 ? {} : { id: 'scale', node: id, listen: address, peers };
    const allowed = Object.entries(settings).filter(
      ([key]) => count > 1 || !key.startsWith('cluster.'),
    );
    const config = {
      port: port + id,
      data: join(folder, `node${id}`),
      cluster: { ...member, shards },
      ...Object.fromEntries(allowed),
    };
    const file = join(folder, `node${id}.json`);
    const log = join(folder, `node${id}.log`);
    fs.writeFileSync(file, JSON.stringify(config));
    const flags = inspect ? [`--inspect=127.0.0.1:${port + 200 + id}`] : [];
    const command = [
      ...flags,
      join(clone, 'packages/cli/dist/bin/themis.js'),
      'start',
      '--config',
      file,
    ];
    const out = fs.openSync(log, 'a');
    const child = spawn(process.execPath, command, { stdio: ['ignore', out, out], detached: true });
    fs.closeSync(out);
    living.add(child);
    child.on('exit', (code) => {
      living.delete(child);
      if (code !== null)
        note(
          `node ${id} ended unexpectedly (${code}): ${fs.readFileSync(log, 'utf8').slice(-1500)}`,
        );
    });
    return { id, url, child, log, pid: child.pid, inspector: port + 200 + id };
  });
  const cluster = {
    nodes,
    shards,
    folder,
    urls: nodes.map(({ url }) => url),
    traffic: () => trafficOf(port + 101, port + 100 + count),
    /** How many shards each node leads. */
    async leads() {
      const { ranges } = await (
        await fetch(`${nodes[0].url}/v1/shard-map`, { signal: AbortSignal.timeout(20_000) })
      ).json();
      const leaders = [...new Map(ranges.map((each) => [each.shard_id, each.leader_url])).values()];
      return nodes.map(({ url }) => leaders.filter((leader) => leader === url).length);
    },
    async stop() {
      const alive = nodes.filter(({ child }) => living.has(child));
      await Promise.all(alive.map(({ child }) => (child.kill('SIGKILL'), once(child, 'exit'))));
      fs.rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
    },
  };
  for (const node of nodes) {
    while ((await statusOf(`${node.url}/readyz`)) !== 200) {
      const ended = nodes.find(({ child }) => !living.has(child));
      if (ended !== undefined || performance.now() - began > readySeconds * 1000) {
        const last = fs
          .readFileSync((ended ?? node).log, 'utf8')
          .trim()
          .split('\n')
          .slice(-2)
          .join(' | ')
          .slice(0, 400);
        await cluster.stop();
        throw new Error(`${ended ? 'a node ended' : `not ready in ${readySeconds} s`}: ${last}`);
      }
      await sleep(250);
    }
  }
  cluster.readySeconds = (performance.now() - began) / 1000;
  cluster.startCpuSeconds = sum(nodes.map(({ pid }) => cpuOf(pid)));
  for (let waited = 0; count > 1 && shards > 1 && waited < 40; waited++) {
    const leads = await cluster.leads().catch(() => [0]);
    if (sum(leads) === shards && Math.max(...leads) - Math.min(...leads) <= 1) break;
    await sleep(1000);
  }
  return cluster;
}

// ---------------------------------------------------------------- data and operations

const vertices = 2000;
const degree = 5;
const groups = 20;
const [tenants, customers, items] = [200, 5, 10];
const padding = 'x'.repeat(150);
const person = (n) => ({
  _key: `p${n}`,
  n,
  email: `u${n}@example.org`,
  code: `c${n}`,
  group: n % groups,
  padding,
});
const lines = (documents) => documents.map((each) => JSON.stringify(each)).join('\n');

async function patiently(step) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await step();
    } catch (error) {
      note(`while loading: ${error.message}`);
      if (attempt === 4) throw error;
    }
  }
}

export async function load(client, rows, hasOrders = true) {
  const fill = async (spec, documents, indexes = []) => {
    const collection = await patiently(() => client.createCollection(spec, { ifNotExists: true }));
    for (const index of indexes) await patiently(() => collection.createIndex(index));
    if (documents.length > 0)
      await patiently(() =>
        collection.import(lines(documents), {
          idempotencyKey: `load-${spec.name}`,
          timeoutMs: 400_000,
        }),
      );
  };
  await fill({ name: 'people' }, range(rows).map(person), [
    { fields: ['code'] },
    { fields: ['email'], unique: true },
  ]);
  await fill(
    { name: 'accounts' },
    range(rows).map((n) => ({ _key: `a${n}`, balance: 100 })),
  );
  const edge = (n) => ({
    _from: `people/p${n % vertices}`,
    _to: `people/p${(n * 7919 + Math.floor(n / vertices) * 131 + 1) % vertices}`,
  });
  await fill({ name: 'knows', type: 'edge' }, range(vertices * degree).map(edge));
  await fill({ name: 'notes' }, []);
  await fill({ name: 'imported' }, []);
  await fill({ name: 'signups' }, [], [{ fields: ['email'], unique: true }]);
  if (!hasOrders) return;
  const ofTenants = (count, fields) =>
    range(tenants * count).map((n) => ({
      _key: `t${n % tenants}:${Math.floor(n / tenants)}`,
      tenant: `t${n % tenants}`,
      ...fields,
    }));
  await fill({ name: 'customers', shardKey: 'tenant' }, ofTenants(customers, { nextOrder: 1 }));
  await fill({ name: 'stock', shardKey: 'tenant' }, ofTenants(items, { quantity: 1e6 }));
  await fill(
    { name: 'orders', shardKey: 'tenant' },
    [],
    [{ fields: ['tenant', 'customer', 'number'], unique: true }],
  );
}

export async function rowsOf(client, text, params = {}, options = {}) {
  const rows = [];
  for await (const row of client.query(text, params, options)) rows.push(row);
  return rows;
}

/**
 * Returns the operations to measure. `run(worker)` makes one call, `flight` overrides --flight, and
 * `units` is the number of operations in one call.
 */
function operationsOf({ single, plain, each }, rows) {
  let serial = 0;
  const at = (worker) => each[worker % each.length];
  const oneRow = (client, attribute) => async () => {
    const wanted = person(any(rows));
    const found = await rowsOf(client, `FOR p IN people FILTER p.${attribute} == @v RETURN p`, {
      v: wanted[attribute],
    });
    must(found.length === 1 && found[0].n === wanted.n, attribute);
  };
  const get = (client) => async () => {
    const n = any(rows);
    must((await client.get(`people/p${n}`))?.n === n, 'get');
  };
  const transfer = (clientOf) => (worker) => {
    const from = any(rows);
    const keys = [from, (from + 1 + any(rows - 1)) % rows].map((n) => `a${n}`);
    return clientOf(worker).transaction(async (tx) => {
      const [a, b] = await tx.collection('accounts').batchGet(keys);
      await tx.put(`accounts/${keys[0]}`, { balance: a.balance - 1 });
      await tx.put(`accounts/${keys[1]}`, { balance: b.balance + 1 });
    });
  };
  // These are modelled on the New-Order and Order-Status transactions of TPC-C, with a tenant in place
  // of the warehouse.
  const newOrder = () => {
    const [tenant, customer, first] = [`t${any(tenants)}`, any(customers), any(items)];
    const keys = range(3).map((n) => `${tenant}:${(first + n) % items}`);
    const order = async (tx) => {
      const { nextOrder } = await tx.get(`customers/${tenant}:${customer}`);
      await tx.patch(`customers/${tenant}:${customer}`, { nextOrder: nextOrder + 1 });
      await rowsOf(
        tx,
        'FOR s IN DOCUMENT("stock", @keys) UPDATE s WITH { quantity: s.quantity - 1 } IN stock',
        { keys },
      );
      await tx.collection('orders').insert({ tenant, customer, number: nextOrder, items: keys });
    };
    return plain.transaction(order, { shardKey: tenant });
  };
  const orderStatus = async () => {
    const tenant = `t${any(tenants)}`;
    const text = `FOR c IN customers FILTER c.tenant == @tenant AND c._key == CONCAT(@tenant, ":", @customer)
  LET last = FIRST(FOR o IN orders FILTER o.tenant == @tenant AND o.customer == @customer SORT o.number DESC LIMIT 1 RETURN o.number)
  RETURN c.nextOrder - (last || 0)`;
    const found = await rowsOf(
      plain,
      text,
      { tenant, customer: any(customers) },
      { shardKey: tenant },
    );
    must(found.length === 1 && found[0] === 1, 'order status');
  };
  return {
    get: { run: get(single) },
    'get-default': { run: get(plain) },
    'query-key': { run: oneRow(single, '_key') },
    'query-key-default': { run: oneRow(plain, '_key') },
    'query-index': { run: oneRow(single, 'code') },
    'query-unique': { run: oneRow(single, 'email') },
    traversal: {
      flight: 8,
      async run() {
        const text = 'FOR v IN 2..2 OUTBOUND @start knows RETURN v.n';
        must(
          (await rowsOf(single, text, { start: `people/p${any(vertices)}` })).length >=
            degree * (degree - 1),
          'traversal',
        );
      },
    },
    aggregate: {
      flight: 1,
      async run() {
        const text = 'FOR p IN people COLLECT g = p.group AGGREGATE s = SUM(p.n) RETURN s';
        must(
          sum((await rowsOf(single, text)).map(Number)) === (rows * (rows - 1)) / 2,
          'aggregate',
        );
      },
    },
    put: { run: () => single.put(`notes/k${serial++}`, { serial, padding }) },
    'put-default': { run: () => plain.put(`notes/k${serial++}`, { serial, padding }) },
    'insert-unique': {
      run: (worker) =>
        at(worker)
          .collection('signups')
          .insert({ email: `s${serial++}@example.org`, padding }),
    },
    transfer: { flight: 8, run: transfer(at) },
    'transfer-default': { flight: 8, run: transfer(() => plain) },
    'new-order-default': { flight: 8, run: newOrder },
    'order-status-default': { run: orderStatus },
    'import-row': {
      flight: 1,
      units: 20_000,
      async run(worker) {
        const text = lines(range(20_000).map(() => person(serial++)));
        await at(worker).collection('imported').import(text, { timeoutMs: 200_000 });
      },
    },
  };
}

/**
 * Returns a function that reports whether the run is over: when the nodes have used `seconds` of CPU
 * time on average, when one node has used twice as much, or after a minute.
 */
export function spent({ nodes }, seconds) {
  const before = nodes.map(({ pid }) => cpuOf(pid));
  const endMs = performance.now() + 60_000;
  let [nextMs, isOver] = [0, false];
  return () => {
    if (isOver || performance.now() < nextMs) return isOver;
    nextMs = performance.now() + 100;
    const used = nodes.map(({ pid }, i) => cpuOf(pid) - before[i]);
    return (isOver =
      sum(used) >= seconds * nodes.length || Math.max(...used) >= 2 * seconds || nextMs > endMs);
  };
}

/** Runs concurrent workers. Each makes at least one call, and continues until `isOver()` returns true. */
export async function drive(run, workers, isOver) {
  const result = { done: 0, errors: {} };
  const work = async (worker) => {
    do {
      try {
        await run(worker);
        result.done++;
      } catch (error) {
        const code = error.code ?? error.message;
        result.errors[code] = (result.errors[code] ?? 0) + 1;
        await sleep(20);
      }
    } while (!isOver());
  };
  await Promise.all(range(workers).map(work));
  return result;
}

/** Measures the CPU time of each node, and the traffic between nodes, while `during` runs. */
export async function cost(cluster, during) {
  const look = () => ({
    ...cluster.traffic(),
    ms: performance.now(),
    all: cluster.nodes.map(({ pid }) => cpuOf(pid)),
    main: cluster.nodes.map(({ pid }) => cpuOf(pid, true)),
  });
  const before = look();
  const result = await during();
  const after = look();
  const grown = (name) => after[name].map((value, i) => value - before[name][i]);
  const seconds = (after.ms - before.ms) / 1000;
  return {
    ...result,
    seconds,
    all: grown('all'),
    main: grown('main'),
    bytes: after.bytes - before.bytes,
    segments: after.segments - before.segments,
  };
}

/** Records a CPU profile of one node's main thread, for viewing in Chrome's developer tools. */
async function profile(node, file, during) {
  const [{ webSocketDebuggerUrl }] = await (
    await fetch(`http://127.0.0.1:${node.inspector}/json`)
  ).json();
  const socket = new WebSocket(webSocketDebuggerUrl);
  await once(socket, 'open');
  const ask = async (method) => {
    socket.send(JSON.stringify({ id: 1, method }));
    for (;;) {
      const answer = JSON.parse((await once(socket, 'message'))[0].data);
      if (answer.id === 1) return answer.result;
    }
  };
  await ask('Profiler.enable');
  await ask('Profiler.start');
  await during();
  fs.writeFileSync(file, JSON.stringify((await ask('Profiler.stop')).profile));
  socket.close();
}

async function measureLayout(layout, options) {
  const [count, shards] = layout.split('x').map(Number);
  const { ThemisClient } = await import(
    pathToFileURL(join(options.clone, 'packages/client/dist/index.js'))
  );
  const cluster = await startCluster({
    ...options,
    nodes: count,
    shards,
    inspect: options.profile !== undefined,
  });
  const { urls } = cluster;
  const timeoutMs = 60_000;
  const clients = {
    single: new ThemisClient({
      urls,
      timeoutMs,
      spreadReads: true,
      coalesceReads: false,
      coalesceWrites: false,
    }),
    plain: new ThemisClient({ urls, timeoutMs }),
    each: urls.map((url) => new ThemisClient({ url, timeoutMs })),
  };
  try {
    note(`${layout}: ready in ${cluster.readySeconds.toFixed(1)} s`);
    // The other operations also run on builds without shard keys.
    const hasOrders = options.ops?.some((name) => name.includes('order'));
    if (!options.idleOnly) await load(clients.plain, options.rows, hasOrders);
    await sleep(4000);
    // Measure the idle cost twice and keep the lower result, because one measurement may include a
    // flush or a garbage collection.
    const looks = [];
    for (const _ of range(2))
      looks.push(await cost(cluster, () => sleep(options.idleOnly ? 4000 : 2000)));
    const idle = looks.sort((a, b) => sum(a.all) - sum(b.all))[0];
    const rate = (amount) => amount / idle.seconds;
    const result = {
      layout,
      nodes: count,
      readySeconds: cluster.readySeconds,
      startCpuSeconds: cluster.startCpuSeconds,
      leads: await cluster.leads().catch(() => []),
      idle: { cores: idle.all.map(rate), bytes: rate(idle.bytes), segments: rate(idle.segments) },
      footprints: cluster.nodes.map(({ pid }) => footprintOf(pid)),
      operations: {},
    };
    note(
      `${layout}: leads ${result.leads.join(' ')}; idle ${result.idle.cores.map((c) => (c * 100).toFixed(1)).join(' ')} % of a core`,
    );
    const operations = options.idleOnly ? {} : operationsOf(clients, options.rows);
    for (const [name, { run, flight = options.flight, units = 1 }] of Object.entries(operations)) {
      if (options.ops !== undefined && !options.ops.includes(name)) continue;
      const workers = Math.min(flight, options.flight) * count;
      if (units === 1)
        await drive(
          run,
          workers,
          spent(
            cluster,
            options.warm * (name === 'put' || Object.keys(result.operations).length === 0 ? 2 : 1),
          ),
        );
      const used = await cost(cluster, () => drive(run, workers, spent(cluster, options.seconds)));
      const done = used.done * units;
      const net = (amount, whenIdle) => Math.max(0, amount - rate(whenIdle) * used.seconds) / done;
      const micros = used.all.map((seconds) => net(seconds, median(idle.all)) * 1e6);
      const measured = (result.operations[name] = {
        done,
        errors: used.errors,
        perSecond: done / used.seconds,
        micros,
        total: sum(micros),
        busiest: Math.max(...micros),
        busiestWithIdle: (Math.max(...used.all) / done) * 1e6,
        busiestMain: Math.max(...used.main.map((seconds) => net(seconds, median(idle.main)) * 1e6)),
        bytes: net(used.bytes, idle.bytes),
        segments: net(used.segments, idle.segments),
      });
      note(
        `${layout} ${name}: ${done} done, µs by node ${micros.map(figure).join(' ')}; busiest with idle ${figure(measured.busiestWithIdle)} ${JSON.stringify(used.errors)}`,
      );
      if (options.profile === undefined) continue;
      const busiest = cluster.nodes[micros.indexOf(measured.busiest)];
      await profile(busiest, join(options.profile, `${layout}-${name}.cpuprofile`), () =>
        drive(run, workers, spent(cluster, options.seconds)),
      );
    }
    return result;
  } finally {
    await Promise.all(
      [clients.single, clients.plain, ...clients.each].map((client) => client.close()),
    );
    await cluster.stop();
  }
}

// ---------------------------------------------------------------- report

function figure(value) {
  if (!Number.isFinite(value)) return '-';
  return value >= 100
    ? Math.round(value).toLocaleString('en-US')
    : String(Number(value.toPrecision(2)));
}

export function report(results) {
  const table = (rows) =>
    [rows[0], rows[0].map(() => '---'), ...rows.slice(1)]
      .map((row) => `| ${row.join(' | ')} |`)
      .join('\n');
  const started = results.filter(({ failure }) => failure === undefined);
  const most = (result, name) => figure(Math.max(...result.footprints.map((each) => each[name])));
  const out = [
    table([
      [
        'layout',
        'ready, s',
        'CPU s until ready',
        'idle, % of a core, busiest node',
        'idle kB/s between nodes',
        'RSS MB',
        'files',
        'threads',
        'shards led',
      ],
      ...started.map((r) => [
        r.layout,
        figure(r.readySeconds),
        figure(r.startCpuSeconds),
        figure(Math.max(...r.idle.cores) * 100),
        figure(r.idle.bytes / 1000),
        most(r, 'rssMb'),
        most(r, 'files'),
        most(r, 'threads'),
        r.leads.join(' '),
      ]),
    ]),
    ...results
      .filter(({ failure }) => failure !== undefined)
      .map(({ layout, failure }) => `${layout} FAILED: ${failure}`),
  ];
  const names = [...new Set(started.flatMap(({ operations }) => Object.keys(operations)))];
  const base =
    started.find(({ layout }) => layout === '3x8') ??
    started.find(({ nodes }) => nodes === 3) ??
    started[0];
  const speedUp = (from, to, name) =>
    from?.operations[name]?.busiest / to.operations[name]?.busiest;
  const unsharded = started.find(({ layout }) => layout === '3x1');
  const rows = names.flatMap((name) =>
    started
      .filter((r) => name in r.operations)
      .map((r) => {
        const m = r.operations[name];
        return [
          name,
          r.layout,
          figure(m.total),
          figure(m.busiest),
          figure(m.busiestWithIdle),
          figure(m.busiestMain),
          figure(1e6 / m.busiest),
          figure(speedUp(base, r, name)),
          figure(speedUp(unsharded, r, name)),
          figure(m.bytes),
          figure(m.segments),
          m.done,
          Object.entries(m.errors)
            .map((e) => e.join(' '))
            .join(', '),
        ];
      }),
  );
  const head = [
    'operation',
    'layout',
    'µs, all nodes',
    'µs, busiest node',
    'with its idle cost',
    'main thread',
    'ceiling/s at one core a node',
  ];
  if (rows.length > 0)
    out.push(
      table([
        [
          ...head,
          `speed-up over ${base.layout}`,
          'over 3x1',
          'bytes between nodes',
          'segments',
          'done',
          'errors',
        ],
        ...rows,
      ]),
    );
  const larger = started.filter(({ nodes }) => nodes > base.nodes);
  const ratios = larger.map(
    (r) =>
      `${r.layout} (ideal ${figure(r.nodes / base.nodes)}): ${names.map((name) => `${name}=${figure(speedUp(base, r, name))}`).join(' ')}`,
  );
  out.push(
    `speed-up over ${base?.layout}: ${ratios.join('; ') || 'no larger layout was measured'}`,
  );
  return out.join('\n\n');
}

async function main() {
  const text = (value) => ({ type: 'string', ...(value === undefined ? {} : { default: value }) });
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      ops: text(),
      seconds: text('0.8'),
      warm: text('1.2'),
      flight: text('32'),
      rows: text('20000'),
      port: text('21000'),
      ready: text('120'),
      json: text(),
      profile: text(),
      set: { type: 'string', multiple: true, default: [] },
      'idle-only': { type: 'boolean' },
    },
  });
  const [clone, ...given] = positionals;
  if (clone === undefined)
    throw new Error(
      'usage: scale-out.mjs CLONE [NODESxSHARDS ...]; the head of the file lists the options',
    );
  const options = {
    ...Object.fromEntries(
      ['seconds', 'warm', 'flight', 'rows', 'port'].map((name) => [name, Number(values[name])]),
    ),
    clone: resolve(clone),
    ops: values.ops?.split(','),
    idleOnly: values['idle-only'],
    readySeconds: Number(values.ready),
    profile: values.profile,
    // Use a long election timeout, so that a process that is starved of CPU on a busy machine is not
    // considered dead. The heartbeat interval is unchanged.
    settings: {
      'cluster.electionMs': 6000,
      'cluster.leaderWaitMs': 40_000,
      ...Object.fromEntries(
        values.set
          .map((each) => each.split('='))
          .map(([key, value]) => [key, /^\d+$/.test(value) ? Number(value) : value]),
      ),
    },
  };
  const results = [];
  for (const layout of given.length > 0 ? given : ['1x1', '3x1', '3x8', '6x16', '9x32']) {
    results.push(
      await measureLayout(layout, options).catch(
        (error) => (note(`${layout}: ${error.message}`), { layout, failure: error.message }),
      ),
    );
    if (values.json !== undefined) fs.writeFileSync(values.json, JSON.stringify(results));
  }
  console.log(report(results));
  const isWrong = ({ failure, operations }) =>
    failure !== undefined ||
    Object.values(operations).some(({ errors }) => 'WRONG_ANSWER' in errors);
  process.exit(results.some(isWrong) ? 1 : 0);
}

if (
  process.argv[1] !== undefined &&
  import.meta.url === pathToFileURL(fs.realpathSync(process.argv[1])).href
)
  await main();
