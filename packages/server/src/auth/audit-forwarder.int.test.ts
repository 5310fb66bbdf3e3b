import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { silentLog } from '@themisdb/base';
import { longTest } from '@themisdb/testing/effort';
import { expect, onTestFinished, test } from 'vitest';
import { until } from '@themisdb/testing/until';
import { makeConfig } from '../config/config.ts';
import { startServer } from '../server.ts';
import { root } from '../testing/hidden-collection.ts';
import { testClient, type TestClient } from '../testing/test-server.ts';

test(
  'a collector receives the whole log, across its own outage and a server restart',
  longTest,
  async () => {
    const folder = mkdtempSync(join(tmpdir(), 'themis-forward-'));
    const taken: { line: string; event: string }[] = [];
    const collector = createServer((request, response) => {
      void text(request).then(
        (body) => {
          const isKnown = request.headers.authorization === 'Bearer right';
          if (isKnown)
            taken.push(
              ...body
                .trim()
                .split('\n')
                .map((one) => JSON.parse(one)),
            );
          response.writeHead(isKnown ? 200 : 401).end();
        },
        () => undefined,
      );
    });
    await once(collector.listen(0, '127.0.0.1'), 'listening');
    onTestFinished(() => {
      collector.close();
      rmSync(folder, { recursive: true });
    });
    const config = makeConfig({
      port: 0,
      data: join(folder, 'data'),
      'limits-password-cost': 10,
      'audit-url': `http://127.0.0.1:${(collector.address() as AddressInfo).port}`,
      'audit-authorization-file': join(folder, 'token'),
    });
    const serve = async (
      token: string,
      work: (client: TestClient) => Promise<void>,
    ): Promise<void> => {
      writeFileSync(config.audit.authorizationFile, `Bearer ${token}\n`);
      const server = await startServer(config, { log: silentLog });
      try {
        await work(testClient(server.url));
      } finally {
        await server.stop();
      }
    };

    await serve('right', async (client) => {
      const json = {
        name: 'root',
        password: 'correct horse',
        grants: [{ role: 'admin', namespaces: ['*'] }],
      };
      await client.send('POST', '/api/admin/users', { json });
      await until(
        () => client.send('GET', '/metrics', { headers: root }),
        ({ text }) => text.includes('themis_audit_unsent_entries 0'),
        { pauseMs: 100 },
      );
    });
    await serve('wrong', async (client) => {
      for (const query of ['RETURN my secret', 'RETURN your secret'])
        await client.send('POST', '/query/aql', { json: { query }, headers: root });
      const json = { user: 'root', password: 'a secret guess' };
      while ((await client.send('POST', '/auth/login', { json })).status !== 429);
    });
    const log = readFileSync(join(config.data, 'audit/log.jsonl'), 'utf8').trim().split('\n');
    await serve('right', async () => {
      await until(
        () => taken.at(-1)?.line,
        (line) => line === log.at(-1),
      );
    });

    expect([...new Set(taken.map(({ line }) => line))]).toEqual(log);
    expect(taken.filter(({ event }) => event === 'ACCESS_CHANGED')).toHaveLength(1);
    for (const entry of [
      { event: 'INPUT_REFUSED', code: 'AQL_PARSE', node: 1, times: 2 },
      { event: 'RATE_LIMITED', address: '127.0.0.1' },
    ])
      expect(taken).toContainEqual(expect.objectContaining(entry));
    expect(log.join()).not.toContain('secret');
  },
);

test.each(['http://logs.example.com', 'https://a:b@logs.example.com', 'logs'])(
  '%s is not a valid audit log address',
  (url) => {
    expect(() => makeConfig({ 'audit-url': url })).toThrow(/must be an https address/);
  },
);
