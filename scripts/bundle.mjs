// Bundles the compiled `themisdb` command with the workspace packages that it imports. A server consists of about 1,400
// modules, and loading them one by one would take half the time of a restart. Third-party libraries are not bundled.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, sep } from 'node:path';
import { build } from 'rolldown';
import { root } from './lib/prepare.mjs';

const compiled = (name, path) => join(root, 'packages', name, 'dist', path);
const dir = compiled('cli', 'bundle');
const input = {
  main: compiled('cli', 'bin/main.js'),
  child: compiled('server', 'process/child.js'),
};
/** This module looks for `child.js` in its own folder, and is meant to find the bundled one. */
const supervisor = compiled('server', 'process/supervised-process.js');

/** Modules locate workers and other files relative to their own URL, so they keep the URL that they had before. */
const originalUrls = {
  name: 'original-urls',
  transform: {
    filter: { code: 'import.meta' },
    handler(code, path) {
      if (path === supervisor) return null;
      const other = /import\.meta(?!\.url\b)\S*/.exec(code);
      if (other !== null) this.error(`${path} uses ${other[0]}; use import.meta.url instead`);
      const original = JSON.stringify(relative(dir, path).replaceAll(sep, '/'));
      return code.replaceAll('import.meta.url', `new URL(${original}, import.meta.url).href`);
    },
  },
};

/** Leaves libraries out, and checks that the bundle will load the same version as the importing package. */
const externalLibraries = {
  name: 'external-libraries',
  async resolveId(id, importer) {
    if (isAbsolute(id) || /^(\.|#|node:|@themisdb\/)/.test(id)) return null;
    const [own, bundled] = await Promise.all(
      [importer, join(dir, 'main.js')].map((from) => this.resolve(id, from)),
    );
    if (own?.id !== bundled?.id)
      this.error(`${dirname(importer)} needs another version of ${id} than packages/cli finds`);
    return { id, external: true };
  },
};

const { output } = await build({
  write: false,
  input,
  platform: 'node',
  plugins: [originalUrls, externalLibraries],
  checks: { pluginTimings: false },
  output: { dir, chunkFileNames: '[name].js', comments: false, keepNames: true },
});

// Unchanged files are left alone, because a server may be loading them.
mkdirSync(dir, { recursive: true });
for (const { fileName, code } of output) {
  const path = join(dir, fileName);
  if (!existsSync(path) || readFileSync(path, 'utf8') !== code) writeFileSync(path, code);
}
for (const name of readdirSync(dir))
  if (!output.some(({ fileName }) => fileName === name)) rmSync(join(dir, name));
