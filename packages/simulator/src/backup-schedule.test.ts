import { MemoryBackups } from '@themisdb/backup/testing';
import type { BackupJob, BackupStatus } from '@themisdb/protocol';
import { longTest } from '@themisdb/testing/effort';
import { expect, test } from 'vitest';
import { withSqlCluster } from './testing/sql-cluster.ts';

const path = '/api/admin/backups';
const hourMs = 3_600_000;

test(
  'after the clock was ahead, backups continue, and the status and a restore name the problem',
  longTest,
  () => {
    const { repository } = new MemoryBackups();
    const machine = { openBackups: () => repository };
    return withSqlCluster({ nodes: 1, machine }, async ({ cluster, leader, connect }) => {
      const client = cluster.client();
      const status = (): Promise<BackupStatus> => client.request('GET', `${path}/status`);
      const sql = await connect(leader);
      const change = async (n: number): Promise<number> => {
        await sql.query(`UPDATE t SET n = ${n}`);
        await cluster.sleep(6000);
        return (await status()).now_ms - 3000;
      };
      const restored = async (as: string, to_ms?: number): Promise<string> => {
        const json = { namespace: 'default', collection: 't', as, to_ms };
        let job = await client.request<BackupJob>('POST', `${path}/restore`, { json });
        for (; job.state === 'running'; await cluster.sleep(100))
          job = await client.request<BackupJob>('GET', `${path}/jobs/${job.id}`);
        return job.error?.message ?? String((await sql.query(`SELECT max(n) FROM ${as}`)).rows);
      };
      const json = { every_ms: 2000, full_every_ms: 5000 };
      await client.request('PUT', `${path}/schedule`, { json });
      const beforeMs = await change(1);
      leader.env.clock.jump(3 * hourMs);
      await change(2);
      leader.env.clock.jump(-3 * hourMs);
      await change(3);

      const earlier = await repository.list();
      const afterMs = await change(4);
      const later = await repository.list();
      expect(later.length).toBeGreaterThan(earlier.length);
      expect(later.some(({ from_ms, backups }) => from_ms > afterMs && backups > 1)).toBe(true);
      const { failure, due_ms, now_ms } = await status();
      expect(failure?.message).toContain('the clock has been ahead');
      expect(due_ms).toBeLessThan(now_ms + hourMs);
      expect(await restored('latest')).toBe('4');
      expect(await restored('earlier', beforeMs)).toBe('1');
      expect(await restored('unclear', afterMs)).toContain('cannot be identified');
    });
  },
);
