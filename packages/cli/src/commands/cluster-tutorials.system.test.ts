import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { effort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { freePortRange } from '@themisdb/testing/server-process';
import { commandPath } from '../testing/processes.ts';

/** Returns the shell commands of the tutorial, with free ports and the command line of this checkout. */
async function scriptOfPage(name: string): Promise<string> {
  const page = new URL(`../../../../docs/tutorial/${name}.md`, import.meta.url);
  const base = await freePortRange(30);
  return [...readFileSync(page, 'utf8').matchAll(/^```sh\n(.*?)^```/gms)]
    .map(([, block]) => block)
    .join('')
    .replaceAll(/\b([78])[12]0(\d)\b/g, (_, kind, n) => String(base + (kind === '7' ? 11 : 0) + +n))
    .replaceAll('npx themisdb', `'${process.execPath}' '${commandPath}'`);
}

async function outputOfPage(name: string): Promise<string> {
  const cwd = mkdtempSync(join(tmpdir(), 'themis-ten-'));
  const shell = spawn('bash', ['-ec', await scriptOfPage(name)], { cwd, detached: true });
  onTestFinished(() => {
    try {
      process.kill(-shell.pid!, 'SIGKILL');
    } catch {
      // The tutorial has stopped all its processes.
    }
    rmSync(cwd, { recursive: true, force: true, maxRetries: 10 });
  });
  let output = '';
  for (const stream of [shell.stdout, shell.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const [exitCode] = await once(shell, 'exit');

  expect(exitCode, output).toBe(0);
  return output;
}

test(
  'one node becomes ten and then six, and no read or write fails',
  { ...needs('psql', spawnSync('psql', ['--version']).status === 0), timeout: 900_000 },
  async () => {
    const output = await outputOfPage('one-to-ten-nodes');
    const [, writes, pages, failures] = /^ *(\d+) writes, +(\d+) pages, +(\d+) failures$/m.exec(
      output,
    )!;
    expect([pages, failures], output).toEqual([writes, '0']);
    expect(output).toContain(`\n${30_000 + Number(writes)} orders\n`);
    expect(output).toContain(`"statements":["ALTER TABLE orders SET (shard_key = 'tenant')"]`);
    expect(output).toContain('Placement: divided by tenant (orders)');
    expect(output).toContain('Placement: whole on shard-001 (products)');
    const states = output.slice(output.lastIndexOf(' checksum ')).match(/^ +shard-.*$/gm);
    expect(
      states?.every((state) => state.endsWith('sound')),
      output,
    ).toBe(true);
    const [readers, keyed, shrunk] = output.split(/^ +shard +tokens.*$/m).slice(1);
    expect(readers).toMatch(/shard-001 .* 1, 2, 3, 4, 5, 6, 7, 8, 9, 10$/m);
    // The progress that follows the table can name later shards.
    expect(readers).not.toMatch(/^ +shard-002/m);
    expect(keyed).toMatch(/^ +shard-003/m);
    expect(shrunk).toMatch(/shard-001 .* 1, 2, 3, 4, 5, 6$/m);
  },
);

test(
  'tenants move to their regions, and a confined one leaves no copy elsewhere',
  { ...needs('full effort', effort === 'full'), timeout: 900_000 },
  async () => {
    const output = await outputOfPage('regions');
    const [before, after] = output.match(/copies on:.*/g)!;
    expect(before).toMatch(/node[4-9]/);
    expect(after, output).toBe('copies on: node1 node2 node3');
    expect(output).toMatch(/namespace acme +home eu, survive region +shard-\d+ +met/);
  },
);
