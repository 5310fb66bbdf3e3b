import { byEffort, longTest } from '@themisdb/testing/effort';
import { describe, expect, test } from 'vitest';
import { drawSettings } from './config/settings.ts';
import { runSeed } from './run/run-seed.ts';

const fixed = {
  processes: 2,
  clients: 2,
  seconds: byEffort(1, 6, 20),
  sqlLists: 3,
  sqlLocks: 3,
  sqlAdvisoryLocks: 2,
  sqlSequences: 2,
  sqlLoads: 2,
  sqlListeners: 2,
  sqlQueues: 2,
  sqlPayrolls: 2,
  sqlBookings: 2,
  sqlMigrations: 1,
  kill: 15,
  pause: 10,
};

describe.each([1, 4])('a node with session processes and %i shards', (shards) => {
  test.each(Array.from({ length: byEffort(1, 2, 40) }, (_, i) => i + 1))(
    'keeps the guarantees of all sessions while processes are killed and paused: seed %i',
    longTest,
    async (seed) => {
      const settings = { ...fixed, shards };
      const { failure } = await runSeed(drawSettings(seed, settings));
      expect(failure?.text, `seed ${seed} with ${JSON.stringify(settings)}`).toBeUndefined();
    },
  );
});
