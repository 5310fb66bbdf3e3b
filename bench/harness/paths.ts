import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

const benchFolder = dirname(createRequire(import.meta.url).resolve('@themisdb/bench/package.json'));

/** Resolves a path relative to `bench/`, whether this code runs from its sources or from `dist/`. */
export function benchPath(path: string): string {
  return join(benchFolder, path);
}
