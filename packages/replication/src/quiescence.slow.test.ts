import { expect, test } from 'vitest';
import { areQuiesced, leadersOn, whenIdle } from './testing/idle-groups.ts';
import { defaultTiming } from './timing.ts';

const { electionMs } = defaultTiming;

test('333 groups have leaders three election timeouts after their node died', () =>
  whenIdle(
    7,
    async (group) => {
      group.crash(1);
      await group.sleep(3 * electionMs);
      expect(leadersOn(group, [2, 3])).toHaveLength(333);
      expect(leadersOn(group, [2]).length).toBeGreaterThan(100);
      expect(leadersOn(group, [3]).length).toBeGreaterThan(100);
      // The remaining replicas go idle (quiesce) even though one node is dead.
      expect(areQuiesced(group, [2, 3])).toBe(true);
    },
    { count: 333 },
  ));
