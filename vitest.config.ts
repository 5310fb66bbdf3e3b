import { configDefaults, defineConfig } from 'vitest/config';

// Packages are tested from their sources: the private `themis-src` export condition leads there.
// Node gets this list too, so with `import` in it a library's `require` would be given ES modules.
const conditions = ['themis-src', 'node', 'module', 'default'];

export default defineConfig({
  resolve: { conditions },
  ssr: { resolve: { conditions, externalConditions: ['node', 'import', 'default'] } },
  test: {
    include: [
      'packages/*/src/**/*.test.ts',
      'apps/*/src/**/*.test.ts',
      'examples/src/**/*.test.ts',
      'conformance/**/*.test.ts',
      'bench/**/*.test.ts',
      'tools/**/*.test.ts',
    ],
    // `npm run test:slow` runs these.
    exclude: [...configDefaults.exclude, '**/*.slow.test.ts'],
    pool: 'forks',
    maxWorkers: 2,
    // The files of a worker share its modules: loading them anew for each file took half of the time.
    isolate: false,
    // Transformed sources are kept between runs, in node_modules.
    experimental: { fsModuleCache: true },
    // The shipped start command forbids it too: a database evaluates strangers' text.
    execArgv: ['--disallow-code-generation-from-strings'],
    // Ends what hangs. A slow machine never comes near it, so single tests name no time of their own.
    testTimeout: 300_000,
    hookTimeout: 300_000,
  },
});
