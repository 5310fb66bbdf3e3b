import { configDefaults, defineConfig } from 'vitest/config';
import usual from './vitest.config.ts';

// Follows the how-to pages, and causes the fault of every alert. See tests/operations/README.md.
export default defineConfig({
  ...usual,
  test: {
    ...usual.test,
    include: ['tests/operations/*.operations.test.ts'],
    exclude: configDefaults.exclude,
    maxWorkers: 1,
    testTimeout: 600_000,
  },
});
