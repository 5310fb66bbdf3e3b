import { freePortRange } from '@themisdb/testing/server-process';
import { describe, expect, test } from 'vitest';
import { needsChromium, useConsole } from './fixture.ts';

describe('a node with a region', needsChromium, () => {
  const it = useConsole();
  const post = (path: string, json: object = {}): Promise<unknown> =>
    it.client.request('POST', `/api/admin/${path}`, { json });

  test('the Shards page says why a placement policy waits, and when it is met', async () => {
    const address = `127.0.0.1:${await freePortRange(1)}`;
    await post('nodes', { id: 1, address, url: it.url, region: 'eu' });
    await post('rebalance/pause');
    await post('placement', { shard_key: 4711, home: 'eu' });
    const row = (await it.open('/shards')).getByRole('row', { name: /^Shard key 4711 eu/ });
    expect(await row.textContent()).toContain('moves are paused');
    await post('rebalance/resume');
    await row.filter({ hasText: /shard-002\s*met/ }).waitFor();
  });
});
