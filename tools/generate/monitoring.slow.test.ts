import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freePorts } from '@themisdb/testing/server-process';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import {
  sleep,
  TestCluster,
  type TestNode,
} from '../../packages/server/src/testing/test-cluster.ts';
import { panels } from './dashboard.ts';

const deploy = fileURLToPath(new URL('../../deploy/prometheus', import.meta.url));
const read = (name: string): string => readFileSync(join(deploy, name), 'utf8');
const hasPrometheus = ['promtool', 'prometheus'].every(
  (name) => spawnSync(name, ['--version']).status === 0,
);
const patiently = { timeout: 240_000, interval: 200 };

test('every alert has a runbook and a case in which it fires', () => {
  const runbooks = readFileSync(
    new URL('../../docs/how-to/troubleshoot.md', import.meta.url),
    'utf8',
  );
  const names = (file: string): string[] => read(file).match(/(?<=alert: )\w+/g)!;
  for (const name of [...names('alerts.yaml'), ...names('security-alerts.yaml')])
    expect(runbooks).toContain(`### ${name}\n`);
  for (const name of names('alerts.yaml'))
    expect(read('alerts.test.yaml')).toContain(`alertname="${name}"`);
});

describe.skipIf(!hasPrometheus)(
  'with Prometheus, which scripts/install-test-servers.sh installs',
  () => {
    let folder: string;
    let cluster: TestCluster;
    let prometheus: ChildProcess;
    let url: string;
    let clockErrorMs = 0;

    /** Returns the labels of the series of an expression. There are none while Prometheus starts. */
    async function query(expression: string): Promise<Record<string, string>[]> {
      const response = await fetch(
        `${url}/api/v1/query?query=${encodeURIComponent(expression)}`,
      ).catch(() => undefined);
      if (response === undefined || response.status === 503) return [];
      const body = (await response.json()) as {
        error?: string;
        data: { result: { metric: Record<string, string> }[] };
      };
      expect(body.error, expression).toBeUndefined();
      return body.data.result.map(({ metric }) => metric);
    }

    async function fires(alert: string): Promise<void> {
      const firing = `ALERTS{alertname="${alert}", alertstate="firing"}`;
      await expect.poll(() => query(firing), patiently).not.toEqual([]);
    }

    async function untilDone(
      node: TestNode,
      method: string,
      path: string,
      json?: object,
    ): Promise<void> {
      while ((await node.send(method, path, { json })).status >= 300) await sleep(100);
    }

    beforeAll(async () => {
      folder = mkdtempSync(join(tmpdir(), 'themis-prometheus-'));
      cluster = await TestCluster.start(
        3,
        { engine: 'rocksdb', 'cluster-shards': 2, 'backup-target': join(folder, 'backups') },
        { clockErrorMs: (id) => (id === 1 ? clockErrorMs : 0) },
      );
      const [node] = cluster.nodes as [TestNode];
      await untilDone(node, 'POST', '/collections?if_not_exists', { name: 'c' });
      await untilDone(node, 'POST', '/collections/c/indexes', { fields: ['n'] });
      await untilDone(node, 'PUT', '/entity/c/a', { n: 1 });
      await untilDone(node, 'PUT', '/api/admin/backups/schedule', {});
      await node.aql('RETURN unknown');
      // The files as shipped, but with these nodes, short intervals, and no waiting before an alert fires.
      const targets = JSON.stringify(cluster.nodes.map((each) => new URL(each.url).host));
      const config = read('prometheus.yml')
        .replaceAll('15s', '1s')
        .replace(/(?<=targets: ).*/, targets);
      writeFileSync(join(folder, 'prometheus.yml'), config);
      for (const name of ['alerts.yaml', 'security-alerts.yaml'])
        writeFileSync(join(folder, name), read(name).replaceAll(/^ +for: .*\n/gm, ''));
      const address = `127.0.0.1:${(await freePorts(1))[0]!}`;
      url = `http://${address}`;
      const flags = [
        '--config.file=prometheus.yml',
        '--storage.tsdb.path=data',
        `--web.listen-address=${address}`,
      ];
      prometheus = spawn('prometheus', flags, { cwd: folder, stdio: 'ignore' });
    });

    afterAll(async () => {
      if (prometheus.kill('SIGKILL')) await once(prometheus, 'exit');
      await cluster.stop();
      rmSync(folder, { recursive: true });
    });

    test.each(['check config prometheus.yml', 'test rules alerts.test.yaml'])(
      'promtool %s succeeds',
      async (command) => {
        const promtool = spawn('promtool', command.split(' '), {
          cwd: deploy,
          stdio: ['ignore', 'ignore', 'pipe'],
        });
        let complaints = '';
        promtool.stderr.on('data', (chunk) => (complaints += String(chunk)));
        expect((await once(promtool, 'close'))[0], complaints).toBe(0);
      },
    );

    test('every metric of the rules, and every expression of the dashboard, has data', async () => {
      const expressions = panels
        .flatMap(({ series }) => Object.values(series))
        .map((text) => text.replaceAll('$job', 'themisdb').replaceAll('$__rate_interval', '5m'));
      for (const expression of [
        ...new Set(read('alerts.yaml').match(/themis_\w+/g)),
        ...expressions,
      ])
        await expect
          .poll(() => query(expression), { ...patiently, message: expression })
          .not.toEqual([]);
    });

    test('a wrong clock, a dead node and a lost majority fire their alerts', async () => {
      const [, second, third] = cluster.nodes as [TestNode, TestNode, TestNode];
      clockErrorMs = -30_000;
      await fires('ClockOffset');
      await cluster.stopNode(third);
      await Promise.all([fires('NodeDown'), fires('ShardUnderReplicated')]);
      await cluster.stopNode(second);
      await fires('ShardWithoutLeader');
    });
  },
);
