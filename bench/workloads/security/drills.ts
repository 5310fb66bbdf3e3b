import { X509Certificate } from 'node:crypto';
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { get } from 'node:https';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ThemisClient } from '@themisdb/client';
import { percentile } from '../../harness/percentiles.ts';
import { StartedCluster, succeeds, until } from './started-cluster.ts';
import { tamperWithAudit } from './tampering.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';

const removals = 10;
const noRetry = { attemptsMax: 1 };
const authorities = ['root.crt', 'nodes.crt', 'operators.crt', 'users.crt'];

/**
 * Runs operator procedures on three secured nodes under write load, and measures how soon each takes
 * effect.
 */
export const securityDrills: Workload = {
  name: 'security-drills',
  title: 'the longest pause of writes while keys and certificates are replaced or revoked',
  async *run(context) {
    const cluster = new StartedCluster(context, 3, true);
    try {
      const begunMs = performance.now();
      await cluster.start();
      yield ours('from `secure` to the first write', (performance.now() - begunMs) / 1000, 's');
      yield await whileWriting('remove a key', cluster.client(), async () => {
        const times: number[] = [];
        while (times.length < removals) times.push(await takeRightAway(cluster));
        return `a removed key is refused by all nodes, and its streams end, after ${since(0, percentile(times, 50))}, at worst ${since(0, Math.max(...times))} in ${removals} turns`;
      });
      yield await whileWriting('renew certificates', cluster.client({ retry: noRetry }), () =>
        renew(cluster),
      );
      yield await replaceAuthorities(cluster);
      await tamperWithAudit(cluster);
      yield await whileWriting('revoke the leader', cluster.client(), () => revokeLeader(cluster));
    } finally {
      await cluster.stop();
    }
  },
};

function since(begunMs: number, endMs = performance.now()): string {
  return `${((endMs - begunMs) / 1000).toFixed(2)} s`;
}

async function whileWriting(
  what: string,
  client: ThemisClient,
  drill: () => Promise<string>,
): Promise<Result> {
  const state = { isOver: false, writes: 0, failed: 0, lastMs: performance.now(), pauseMs: 0 };
  const write = async (key: string): Promise<void> => {
    while (!state.isOver) {
      if (await succeeds(client.collection('c').put(key, { n: state.writes++ }))) {
        state.pauseMs = Math.max(state.pauseMs, performance.now() - state.lastMs);
        state.lastMs = performance.now();
      } else state.failed++;
    }
  };
  const writers = ['a', 'b', 'c', 'd'].map(write);
  const result = await drill().finally(() => (state.isOver = true));
  await Promise.all(writers);
  if (state.failed > 0) process.exitCode = 1;
  return ours(
    what,
    state.pauseMs,
    'ms',
    `${result}; ${state.failed} of ${state.writes} writes failed`,
  );
}

async function takeRightAway(cluster: StartedCluster): Promise<number> {
  const admin = cluster.admin();
  const { id, key } = await admin.request<{ id: string; key: string }>(
    'POST',
    '/api/admin/api-keys',
    { json: { user: 'anna' } },
  );
  const readers = cluster.urls.map((url) =>
    cluster.client({ url, auth: { token: key }, consistency: 'eventual' }).collection('c'),
  );
  await Promise.all(readers.map((reader) => reader.get('first')));
  const streams = await Promise.all(
    cluster.urls.map((url) => followChanges(url, key, cluster.read('shop/admin/root.crt'))),
  );
  const begunMs = performance.now();
  const ends = readers.map((reader) => until(async () => !(await succeeds(reader.get('first')))));
  await admin.request('DELETE', `/api/admin/api-keys/${id}`);
  return (
    Math.max(...(await Promise.all([...ends, ...streams.map(({ ended }) => ended)]))) - begunMs
  );
}

