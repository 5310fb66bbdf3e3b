import { configDefaults, defineConfig } from 'vitest/config';
import usual from './vitest.config.ts';

// Tests that take too long for `npm test`. Most start several processes, so they run one at a time.
export default defineConfig({
  ...usual,
  test: {
    ...usual.test,
    include: ['{packages,apps,examples,conformance,bench,tests,tools}/**/*.slow.test.ts'],
    exclude: configDefaults.exclude,
    maxWorkers: 1,
  },
});
