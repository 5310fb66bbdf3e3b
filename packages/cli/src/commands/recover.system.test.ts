import { silentLog } from '@themisdb/base';
import { makeConfig, startServer } from '@themisdb/server';
import { freePorts } from '@themisdb/testing/server-process';
import { expect, onTestFinished, test } from 'vitest';
import { startTestCli } from '../testing/cli.ts';

test('recover asks first, and then leaves a working cluster of the survivor', async () => {
  const ports = await freePorts(6);
  const peers = [0, 1, 2].map(
    (n) => `${n + 1}=127.0.0.1:${ports[n + 3]}=http://127.0.0.1:${ports[n]}`,
  );
  const settingsOf = (n: number): Record<string, string | number> => ({
    port: ports[n]!,
    engine: 'memory',
    'cluster-node': n + 1,
    'cluster-listen': `127.0.0.1:${ports[n + 3]}`,
    'cluster-peers': peers.join(),
    'cluster-shards': 2,
  });
  const cli = await startTestCli(settingsOf(0));
  onTestFinished(() => cli.stop());
  const others = await Promise.all(
    [1, 2].map((n) => startServer(makeConfig(settingsOf(n)), { log: silentLog })),
  );
  const patiently = { timeout: 100_000, interval: 200 };
  const doctor = async (): Promise<string> => (await cli.run(['doctor'])).out;
  await expect.poll(doctor, patiently).toContain('No problems found');
  for (const server of others) await server.stop({ graceMs: 1000 });

  const recover = ['recover', '--lost', '2', '3'];
  await expect
    .poll(async () => (await cli.run([...recover, '--dry-run'])).out, patiently)
    .toMatch(/shard-002 +1, 2, 3 +node 1/);
  expect((await cli.run(recover, 'yes\n')).err).toContain('nothing was changed');
  expect((await cli.run(recover, 'accept data loss\n')).out).toMatch(
    /shard-002[^]*The cluster has recovered/,
  );
  await expect.poll(doctor, patiently).toContain('1 of 1 node up, 2 of 2 shards with a leader');
});
