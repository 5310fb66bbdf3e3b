import { byEffort } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { withSqlCluster, type SqlCluster } from './testing/sql-cluster.ts';
import { urlOf, type SimServer } from './world/sim-server.ts';

const seeds = byEffort(1, 2, 30);
const hostsOf = (servers: readonly SimServer[]): string[] => servers.map(({ host }) => host);

const faults: Record<string, (given: SqlCluster) => unknown> = {
  freezes: ({ leader }) => leader.env.scheduler.pause(),
  'cannot send': ({ cluster, leader, followers }) =>
    cluster.network.partition([leader.host], hostsOf(followers), { oneWay: true }),
  'cannot receive': ({ cluster, leader, followers }) =>
    cluster.network.partition(hostsOf(followers), [leader.host], { oneWay: true }),
};

test.each([
  ['freezes', 3],
  ['cannot send', 3],
  // This leader tells its followers when it steps down, so they need no election timeout of their own.
  ['cannot receive', 2],
])(
  'if the leader %s, the writes that other nodes have forwarded to it succeed within %i s',
  async (name, seconds) => {
    for (let seed = 1; seed <= seeds; seed++)
      await withSqlCluster({ seed, ...(seed % 2 === 0 && { shards: 6 }) }, async (given) => {
        const { cluster, followers } = given;
        await cluster.client().createCollection({ name: 'notes' });
        const clients = followers.map(({ id }) =>
          cluster.client({ urls: [urlOf(id)], coalesceWrites: false }),
        );
        const write = (): Promise<unknown> =>
          Promise.all(Array.from({ length: 12 }, (_, n) => clients[n % 2]!.put(`notes/n${n}`, {})));
        await write();
        await cluster.sleep(1000 * cluster.prng.float());
        const startMs = cluster.nowMs;
        faults[name]!(given);
        await write();
        expect.soft(cluster.nowMs - startMs, `seed ${seed}`).toBeLessThan(1000 * seconds);
      });
  },
);
