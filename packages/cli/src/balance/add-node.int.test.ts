import { silentLog } from '@themisdb/base';
import { makeConfig, startServer } from '@themisdb/server';
import { expect, onTestFinished, test } from 'vitest';
import type { Terminal } from '../terminal.ts';
import { findNode } from './add-node.ts';

test('a router is not mistaken for the node behind it', async () => {
  const flags = {
    port: 0,
    roles: 'router',
    'cluster-node': 6,
    'cluster-peers': '1=127.0.0.1:1=http://127.0.0.1:2',
  };
  const router = await startServer(makeConfig(flags), { log: silentLog });
  onTestFinished(() => router.stop());
  const found = findNode({ nodes: [] }, { endpoint: router.url }, { variables: {} } as Terminal);
  await expect(found).rejects.toThrow(/is a router/);
});
