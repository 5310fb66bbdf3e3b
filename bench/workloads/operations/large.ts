import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import { ThemisClient } from '@themisdb/client';
import { peakMiB } from '../../harness/process-memory.ts';
import { startThemisCluster } from '../../harness/themis-cluster.ts';
import { startThemis } from '../../harness/themis.ts';
import { ours, type Result, type Workload } from '../../harness/workload.ts';
import { runBackupJob } from './backup.ts';

const budgetMiB = 1024;
const timeoutMs = 3 * 3_600_000;

export const large: Workload = {
  name: 'large',
  title:
    'load, index, move, back up and restore far more data than memory; needs 2.5 times --megabytes of disk',
  defaults: { megabytes: 20_000, documentBytes: 4000 },
  async *run(context) {
    const { megabytes, documentBytes } = context;
    const data = new Data(Math.ceil((1e6 * megabytes) / documentBytes), documentBytes);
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

/** Documents with random text, each of which carries its own checksum. */
class Data {
  readonly #rows: number;
  readonly #textBytes: number;
  #total = 0;

  constructor(rows: number, documentBytes: number) {
    this.#rows = rows;
    this.#textBytes = documentBytes - 60;
  }

  async *chunks(): AsyncIterable<Uint8Array> {
    const pool = randomBytes(2 ** 24).toString('base64url');
    for (let n = 0; n < this.#rows;) {
      const lines: string[] = [];
      for (; n < this.#rows && lines.length < 100; n++) {
        const start = (n * 7919) % 2 ** 24;
        const text = pool.slice(start, start + this.#textBytes);
        const sum = crc32(text) >>> 8;
        this.#total += sum;
        lines.push(`{"_key":"k${n}","sum":${sum},"text":"${text}"}\n`);
      }
      yield Buffer.from(lines.join(''), 'latin1');
    }
  }

  /** Adds up the checksums of all records and of all index entries, and recomputes one in a hundred. */
  async verify(client: ThemisClient): Promise<void> {
    const query = <Row>(text: string) =>
      client.query<Row>(`FOR d IN large ${text}`, {}, { timeoutMs });
    for (const filter of [`d.text > ""`, 'd.sum >= 0']) {
      const found = await query(
        `FILTER ${filter} COLLECT AGGREGATE n = COUNT(1), s = SUM(d.sum) RETURN [n, s]`,
      ).all();
      if (found.join() !== [this.#rows, this.#total].join())
        throw new Error(`${filter}: found ${found.join()}`);
    }
    for await (const { sum, text } of query<{ sum: number; text: string }>(
      `FILTER d.sum < ${2 ** 24 / 100} RETURN d`,
    ))
      if (crc32(text) >>> 8 !== sum) throw new Error('a text has changed');
  }
}
