import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { needs } from '@themisdb/testing/needs';
import { expect, onTestFinished, test } from 'vitest';

// This npm leaves an installation that looks complete, and the first time kills the script that has started it.
const npm = `#!/bin/sh
mkdir -p node_modules
cp package-lock.json node_modules/.package-lock.json
echo "$1" >> calls
[ "$(wc -l < calls)" -gt 1 ] || kill -9 $PPID
`;

test(
  'an interrupted installation is repeated once',
  needs('sh', process.platform !== 'win32'),
  () => {
    const root = mkdtempSync(join(tmpdir(), 'themis-steps-'));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const tool = join(root, 'tools/site');
    mkdirSync(tool, { recursive: true });
    cpSync(join(import.meta.dirname, '../../../scripts/lib'), join(root, 'scripts/lib'), {
      recursive: true,
    });
    writeFileSync(join(root, 'npm'), npm, { mode: 0o755 });
    writeFileSync(join(tool, 'package-lock.json'), '{ "packages": {} }');
    writeFileSync(join(tool, 'build.mjs'), '');
    const script = './scripts/lib/prepare.mjs';
    const program = "import(process.argv[1]).then(({ runTool }) => runTool('site'))";
    const env = { ...process.env, PATH: root + delimiter + process.env['PATH']! };
    const run = (): number | null =>
      spawnSync(process.execPath, ['-e', program, script], { cwd: root, env }).status;
    expect([run(), run(), run()]).toEqual([null, 0, 0]);
    expect(readFileSync(join(tool, 'calls'), 'utf8')).toBe('ci\nci\n');
  },
);
