import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { needs } from '@themisdb/testing/needs';
import { until } from '@themisdb/testing/until';
import { TestCluster, type TestNode } from '../../packages/server/src/testing/test-cluster.ts';
import {
  deployFolder,
  firing,
  Prometheus,
  readDeployed,
} from '../../tests/operations/prometheus.ts';
import { panels } from './dashboard.ts';

const hasPrometheus = ['promtool', 'prometheus'].every(
  (name) => spawnSync(name, ['--version']).status === 0,
);

test('every alert has a runbook and a case in which it fires', () => {
  const runbooks = readFileSync(
    new URL('../../docs/how-to/troubleshoot.md', import.meta.url),
    'utf8',
  );
  const names = (file: string): string[] => readDeployed(file).match(/(?<=alert: )\w+/g)!;
  for (const name of [...names('alerts.yaml'), ...names('security-alerts.yaml')])
    expect(runbooks).toContain(`### ${name}\n`);
  for (const name of names('alerts.yaml'))
    expect(readDeployed('alerts.test.yaml')).toContain(`alertname="${name}"`);
});

describe(
  'with Prometheus, which scripts/install-test-servers.sh installs',
  needs('Prometheus', hasPrometheus),
  () => {
    let folder: string;
    let cluster: TestCluster;
    let prometheus: Prometheus;
    let clockErrorMs = 0;

    async function untilDone(
      node: TestNode,
      method: string,
      path: string,
      json?: object,
    ): Promise<void> {
      await until(
        () => node.send(method, path, { json }),
        ({ status }) => status < 300,
        { pauseMs: 100 },
      );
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
      prometheus = await Prometheus.start(cluster.nodes.map(({ url }) => url));
    });

    afterAll(async () => {
      await prometheus.stop();
      await cluster.stop();
      rmSync(folder, { recursive: true });
    });

    test.each(['check config prometheus.yml', 'test rules alerts.test.yaml'])(
      'promtool %s succeeds',
      async (command) => {
        const promtool = spawn('promtool', command.split(' '), {
          cwd: deployFolder,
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
        ...new Set(readDeployed('alerts.yaml').match(/themis_\w+/g)),
        ...expressions,
      ])
        await prometheus.until(expression);
    });

    test('a wrong clock, a dead node and a lost majority fire their alerts', async () => {
      const [, second, third] = cluster.nodes as [TestNode, TestNode, TestNode];
      const fires = (alert: string): Promise<void> => prometheus.until(firing(alert));
      clockErrorMs = -30_000;
      await fires('ClockOffset');
      await cluster.stopNode(third);
      await Promise.all([fires('NodeDown'), fires('ShardUnderReplicated')]);
      await cluster.stopNode(second);
      await fires('ShardWithoutLeader');
    });
  },
);
