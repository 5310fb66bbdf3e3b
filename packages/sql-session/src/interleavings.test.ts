// After changing a script, store its outcomes with `npm run test:system -- interleavings --update`.
import { describe, expect, test } from 'vitest';
import { withDatabase } from '@themisdb/database/testing';
import { byEffort } from '@themisdb/testing/effort';
import { names, play, scripts } from './testing/interleavings.ts';
import { TestConnection } from './testing/sql-connection.ts';

async function onThemis(steps: readonly string[], shards: number): Promise<string> {
  let transcript = '';
  await withDatabase({ shards }, async ({ open, env }) => {
    const connections = new Map(names.map((name) => [name, new TestConnection(open)]));
    transcript = await play(steps, {
      query: (session, text) =>
        connections
          .get(session)!
          .query(text)
          .catch((error: Error) => String((error.cause as Error).stack)),
      settled: () => env.timers.sleep(3000),
    });
    for (const { session } of connections.values()) session.close();
  });
  return transcript;
}

describe.each(scripts)('$name', ({ scenarios }) => {
  for (const { title, steps, transcript } of scenarios)
    test(title, async () => {
      for (const shards of byEffort([1], [1, 4]))
        expect(await onThemis(steps, shards), `${shards} shards`).toBe(transcript);
    });
});
