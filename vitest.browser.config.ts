import { defineConfig, mergeConfig } from 'vitest/config';
import base from './vitest.config.ts';

// The tests of `npm run test:browser`: too slow for `npm test` where Chromium has no graphics card.
const config = mergeConfig(base, defineConfig({ test: { testTimeout: 600_000, expect: { poll: { timeout: 180_000, interval: 200 } } } }));
config.test.include = ['apps/*/e2e/**/*.test.ts'];
export default config;