/** Resolves when the change stream has started. `ended` resolves to the time at which it ends. */
function followChanges(url: string, key: string, ca: string): Promise<{ ended: Promise<number> }> {
  const headers = { authorization: `Bearer ${key}`, accept: 'text/event-stream' };
  return new Promise((resolve, reject) => {
    get(`${url}/changefeed/stream`, { ca, headers }, (response) => {
      if (!response.headers['content-type']?.startsWith(headers.accept))
        reject(new Error(`no stream: ${response.statusCode}`));
      response.on('error', () => undefined).resume();
      resolve({
        ended: new Promise((end) => response.once('close', () => end(performance.now()))),
      });
    }).on('error', reject);
  });
}

async function renew(cluster: StartedCluster): Promise<string> {
  await cluster.command(['secure', '--in', 'shop', '--renew'], {
    input: `${cluster.passphrase}\n`,
  });
  await untilInForce(cluster, 'node.crt');
  return 'certificates renewed';
}

/** Replaces the certificate authorities, following the three steps in docs/how-to/certificates.md. */
async function replaceAuthorities(cluster: StartedCluster): Promise<Result> {
  const cwd = join(cluster.folder, 'new');
  mkdirSync(cwd);
  await cluster.command(['secure', '--cluster', 'shop', ...cluster.addresses], { cwd });
  const nodes = ['node1', 'node2', 'node3'];
  const copy = (folders: readonly string[], files: readonly string[], keepsOld: boolean): void => {
    for (const path of folders.flatMap((folder) => files.map((file) => `shop/${folder}/${file}`))) {
      writeFileSync(
        join(cluster.folder, path),
        cluster.read(`new/${path}`) + (keepsOld ? cluster.read(path) : ''),
      );
    }
  };
  copy(['admin'], ['root.crt'], true);
  const old = cluster.urls.map((url) => cluster.admin([url]));
  const result = await whileWriting('replace the authorities', cluster.client(), async () => {
    copy(nodes, authorities, true);
    await untilInForce(cluster, 'users.crt');
    copy(nodes, ['node.crt', 'node.key'], false);
    await untilInForce(cluster, 'node.crt');
    copy(nodes, authorities, false);
    for (const admin of old) {
      await until(
        async () => !(await succeeds(admin.request('GET', '/livez', { timeoutMs: 2000 }))),
      );
    }
    return 'authorities replaced, and the old administrator is refused';
  });
  cpSync(join(cwd, 'shop/admin'), join(cluster.folder, 'shop/admin'), { recursive: true });
  return result;
}

async function untilInForce(cluster: StartedCluster, file: string): Promise<void> {
  for (const [n, url] of cluster.urls.entries()) {
    const { serialNumber } = new X509Certificate(cluster.read(`shop/node${n + 1}/${file}`));
    const admin = cluster.admin([url]);
    await until(async () =>
      JSON.stringify(await admin.request('GET', '/api/admin/pki/certificates')).includes(
        serialNumber,
      ),
    );
  }
}

async function revokeLeader(cluster: StartedCluster): Promise<string> {
  const { leader } = await cluster.admin().request<{ leader: number }>('GET', '/api/admin/cluster');
  const { serialNumber } = new X509Certificate(cluster.read(`shop/node${leader}/node.crt`));
  const others = cluster.urls.toSpliced(leader - 1, 1).map((url) => cluster.admin([url]));
  const begunMs = performance.now();
  await succeeds(
    others[0]!.request('POST', '/api/admin/revocations', { json: { serial_number: serialNumber } }),
  );
  const ends = others.map((admin) =>
    until(async () => {
      const { nodes } = await admin.request<{ nodes: { is_reachable: boolean }[] }>(
        'GET',
        '/api/admin/cluster',
      );
      return !nodes[leader - 1]!.is_reachable;
    }),
  );
  const endMs = Math.max(...(await Promise.all(ends)));
  await sleep(3000);
  return `the revoked leader is cut off after ${since(begunMs, endMs)}`;
}
