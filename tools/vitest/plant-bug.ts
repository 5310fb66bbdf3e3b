import type { Plugin } from 'vitest/config';
import { applyEdits, type Edit } from '../../packages/simulator/src/bugs/planted-bug.ts';

/** Patches sources as they are loaded, so that `npm run sim:bugs` can check that a test notices. */
export function plantBug(json: string): Plugin {
  const edits = JSON.parse(json) as Edit[];
  return {
    name: 'plant-bug',
    enforce: 'pre',
    // The other sources come from the cache of transformed modules.
    configureVitest: ({ experimental_defineCacheKeyGenerator: defineKey }) =>
      defineKey(({ id }) => (edits.some(({ file }) => id.endsWith(file)) ? false : undefined)),
    transform: (source, path) => applyEdits(edits, path, source),
  };
}
