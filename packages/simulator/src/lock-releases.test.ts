import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { increment, withSqlCluster } from './testing/sql-cluster.ts';

const lockRow = 'SELECT id FROM t WHERE id = 1 FOR UPDATE';
const tryAdvisory = 'SELECT 1 WHERE pg_try_advisory_xact_lock(7)';

/** Statements that take a lock, that release it, and that return a row only if it is free. */
const cases = [
  ['SELECT pg_advisory_lock(7)', 'SELECT pg_advisory_unlock(7)', tryAdvisory],
  ['SELECT pg_advisory_lock(7)', 'DISCARD ALL', tryAdvisory],
  ['BEGIN; SELECT pg_advisory_xact_lock(7)', 'COMMIT', tryAdvisory],
  [`BEGIN; ${increment(1)}`, 'ROLLBACK', `${lockRow} SKIP LOCKED`],
  [`BEGIN; SAVEPOINT s; ${lockRow}`, 'ROLLBACK TO s', `${lockRow} SKIP LOCKED`],
  [`BEGIN; ${lockRow}`, 'COMMIT', `${lockRow} SKIP LOCKED`],
  [`BEGIN; ${lockRow}`, 'SELECT 1 / 0', `${lockRow} SKIP LOCKED`],
] as const;

test('another node can take a lock as soon as its release has been answered', longTest, () =>
  withSqlCluster({}, async ({ cluster, leader, followers: [follower], connect }) => {
    const other = await connect(leader);
    cluster.network.clog([follower!.host], [leader.host], 100);
    for (const [take, release, probe] of cases) {
      const holder = await connect(follower!);
      await holder.query(take);
      expect((await other.query(probe)).rows, take).toEqual([]);
      await holder.query(release).catch(() => undefined);
      expect((await other.query(probe)).rows, `${take}; ${release}`).toEqual([['1']]);
      holder.close();
    }
  }),
);

test('an unreachable leader delays ROLLBACK only for a second', longTest, () =>
  withSqlCluster({}, async ({ cluster, leader, followers: [follower], connect }) => {
    const holder = await connect(follower!);
    await holder.query(`BEGIN; ${increment(1)}`);
    cluster.network.partition([follower!.host], [leader.host]);
    const startMs = cluster.nowMs;
    await holder.query('ROLLBACK');
    expect(cluster.nowMs - startMs).toBeLessThan(1100);
  }),
);
