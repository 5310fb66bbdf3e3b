import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import type { BackupStatus } from '@themisdb/protocol';
import { expect, onTestFinished, test } from 'vitest';
import { startTestCli } from '../testing/cli.ts';

test('the status lists the periods that cannot be restored, and a restore into one warns', async () => {
  const target = mkdtempSync(join(tmpdir(), 'themis-gaps-'));
  const cli = await startTestCli({ 'backup-target': target });
  const client = new ThemisClient({ url: cli.url });
  onTestFinished(async () => {
    await client.close();
    await cli.stop();
    rmSync(target, { recursive: true });
  });
  for (const statements of [
    ['CREATE TABLE t (n int)'],
    ['INSERT INTO t VALUES (1)', 'TRUNCATE t'],
    ['ALTER TABLE t RENAME n TO m'],
  ]) {
    for (const text of statements) await client.sql(text);
    await cli.run(['backup', 'run']);
  }
  // With a schedule, one chain reaches the start of the next.
  await cli.run(['backup', 'schedule', '--every', '1h']);
  await cli.run(['backup', 'run', '--full']);
  const { out } = await cli.run(['backup', 'status']);
  expect(out.replace(/\d{4}-\S+Z/g, 'T').match(/^Cannot.*/gm)).toEqual([
    'Cannot be restored: default/t from T to T, because it was dropped or truncated before its writes were backed up',
    'Cannot be restored: all data from T to T, because default/t was rewritten',
  ]);
  const { gaps } = await client.request<BackupStatus>('GET', '/api/admin/backups/status');
  const to = new Date(gaps[1]!.to_ms! - 1).toISOString();
  expect((await cli.run(['restore', '-c', 't', '--as', 'u', '--to', to])).err).toContain(
    'does not have the changes',
  );
});
