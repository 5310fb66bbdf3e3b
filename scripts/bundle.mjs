// Bundles the `themisdb` command and library with the workspace packages that they import. A server consists of about 1,400
// modules, and loading them one by one would take half the time of a restart. Only pack.mjs bundles the libraries too.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join } from 'node:path';
import { build } from 'rolldown';
import {
  compiled,
  lazyLibraries,
  originalUrls,
  outputOptions,
  serverOnly,
} from './lib/bundling.mjs';

/** Leaves libraries out, and checks that the bundle will load the same version as the importing package. */
const externalLibraries = (dir) => ({
  name: 'external-libraries',
  async resolveId(id, importer) {
    if (isAbsolute(id) || /^(\.|#|node:|@themisdb\/)/.test(id)) return null;
    const [own, bundled] = await Promise.all(
      [importer, join(dir, 'main.js')].map((from) => this.resolve(id, from)),
    );
    if (own?.id !== bundled?.id)
      this.error(`${dirname(importer)} needs another version of ${id} than ${dir} finds`);
    return { id, external: true };
  },
});

async function bundle(dir, input, treeshake = true) {
  const { output } = await build({
    write: false,
    input,
    platform: 'node',
    plugins: [lazyLibraries, originalUrls(dir), externalLibraries(dir)],
    treeshake,
    checks: { pluginTimings: false },
    output: { dir, ...outputOptions },
  });

  // Unchanged files are left alone, because a server may be loading them.
  mkdirSync(dir, { recursive: true });
  for (const { fileName, code } of output) {
    const path = join(dir, fileName);
    if (!existsSync(path) || readFileSync(path, 'utf8') !== code) writeFileSync(path, code);
  }
  for (const name of readdirSync(dir))
    if (!output.some(({ fileName }) => fileName === name)) rmSync(join(dir, name));
}

await bundle(compiled('cli', 'bundle'), {
  main: compiled('cli', 'bin/main.js'),
  'session-process': compiled('server', 'process/sessions/session-process.js'),
});
await bundle(
  compiled('themisdb', 'bundle'),
  { index: compiled('themisdb', 'index.js') },
  { moduleSideEffects: (path, isExternal) => !isExternal && !serverOnly.test(path) },
);
