import { seedsByEffort } from '@themisdb/testing/effort';
import { needs } from '@themisdb/testing/needs';
import { afterAll, describe, expect, test } from 'vitest';
import { themisServer } from './testing/concurrent-sessions.ts';
import { findDisallowed } from './testing/concurrency/allowed.ts';
import { compare, shrink, trialsOf } from './testing/concurrency/compare.ts';
import { record, withEnding } from './testing/concurrency/history.ts';
import { startReference } from './testing/postgres-reference.ts';

const reference = await startReference();
const postgres = await reference?.sessions();
afterAll(() => reference?.end());

describe('concurrent sessions', needs('PostgreSQL', postgres !== undefined), () => {
  test.each(seedsByEffort(1, 4, 200))('behave as in PostgreSQL, seed %i', async (seed) => {
    for (const trial of trialsOf(seed)) {
      const comparison = await compare(postgres!, trial);
      if (comparison.isFault) expect.fail(await shrink(postgres!, trial, comparison));
    }
  });

  test.each(['read committed', 'serializable'] as const)(
    'a lost update is not allowed at %s',
    async (level) => {
      const text = 'UPDATE parent SET n = n + 1 WHERE id = 1 RETURNING n';
      const { schema } = trialsOf(1)[0]!;
      const steps = withEnding(['a', 'b'].map((session) => ({ session, text })));
      const program = { level, schema, migration: [], steps };
      const history = await record(themisServer(1), program, steps);
      expect(await findDisallowed(postgres!, program, history)).toBeUndefined();
      const lost = { ...history[1]!, outcome: '1' };
      expect(await findDisallowed(postgres!, program, history.with(1, lost))).toBe(lost);
    },
  );
});
