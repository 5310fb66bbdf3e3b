import type { Plugin } from 'vite';

const id = 'virtual:aql-functions';

/**
 * Provides the AQL function signatures and documentation as data, so the console need not bundle the
 * query engine.
 */
export function aqlFunctions(): Plugin {
  return {
    name: 'themis-aql-functions',
    resolveId: (source) => (source === id ? `\0${id}` : undefined),
    async load(source) {
      if (source !== `\0${id}`) return undefined;
      const { functionTable } = await import('@themisdb/expression');
      const functions = [...functionTable].map(([name, { signature, summary }]) => ({
        name,
        signature,
        summary,
      }));
      return `export const functions = ${JSON.stringify(functions)};`;
    },
  };
}
