// After changing a script, store its outcomes with `npm run test:system -- interleavings --update`.
import { describe, expect, test } from 'vitest';
import { byEffort, sampleByEffort } from '@themisdb/testing/effort';
import { themisServer } from './testing/concurrent-sessions.ts';
import { play, scripts } from './testing/interleavings.ts';

describe.each(scripts)('$name', ({ scenarios }) => {
  for (const { title, steps, transcript } of sampleByEffort(scenarios, 3))
    test(title, async () => {
      for (const shards of byEffort([1], [1, 4]))
        expect(
          await themisServer(shards)((sessions) => play(steps, sessions)),
          `${shards} shards`,
        ).toBe(transcript);
    });
});
