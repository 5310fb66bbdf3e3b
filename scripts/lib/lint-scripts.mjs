// Checks the scripts and tools that belong to no client and no package's build. `exempt-scripts.txt` lists those that are older than the checks.
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from './prepare.mjs';
import { condaProgram, ruff, runIn, sourceFiles } from './tools.mjs';

const shellcheckVersion = '0.11.0';

/** @param {string[]} files */
function checkJavaScript(files) {
  const compiler = ['node_modules/typescript/bin/tsc', '--ignoreConfig', '--pretty', 'false'];
  const options = ['--allowJs', '--checkJs', '--noEmit', '--skipLibCheck', '--strict', 'false'];
  const platform = ['--module', 'nodenext', '--target', 'esnext', '--types', 'node'];
  const args = [...compiler, ...options, ...platform, ...files];
  const { stdout, error } = spawnSync(process.execPath, args, { cwd: root, encoding: 'utf8' });
  if (error) throw error;
  // The compiler also reports on the exempt files that these import.
  const errors = stdout
    .split(/\n(?! )/)
    .filter((text) => text.startsWith('error') || files.includes(text.split('(')[0]));
  if (errors.length > 0) throw new Error(['checkJs failed', ...errors].join('\n'));
}

/** @type {[pathspecs: string[], check: (files: string[]) => void][]} */
const languages = [
  [['*.js', '*.mjs', '*.cjs'], checkJavaScript],
  [
    ['*.sh', '.ci/run'],
    (files) => {
      const options = ['--severity=warning', '--shell=bash'];
      runIn('.', condaProgram('shellcheck', shellcheckVersion), ...options, ...files);
    },
  ],
  [['*.py'], (files) => ruff('.', 'check', '--quiet', '--isolated', '--no-cache', ...files)],
  [
    ['*.go'],
    (files) => {
      for (const folder of new Set(files.map(dirname))) runIn(folder, 'go', 'vet', '.');
    },
  ],
];

export function lintScripts() {
  const exempt = readFileSync(join(root, 'scripts/lib/exempt-scripts.txt'), 'utf8').split('\n');
  for (const [pathspecs, check] of languages) {
    const files = sourceFiles(...pathspecs, ':!clients').filter((file) => !exempt.includes(file));
    if (files.length > 0) check(files);
  }
}
