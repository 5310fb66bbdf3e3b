// Bundles the `themisdb` command and library with the workspace packages that they import. A server consists of about 1,400
// modules, and loading them one by one would take half the time of a restart. Third-party libraries are not bundled.
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, isAbsolute, join, relative, sep } from 'node:path';
import { build } from 'rolldown';
import { root } from './lib/prepare.mjs';

const compiled = (name, path) => join(root, 'packages', name, 'dist', path);

/** This module looks for `child.js` in its own folder, and is meant to find the bundled one. */
const supervisor = compiled('server', 'process/supervised-process.js');

/** Modules locate workers and other files relative to their own URL, so they keep the URL that they had before. */
const originalUrls = {
  name: 'original-urls',
  transform: {
    filter: { code: 'import.meta' },
    handler(code, path) {
      if (path === supervisor || !isAbsolute(path)) return null;
      const other = /import\.meta(?!\.url\b)\S*/.exec(code);
      if (other !== null) this.error(`${path} uses ${other[0]}; use import.meta.url instead`);
      // The packages are siblings in the workspace, but nested in an installation, so Node.js has to find them.
      const [name, , ...inDist] = relative(join(root, 'packages'), path).split(sep);
      const main = `$pathToFileURL($createRequire(import.meta.url).resolve('@themisdb/${name}'))`;
      return `${code.replaceAll('import.meta.url', () => `new URL('${inDist.join('/')}', ${main}).href`)}
        import { createRequire as $createRequire } from 'node:module';
        import { pathToFileURL as $pathToFileURL } from 'node:url';`;
    },
  },
};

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

/** Few programs need these large CommonJS libraries. Each has the default export that stands in for it until it is used. */
const standIns = {
  s2js: `{ s2: lazy(() => load('s2js').s2) }`,
  'snowball-stemmers': `lazy(() => load('snowball-stemmers'))`,
};
const lazyLibraries = {
  name: 'lazy-libraries',
  resolveId: (id) => (Object.hasOwn(standIns, id) ? `\0lazy:${id}` : null),
  load: {
    filter: { id: /lazy:/ },
    // A member becomes an own property when it is first read.
    handler: (id) => `import { createRequire } from 'node:module';
      const load = createRequire(import.meta.url);
      const lazy = (real) => Object.create(new Proxy({}, { get: (_, name, own) => (own[name] = real()[name]) }));
      export default ${standIns[id.split(':')[1]]};`,
  },
};

async function bundle(dir, input, treeshake = true) {
  const { output } = await build({
    write: false,
    input,
    platform: 'node',
    plugins: [lazyLibraries, originalUrls, externalLibraries(dir)],
    treeshake,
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
}

await bundle(compiled('cli', 'bundle'), {
  main: compiled('cli', 'bin/main.js'),
  child: compiled('server', 'process/child.js'),
});
// The library needs little of these packages, whose modules register nothing when they are loaded.
const serverOnly = /packages[\\/](auth|backup|cluster|metadata|pki|server)[\\/]/;
await bundle(
  compiled('themisdb', 'bundle'),
  { index: compiled('themisdb', 'index.js') },
  { moduleSideEffects: (path, isExternal) => !isExternal && !serverOnly.test(path) },
);
