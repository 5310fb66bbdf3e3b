// Measures the cost of an idle replica: its memory, and its CPU time for ticks and heartbeats.
// `npm run build && node --expose-gc bench/idle-replicas.mjs [shards] [seconds]` runs three nodes in this
// process, each with a replica of every shard, connected by a transport that serializes its messages.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { silentLog } from '../packages/base/dist/index.js';
import { makeMemoryEngine } from '../packages/kv/dist/index.js';
import { decodeFrame, encodeFrame, NodeReplicas } from '../packages/replication/dist/index.js';
import { makeNodeEnv } from '../packages/server/dist/env/index.js';
import { openWal } from '../packages/wal/dist/index.js';

const shards = Number(process.argv[2] ?? 100);
const seconds = Number(process.argv[3] ?? 20);
const ids = [1, 2, 3];
const folder = mkdtempSync(join(tmpdir(), 'themis-idle-'));
const receivers = new Map();

function transportOf(id) {
  const deliver = (to, bytes) => {
    const { batches, heartbeat } = decodeFrame(bytes);
    for (const batch of batches) receivers.get(to)?.receive(id, batch);
    if (heartbeat !== undefined) receivers.get(to)?.receiveHeartbeat(id, heartbeat);
  };
  const carry = (to, frame) => void setImmediate(deliver, to, encodeFrame(frame));
  return {
    listen: (receiver) => receivers.set(id, receiver),
    send: (to, batch) => carry(to, { batches: [batch] }),
    sendHeartbeat: (to, heartbeat) => carry(to, { batches: [], heartbeat }),
    fetchSnapshot: (from, request, signal) =>
      receivers.get(from).serveSnapshot(id, request, signal),
  };
}

async function openNode(id) {
  const env = makeNodeEnv({ dataRoot: join(folder, String(id)), log: silentLog });
  await env.disk.makeDirectory('');
  const wal = await openWal(env, { directory: 'log' });

  const engine = makeMemoryEngine();
  return new NodeReplicas({ env, engine, wal, nodeId: id, transport: transportOf(id) });
}

function memory() {
  globalThis.gc?.();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const nodes = await Promise.all(ids.map(openNode));
const before = memory();
const all = Array.from({ length: shards }, (_, i) => i + 1);
await Promise.all(nodes.flatMap((node) => all.map((shard) => node.open({ shard, members: ids }))));
const hasLeader = (shard) => nodes.some((n) => n.replicas.get(shard).status().role === 'leader');
while (!all.every(hasLeader)) await pause(100);
await pause(3000);

const replicas = shards * ids.length;
const bytes = (memory() - before) / replicas;
const cpu = process.cpuUsage();
const startMs = performance.now();
await pause(1000 * seconds);
const { user, system } = process.cpuUsage(cpu);
const share = (user + system) / 1000 / (performance.now() - startMs) / replicas;
console.log(`${shards} shards on each of ${ids.length} nodes, ${seconds} s:`);
console.log(
  `an idle replica takes ${(bytes / 1024).toFixed(0)} KiB and ${(100 * share).toFixed(3)} % of a core`,
);
rmSync(folder, { recursive: true, force: true });
process.exit(0);
