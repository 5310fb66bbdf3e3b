import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeConfig, startServer, type RunningServer } from '@themisdb/server';
import { freePorts } from '@themisdb/testing/server-process';
import { until } from '@themisdb/testing/until';
import { ThemisClient } from './index.ts';

/** The request timeout. It is short, but leaves enough time for a commit on a busy machine. */
const requestTimeoutMs = 1500;
const folder = mkdtempSync(join(tmpdir(), 'themis-client-import-'));
let servers: RunningServer[];
let urls: string[];

beforeAll(async () => {
  const ports = await freePorts(4);
  urls = ports.slice(0, 2).map((port) => `http://127.0.0.1:${port}`);
  const peers = urls.map((url, n) => `${n + 1}=127.0.0.1:${ports[2 + n]}=${url}`).join(',');
  servers = await Promise.all(
    urls.map((_, n) =>
      startServer(
        makeConfig({
          port: ports[n],
          engine: 'memory',
          data: join(folder, `n${n + 1}`),
          'log-level': 'error',
          'cluster-node': n + 1,
          'cluster-listen': `127.0.0.1:${ports[2 + n]}`,
          'cluster-peers': peers,
          'cluster-heartbeat-ms': '60',
          'cluster-election-ms': '1000',
          'limits.requestTimeoutMs': requestTimeoutMs,
        }),
      ),
    ),
  );
  // Wait until the nodes are ready, because the short request timeout would expire during the first
  // election.
  for (const url of urls) {
    await until(
      async () => (await fetch(`${url}/readyz`)).status,
      (status) => status === 200,
    );
  }
  const client = new ThemisClient({ urls });
  await client.createCollection({ name: 'c' });
  await client.close();
});

afterAll(async () => {
  await Promise.all(servers.map((server) => server.stop({ graceMs: 500 })));
  rmSync(folder, { recursive: true, force: true });
});

/** Streams lines for longer than the request timeout and its grace period. */
async function* slowLines(): AsyncGenerator<Uint8Array> {
  for (let n = 0; n < 5; n++) {
    yield Buffer.from(`{"n":${n}}\n`);
    await new Promise((resolve) => setTimeout(resolve, 0.6 * requestTimeoutMs));
  }
}

test.concurrent.each([0, 1])(
  'an import through node %i may take longer than a request',
  async (n) => {
    const client = new ThemisClient({ url: urls[n]! });
    try {
      const response = await client.collection('c').import(slowLines());
      expect(response).toMatchObject({ lines: 5, created: 5 });
    } finally {
      await client.close();
    }
  },
);
