// Grows a secured cluster from three nodes to twelve, and shrinks it again. See README.md.
import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '@themisdb/testing/until';
import { Bank } from './bank.ts';
import { eventually, firstNodes, NamespaceCluster, shardCount } from './namespace-cluster.ts';

interface Topology {
  readonly nodes: readonly {
    readonly id: number;
    readonly shards: readonly {
      readonly role: string;
      readonly members: readonly { readonly id: number }[];
    }[];
  }[];
}

const added = [4, 5, 6, 7, 8, 9, 10, 11, 12];
/** None of the first nodes remains. */
const removed = [1, 2, 3, 4, 5, 6, 7, 8, 9];
const outageMs = 10_000;
const folder = mkdtempSync(join(tmpdir(), 'themis-scale-'));
const cluster = new NamespaceCluster(folder);

const log = (text: string): void =>
  console.log(`${process.uptime().toFixed(0).padStart(4)} s  ${text}`);

/** The shards have equal parts of the ring, so equal numbers of replicas hold about equal amounts of data. */
async function mustBeBalanced(): Promise<void> {
  const { nodes } = await cluster.get<Topology>('/api/admin/cluster');
  const replicas = nodes
    .filter(({ id }) => cluster.members.has(id))
    .map(({ id, shards }) =>
      shards.filter(({ members }) => members.some((each) => each.id === id)),
    );
  const held = replicas.map(({ length }) => length);
  const led = replicas.map((own) => own.filter(({ role }) => role === 'leader').length);
  const text = `replicas ${held.join(' ')}, leaders ${led.join(' ')}`;
  assert.equal(replicas.length, cluster.members.size);
  assert.equal(
    led.reduce((sum, count) => sum + count),
    shardCount,
    text,
  );
  for (const counts of [held, led]) assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, text);
  log(text);
}

/** Causes a fault once a change has begun to move replicas. */
async function during(change: Promise<void>, fault: () => Promise<void>): Promise<void> {
  let isOver = false;
  const strike = async (): Promise<void> => {
    await until(
      () => cluster.get<{ state: string }>('/api/admin/rebalance'),
      ({ state }) => state !== 'balanced' || isOver,
      { pauseMs: 50, timeoutMs: Infinity },
    );
    await fault();
  };
  await Promise.all([change.then(() => (isOver = true)), strike()]);
}

async function growAndShrink(bank: Bank): Promise<void> {
  const step = async (text: string, change: Promise<void>): Promise<void> => {
    await change;
    const before = bank.acknowledged.length;
    await eventually(() => assert.ok(bank.acknowledged.length > before, 'no transfer succeeds'));
    log(text);
  };
  for (const id of added) {
    await cluster.prepare(id);
    const adding = cluster.add(id);
    await step(
      `added node ${id}`,
      id === 7 ? during(adding, () => cluster.isolate(2, outageMs)) : adding,
    );
  }
  await eventually(mustBeBalanced);
  for (const id of removed) {
    const removing = cluster.remove(id);
    await step(
      `removed node ${id}`,
      id === 5 ? during(removing, () => cluster.kill(11, outageMs)) : removing,
    );
  }
  await eventually(mustBeBalanced);
  await bank.verify();
  log(await cluster.command('verify-shards --checksums'));
  log(
    `${bank.acknowledged.length} of ${bank.attempts} transfers acknowledged, none lost; ${bank.liveResults} live results`,
  );
}

try {
  log(`logs and data are in ${folder}, which is kept after a failure`);
  await cluster.start();
  await cluster.command('user add app --role owner --namespace default');
  const token = (await cluster.command('key add --user app')).trim();
  const bank = new Bank(cluster, token, [...firstNodes, ...added]);
  await bank.create();
  try {
    await Promise.race([bank.run(), growAndShrink(bank)]);
  } finally {
    await bank.close();
  }
} finally {
  await cluster.close();
}
rmSync(folder, { recursive: true });
