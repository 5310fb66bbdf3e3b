// Measures the CPU time of three idle server processes, as a percentage of one core.
// `npm run build && node bench/idle-nodes.mjs [shards] [intervals]` prints one line every 15 seconds. The first lines
// include the balancing of leaders, which takes a minute or two with 1,000 shards.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ServerCluster } from '../packages/testing/dist/server-cluster.js';

const shards = Number(process.argv[2] ?? 1000);
const intervals = Number(process.argv[3] ?? 12);
const seconds = 15;
const folder = mkdtempSync(join(tmpdir(), 'themis-idle-'));
const config = { 'cluster.shards': shards };
const { nodes } = await ServerCluster.make({ folder, nodes: 3, config });
try {
  for (const node of nodes) node.start();
  await Promise.all(nodes.map((node) => node.untilReady({ timeoutMs: 200_000 })));
  for (let n = 0; n < intervals; n++) {
    const before = nodes.map((node) => node.cpuSeconds());
    await sleep(1000 * seconds);
    const shares = nodes.map((node, i) => (node.cpuSeconds() - before[i]) / seconds);
    console.log(shares.map((share) => `${(100 * share).toFixed(1)} %`).join('  '));
  }
} finally {
  await Promise.all(nodes.map((node) => node.stop()));
  rmSync(folder, { recursive: true });
}
