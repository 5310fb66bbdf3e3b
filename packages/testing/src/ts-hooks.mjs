// Node module hooks that run this repository's TypeScript files without a build step. They are used by
// the child processes of tests and by developer commands.
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { transform } from 'rolldown/utils';

/** Matches the source files that have a built counterpart, which are all except those in `src/testing`. */
const inBuild = /\/packages\/([^/]+)\/src\/(?!testing\/)(.+)\.ts$/;

/**
 * Resolves an import to the built JavaScript file if there is one. If Node.js runs with the export condition
 * `themis-src`, the TypeScript source is used instead.
 */
export async function resolve(specifier, context, nextResolve) {
  const found = await nextResolve(specifier, context);
  if (context.conditions.includes('themis-src') || !inBuild.test(found.url)) return found;
  const url = found.url.replace(inBuild, '/packages/$1/dist/$2.js');
  if (existsSync(fileURLToPath(url))) return { ...found, url, format: 'module' };
  throw new Error(`${fileURLToPath(url)} is missing: run "npm run build" first`);
}

export async function load(url, context, nextLoad) {
  if (!url.endsWith('.ts')) return nextLoad(url, context);
  const source = await readFile(fileURLToPath(url), 'utf8');
  return { format: 'module', source: await removeTypes(url, source), shortCircuit: true };
}

export async function removeTypes(name, source) {
  const { code, errors } = await transform(name, source, {
    tsconfig: false,
    typescript: { onlyRemoveTypeImports: true },
  });
  if (errors.length > 0) throw errors[0];
  return code;
}
