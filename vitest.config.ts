import { resolve } from 'node:path';
import { configDefaults, defineConfig } from 'vitest/config';

// The private `themis-src` export condition makes tests use the packages' sources. `import` and `module` are omitted
// because Node.js also receives this list, and would then resolve a library's `require` to ES modules.
const conditions = ['themis-src', 'node', 'default'];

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
      'tests/**/*.test.ts',
      'tools/**/*.test.ts',
    ],
    // `npm run test:slow`, `test:deploy` and `test:operations` run these.
    exclude: [...configDefaults.exclude, '**/*.{slow,deploy,operations}.test.ts'],
    pool: 'forks',
    maxWorkers: 2,
    // Test files in a worker share modules, because reloading them for each file took half of the run time.
    isolate: false,
    // Transformed sources are kept between runs, in node_modules.
    experimental: { fsModuleCache: true },
    // The servers and commands that tests start share their compiled code.
    env: { NODE_COMPILE_CACHE: resolve(import.meta.dirname, 'node_modules/.cache/compiled') },
    // The production server uses this flag too, because a database evaluates untrusted input.
    execArgv: ['--disallow-code-generation-from-strings'],
    // This timeout only ends tests that hang. It is far above what a slow machine needs, so tests do not
    // set their own.
    testTimeout: 300_000,
    hookTimeout: 300_000,
  },
});
