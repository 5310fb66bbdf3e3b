import type { ChainSummary } from '@themisdb/server/backups';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ThemisClient } from '@themisdb/client';
import { longTest } from '@themisdb/testing/effort';
import { expect, onTestFinished, test } from 'vitest';
import { startTestCli } from '../testing/cli.ts';

test(
  'schema changes continue the chain, and a restore to a time that no chain covers is refused',
  longTest,
  async () => {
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
      ['INSERT INTO t VALUES (2)', 'ALTER TABLE t ALTER n TYPE text'],
    ]) {
      for (const text of statements) await client.sql(text);
      await cli.run(['backup', 'run']);
    }
    await cli.run(['backup', 'run', '--full']);
    const { chains } = await client.request<{ chains: ChainSummary[] }>(
      'GET',
      '/api/admin/backups',
    );
    expect(chains.map(({ backups }) => backups)).toEqual([3, 1]);
    const to = new Date(chains[1]!.from_ms - 1).toISOString();
    const refused = await cli.run(['restore', '-c', 't', '--as', 'u', '--to', to]);
    expect(refused).toMatchObject({
      code: 1,
      err: expect.stringContaining('does not have the changes'),
    });
    const [, covered] = /give the time (\S+Z)/.exec(refused.err)!;
    await cli.run(['restore', '-c', 't', '--as', 'u', '--to', covered!]);
    expect((await cli.run(['jobs'])).out).toMatch(
      /restore-\d+ .* done +100 % +restore default\/t as u\n[^]*backup-\d+ .* take a full backup/,
    );
    expect((await cli.run(['jobs', '--cancel', 'backup-1'])).out).toContain('done');
    expect((await cli.run(['jobs', '--cancel', 'index-1'])).err).toContain(
      'there is no job "index-1"',
    );
  },
);
