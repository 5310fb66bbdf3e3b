import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { awaitLeader, makeServerCluster } from '@themisdb/testing/server-cluster';
import { expect, test } from 'vitest';
import { installed } from './programs.ts';

const isRun = effort === 'full' && existsSync(`${installed}/node/node_modules/pg-boss`);

test(
  'pg-boss loses no job when a leader is killed',
  { ...needs('full effort and pg-boss', isRun), timeout: 300_000 },
  async ({ onTestFinished }) => {
    const folder = mkdtempSync(join(tmpdir(), 'themis-queue-'));
    const nodes = await makeServerCluster({ folder, nodes: 3, config: { 'cluster.shards': 3 } });
    onTestFinished(async () => {
      await Promise.all(nodes.map((node) => node.kill()));
      rmSync(folder, { recursive: true, force: true });
    });
    for (const node of nodes) node.start();
    await Promise.all(nodes.map((node) => node.untilReady({ timeoutMs: 120_000 })));
    const leader = await awaitLeader(nodes);
    const DATABASE_URL = `postgres://postgres@${new URL(nodes[(leader + 1) % 3]!.url).host}/postgres`;
    const task = spawn(
      process.execPath,
      [join(import.meta.dirname, '../tasks/queue-failover.mjs')],
      { env: { PROGRAMS: installed, DATABASE_URL }, stdio: ['ignore', 'pipe', 'inherit'] },
    );
    onTestFinished(() => void task.kill());
    const lines: string[] = [];
    for await (const line of createInterface(task.stdout)) {
      lines.push(line);
      if (line === 'halfway') await nodes[leader]!.kill();
    }
    expect(lines.slice(1)).toEqual(['halfway', 'lost 0']);
  },
);
