import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { promisify } from 'node:util';
import { effort, hasFixedSamples } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { until } from '@themisdb/testing/until';
import { expect, onTestFinished, test } from 'vitest';

const run = promisify(execFile);
const root = join(import.meta.dirname, '../../..');
const isWanted = (effort === 'full' || !hasFixedSamples) && existsSync(join(root, '.git'));

test(
  'an empty project installs the last commit from a git URL',
  { ...needs('a clone, and .ci/run --all or full effort', isWanted), timeout: 1_800_000 },
  async () => {
    const cwd = mkdtempSync(join(tmpdir(), 'themis-git-'));
    onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
    writeFileSync(join(cwd, 'package.json'), '{}');
    await run('npm', ['install', '--prefer-offline', `git+${pathToFileURL(root).href}`], { cwd });
    expect(readdirSync(join(cwd, 'node_modules')).filter((name) => name[0] !== '.')).toEqual([
      'themisdb',
    ]);
    const program = `const db = await (await import('themisdb')).open('data');
      console.log(JSON.stringify((await db.sql('SELECT 1 AS n')).rows));
      await db.close();`;
    const { stdout } = await run(process.execPath, ['--input-type=module', '-e', program], { cwd });
    expect(stdout).toBe('[{"n":1}]\n');

    const server = spawn(join(cwd, 'node_modules/.bin/themisdb'), ['start', '--port', '0'], {
      cwd,
    });
    const ended = once(server, 'exit');
    onTestFinished(async () => void (server.kill() && (await ended)));
    let output = '';
    server.stdout.on('data', (text) => (output += String(text)));
    const url = await until(() => /http:\/\/127\.0\.0\.1:\d+/.exec(output)?.[0]);
    for (const page of ['ui', 'docs'])
      expect(await (await fetch(`${url}/${page}/`)).text()).toContain('<script');
  },
);
