import { configDefaults, defineConfig } from 'vitest/config';
import usual from './vitest.config.ts';

// Builds the image, and runs the Helm chart and the Compose files on it. See tests/deploy/README.md.
export default defineConfig({
  ...usual,
  test: {
    ...usual.test,
    include: ['tests/deploy/*.deploy.test.ts'],
    exclude: configDefaults.exclude,
    globalSetup: 'tests/deploy/build-image.ts',
    maxWorkers: 1,
    testTimeout: 900_000,
  },
});
