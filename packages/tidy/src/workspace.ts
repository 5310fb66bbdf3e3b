import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';

export const root: string = fileURLToPath(new URL('../../..', import.meta.url));

export interface Manifest {
  readonly name: string;
  readonly dependencies?: Readonly<Record<string, string>>;
  readonly devDependencies?: Readonly<Record<string, string>>;
  readonly peerDependencies?: Readonly<Record<string, string>>;
  readonly optionalDependencies?: Readonly<Record<string, string>>;
}

/** The checks ask about the same files thousands of times. */
function memoized<Result>(compute: (key: string) => Result): (key: string) => Result {
  const results = new Map<string, Result>();
  return (key) => {
    if (!results.has(key)) results.set(key, compute(key));
    return results.get(key)!;
  };
}

export const readJson: (path: string) => unknown = memoized((path): unknown =>
  JSON.parse(read(path)),
);
const namesIn = memoized((folder) => readdirSync(join(root, folder)));

export function packageNames(): string[] {
  return namesIn('packages').filter((name) =>
    existsSync(join(root, 'packages', name, 'package.json')),
  );
}

/** Lists the end-user apps, which are bundled and built separately from the packages. */
export function appNames(): string[] {
  return namesIn('apps');
}

/** Where a package or an app lives. */
export function folderOf(name: string): string {
  return appNames().includes(name) ? `apps/${name}` : `packages/${name}`;
}

export function manifest(name: string): Manifest {
  return readJson(`${folderOf(name)}/package.json`) as Manifest;
}

const skipped = new Set(['node_modules', 'dist', '.git', 'target', '.cache', '.rspress', 'site']);
/** The default data folder of a server started in the repository. */
const dataFolder = join(root, 'data');

/** Lists the files under `folder` whose names `keep` accepts, as paths relative to the repository. */
export function files(folder: string, keep: (name: string) => boolean): string[] {
  const start = join(root, folder);
  if (!existsSync(start)) return [];
  const out: string[] = [];
  const walk = (at: string): void => {
    for (const entry of readdirSync(at, { withFileTypes: true })) {
      const path = join(at, entry.name);
      if (skipped.has(entry.name) || path === dataFolder) continue;
      if (entry.isDirectory()) walk(path);
      else if (keep(entry.name)) out.push(relative(root, path));
    }
  };
  walk(start);
  return out.sort();
}

export function read(path: string): string {
  return readFileSync(join(root, path), 'utf8');
}

/** Test files, and the folders of helpers that only tests use. */
export function isTest(path: string): boolean {
  return /\.(test|test-d)\.tsx?$/.test(path) || path.includes('/src/testing/');
}

export interface Import {
  readonly from: string;
  readonly specifier: string;
  readonly typeOnly: boolean;
}

const statement =
  /^\s*(?:import|export)\s+(type\s+)?(?:[^'"`;]*?\s+from\s+)?['"]([^'"]+)['"]|\bimport\(\s*['"]([^'"]+)['"]\s*\)/gm;

export const importsOf: (path: string) => Import[] = memoized((path) =>
  [...read(path).matchAll(statement)].map((match) => ({
    from: path,
    specifier: (match[2] ?? match[3])!,
    typeOnly: match[1] !== undefined,
  })),
);

/** Returns the package name of an import specifier such as `@scope/name/sub` or `name/sub`. */
export function packageOf(specifier: string): string {
  return specifier
    .split('/')
    .slice(0, specifier.startsWith('@') ? 2 : 1)
    .join('/');
}
