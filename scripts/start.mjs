// `npm start`: installs missing dependencies, builds changed sources and starts one node with all roles.
import { spawn } from 'node:child_process';
import { join } from 'node:path';
import {
  build,
  buildConsole,
  buildDocsInBackground,
  checkNode,
  install,
  root,
} from './lib/prepare.mjs';

checkNode();
install();
build();
buildConsole();
buildDocsInBackground();
const child = spawn(
  process.execPath,
  [
    '--disallow-code-generation-from-strings',
    join(root, 'packages/cli/dist/bin/themis.js'),
    'start',
    ...process.argv.slice(2),
  ],
  { stdio: 'inherit', env: { UV_THREADPOOL_SIZE: '8', MALLOC_ARENA_MAX: '2', ...process.env } },
);
// npm forwards SIGTERM only to the shell between itself and this script, so watch for that shell's exit.
const parent = process.ppid;
const watch = setInterval(() => {
  if (process.env.npm_lifecycle_event === 'start' && process.ppid !== parent) forward('SIGTERM');
}, 250);
function forward(signal) {
  clearInterval(watch);
  // A terminal sends Ctrl-C to the server too, and a second signal would abort its graceful shutdown.
  if (signal !== 'SIGINT' || !process.stdin.isTTY) child.kill(signal);
}
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => forward(signal));
child.on('exit', (code, signal) => process.exit(code ?? (signal === null ? 1 : 128)));
