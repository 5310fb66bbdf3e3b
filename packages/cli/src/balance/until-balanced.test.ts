import { expect, test } from 'vitest';
import { untilBalanced } from './until-balanced.ts';

test("keeps waiting through a node failure, and stops when the job's signature is rejected", async () => {
  const problems = ['node 2 does not answer', 'the signature is refused: 0A was revoked'];
  const client = { request: async () => ({ state: 'stuck', problem: problems.shift() }) };
  const terminal = { stderr: { write: () => true }, env: {} };
  await expect(untilBalanced(client as never, terminal as never)).rejects.toThrow(/was revoked/);
});
