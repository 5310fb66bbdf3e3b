import { makeSimEnv } from '@themisdb/testing';
import { expect, test } from 'vitest';
import { StatementSlots, waitingStatementsMax, type SlotUser } from './statement-slots.ts';

const patient = { signal: new AbortController().signal };

function setUp(): { env: ReturnType<typeof makeSimEnv>; slots: StatementSlots } {
  const env = makeSimEnv(1);
  const limits = { tokenConcurrencyMax: 1, tokenStatementMs: 8000 };
  return { env, slots: new StatementSlots(env.timers, () => limits) };
}

function statementOf(name: string, openTransaction?: SlotUser['openTransaction']): SlotUser {
  return { namespace: 'default', principal: { type: 'user', name }, openTransaction };
}

test('a statement is refused after it has waited for too long, unless it has begun', async () => {
  const { env, slots } = setUp();
  const [running, late, stream] = [statementOf('eve'), statementOf('eve'), statementOf('eve')];
  await env.run(async () => {
    expect(slots.enter(running, patient)).toBeUndefined();
    const continuing = slots.enter(stream, patient, true);
    await expect(slots.enter(late, patient)).rejects.toMatchObject({ code: 'TOO_MANY_REQUESTS' });
    slots.leave(late);
    slots.leave(running);
    await continuing;
    slots.leave(stream);
  });
  expect(slots.taken).toBe(0);
});

test('a statement is refused at once if too many of its person are waiting', () => {
  const { slots } = setUp();
  for (let i = 0; i <= waitingStatementsMax; i++)
    void slots.enter(statementOf('eve'), { signal: new AbortController().signal });
  expect(() => slots.enter(statementOf('eve'), patient)).toThrow('limits.tokenConcurrencyMax');
  expect(slots.enter(statementOf('ann'), patient)).toBeUndefined();
});

test('a transaction with locks keeps its slot until it ends, even without a statement', async () => {
  const { env, slots } = setUp();
  const transaction = { state: 'open' as 'open' | 'rolled-back', locks: {} as never };
  const [first, second] = [statementOf('eve', transaction), statementOf('eve', transaction)];
  await env.run(async () => {
    await slots.enter(first, patient);
    const other = slots.enter(statementOf('eve'), patient);
    const overtaking = slots.enter(second, patient);
    slots.leave(first);
    await overtaking;
    slots.leave(second);
    expect(await Promise.race([other, env.timers.sleep(1000).then(() => 'waits')])).toBe('waits');
    transaction.state = 'rolled-back';
    await other;
  });
});
