import { existsSync, readFileSync } from 'node:fs';
import { dirname, resolve, sep } from 'node:path';
import type { Plugin } from 'vitest/config';

/**
 * Resolves the imports of tests to the compiled packages, which Node.js loads directly. That saves a second
 * compilation, and the getter through which vitest reads each imported name.
 */
export function loadBuild(): Plugin {
  return {
    name: 'load-build',
    enforce: 'pre',
    config: () => ({ test: { server: { deps: { external: [/\/packages\/[^/]+\/dist\//] } } } }),
    resolveId(specifier, importer) {
      const source = sourceOf(specifier, importer)?.replaceAll(sep, '/');
      if (source === undefined || !source.endsWith('.ts') || !existsSync(source)) return undefined;
      const built = source.replace(/(\/packages\/[^/]+)\/src\/(.+)\.ts$/, '$1/dist/$2.js');
      // Tests and most of their helpers are not compiled.
      return existsSync(built) ? built : source;
    },
  };
}

function sourceOf(specifier: string, importer: string | undefined): string | undefined {
  if (specifier.startsWith('.')) return importer && resolve(dirname(importer), specifier);
  const [, name, subpath] = /^@themisdb\/([^/]+)(.*)$/.exec(specifier) ?? [];
  const manifest = resolve(import.meta.dirname, `../../packages/${name}/package.json`);
  if (name === undefined || !existsSync(manifest)) return undefined;
  const { exports } = JSON.parse(readFileSync(manifest, 'utf8')) as {
    exports: Record<string, { 'themis-src'?: string }>;
  };
  const source = exports[`.${subpath}`]?.['themis-src'];
  return source && resolve(dirname(manifest), source);
}
