import { afterAll, beforeAll, expect, test } from 'vitest';
import { silentLog } from '@themisdb/base';
import type { AccessRequest } from '@themisdb/database';
import { makeConfig } from '../../config/config.ts';
import { startServer, type RunningServer } from '../../server.ts';
import { testClient } from '../../testing/test-server.ts';
import { routes } from '../routes/index.ts';

const asked: AccessRequest[] = [];
let server: RunningServer;
beforeAll(async () => {
  server = await startServer(makeConfig({ port: 0, engine: 'memory' }), {
    log: silentLog,
    isAllowed(_, need) {
      asked.push(need);
      return false;
    },
  });
});
afterAll(() => server.stop());

test('every route checks its permission before anything else', async () => {
  const client = testClient(server.url);
  for (const { method, path, permission, body: spec } of routes) {
    if (permission === 'public') continue;
    const url = path.replaceAll(/\{\w+\}/g, 'x');
    const headers = { 'x-themis-namespace': 'shop' };
    const body = spec === undefined ? {} : { body: 'no JSON' };
    const response = await client.send(method, url, { headers, ...body });
    expect([response.status, response.code], `${method} ${path}`).toEqual([
      403,
      'PERMISSION_DENIED',
    ]);
    expect(asked.pop()).toEqual({ permission, namespace: 'shop' });
  }
});
