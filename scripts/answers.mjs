// `npm run answers -- FOLDER`: starts examples/answers, with a database in memory unless DATABASE_URL is set.
import { existsSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, checkNode, install, root, run } from './lib/prepare.mjs';

const load = (path) => import(pathToFileURL(join(root, path)).href);
const cwd = join(root, 'examples/answers');

checkNode();
if (
  !existsSync(join(cwd, 'node_modules/.package-lock.json')) &&
  run('npm', ['ci', '--loglevel=error'], { cwd }) !== 0
)
  process.exit(1);
if (process.env.DATABASE_URL === undefined) {
  install();
  build();
  const { makeConfig, startServer } = await load('packages/server/dist/index.js');
  const { port } = await startServer(
    makeConfig({ port: 0, engine: 'memory', 'log-level': 'error' }),
  );
  process.env.DATABASE_URL = `postgres://postgres@127.0.0.1:${port}/postgres`;
  console.log(`The database is at ${process.env.DATABASE_URL}`);
}
process.argv[2] = resolve(
  process.env.INIT_CWD ?? '.',
  process.argv[2] ?? join(root, 'docs/how-to'),
);
await load('examples/answers/src/main.js');
