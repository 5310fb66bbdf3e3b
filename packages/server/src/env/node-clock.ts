import { performance } from 'node:perf_hooks';
import type { Clock } from '@themisdb/base';

export const nodeClock: Clock = {
  nowMs: () => Date.now(),
  monotonicMs: () => performance.now(),
};
