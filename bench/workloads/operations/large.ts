import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { ThemisClient } from '@themisdb/client';
import { peakMiB } from '../../harness/process-memory.ts';
import { startThemisCluster } from '../../harness/themis-cluster.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';
import { runBackupJob } from './backup.ts';
import { SummedDocuments, timeoutMs } from './summed-documents.ts';

const budgetMiB = 1024;

export const large: Workload = {
  name: 'large',
  title:
    'load, index, move, back up and restore far more data than memory; needs 2.5 times --megabytes of disk',
  defaults: { megabytes: 20_000, documentBytes: 4000 },
  async *run(context) {
    const { megabytes, documentBytes } = context;
    const data = new SummedDocuments(Math.ceil((1e6 * megabytes) / documentBytes), documentBytes);
    const settings = {
      memoryBytes: `${budgetMiB}MiB`,
      'query.runtimeMsMax': '1h',
      'limits.requestTimeoutMs': '1h',
      'cluster.autoReshard': 'off',
      'backup.target': join(context.folder, 'backups'),
    };
    const step = async (
      what: string,
      nodes: readonly { readonly pid: number | undefined }[],
      work: () => Promise<unknown>,
    ): Promise<Result> => {
      const startMs = performance.now();
      await work();
      const peak = Math.max(...nodes.map(({ pid }) => peakMiB(pid!)));
      if (peak > budgetMiB) process.exitCode = 1;
      return ours(
        what,
        (1000 * megabytes) / (performance.now() - startMs),
        'MB/s',
        `at most ${peak} MiB of memory`,
      );
    };
    const cluster = await startThemisCluster(context, 1, { settings, mayGrow: true });
    const { nodes } = cluster;
    try {
      const collection = await cluster.client.createCollection({ name: 'large' });
      yield await step('load', nodes, () => collection.import(data.chunks(), { timeoutMs }));
      yield await step('index build', nodes, () =>
        collection.createIndex({ fields: ['sum'] }, { timeoutMs }),
      );
      const json = { type: 'replace', id: 1, by: await cluster.startJoining() };
      const client = new ThemisClient({ url: nodes[1]!.url });
      yield await step('move', nodes, async () => {
        // The job outlives its request.
        await cluster.client
          .request('POST', '/api/admin/members', { json, timeoutMs })
          .catch(() => undefined);
        await nodes[1]!.untilReady({ timeoutMs });
        while (
          (await client.request<{ state: string }>('GET', '/api/admin/rebalance')).state !==
          'balanced'
        )
          await sleep(500);
      });
      const first = nodes[0]!;
      await cluster.retire(first);
      rmSync(first.dataFolder, { recursive: true });
      yield await step('checksums after the move', nodes, () => data.verify(client));
      yield await step('backup', nodes, () => runBackupJob(client, '', { full: true }));
      await client.close();
    } finally {
      await cluster.stop();
    }
    rmSync(nodes[0]!.dataFolder, { recursive: true });
    const fresh = await startThemis(context, settings);
    try {
      yield await step('restore', [fresh], () =>
        runBackupJob(fresh.client, '/restore', { namespace: 'default' }),
      );
      yield await step('checksums after the restore', [fresh], () => data.verify(fresh.client));
    } finally {
      await fresh.stop();
    }
  },
};
