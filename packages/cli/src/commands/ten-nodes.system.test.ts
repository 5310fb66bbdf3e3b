import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { freePortRange } from '@themisdb/testing/server-process';
import { commandPath } from '../testing/processes.ts';

const page = new URL('../../../../docs/tutorial/one-to-ten-nodes.md', import.meta.url);

/** Returns the shell commands of the tutorial, with free ports and the command line of this checkout. */
async function scriptOfPage(): Promise<string> {
  const base = await freePortRange(22);
  return [...readFileSync(page, 'utf8').matchAll(/^```sh\n(.*?)^```/gms)]
    .map(([, block]) => block)
    .join('')
    .replaceAll(/\b([78])10([01])\b/g, (_, kind, n) => String(base + (kind === '7' ? 11 : 0) + +n))
    .replaceAll('npx themisdb', `'${process.execPath}' '${commandPath}'`);
}

test('one node becomes ten and then six, and no read or write fails', async () => {
  const cwd = mkdtempSync(join(tmpdir(), 'themis-ten-'));
  const shell = spawn('bash', ['-ec', await scriptOfPage()], { cwd, detached: true });
  onTestFinished(() => {
    process.kill(-shell.pid!, 'SIGKILL');
    rmSync(cwd, { recursive: true, force: true, maxRetries: 10 });
  });
  let output = '';
  for (const stream of [shell.stdout, shell.stderr])
    stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const [exitCode] = await once(shell, 'exit');

  expect(exitCode, output).toBe(0);
  const [, writes, failures] = /^ *(\d+) writes, +(\d+) failures$/m.exec(output)!;
  expect(failures, output).toBe('0');
  expect(output).toContain(`"results":[${30_000 + Number(writes)}]`);
  const [grown, shrunk] = output.split(/^ +shard +tokens.*$/m).slice(1);
  expect(grown).toMatch(/shard-001 .* 1, 2, 3, 4, 5, 6, 7, 8, 9, 10$/m);
  expect(grown).toContain('shard-003');
  expect(shrunk).toMatch(/shard-001 .* 1, 2, 3, 4, 5, 6$/m);
}, 900_000);
