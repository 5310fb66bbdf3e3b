import { expect, test } from 'vitest';
import { loadTokenHash } from '@themisdb/sharding';
import { makeSimEnv } from '@themisdb/testing';
import { ShardGroup } from '../testing/shard-group.ts';

// Compiling the hash takes real time, which the simulated clock does not wait for.
await loadTokenHash();

test.each([
  { name: 'inherits open transactions and staging areas from a handover', resumes: false },
  { name: 'inherits nothing if the former leader has resumed', resumes: true },
])('the next leader $name', async ({ resumes }) => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const group = await ShardGroup.open(env, 1, 2);
    const [former, next] = [group.replicas[0]!, group.replicas[1]!];
    const transaction = await former.store.participant.expect();
    const { id } = await former.store.participant.stage('openArea', undefined);
    await former.machine.handOver();
    if (resumes) await former.machine.resume();
    await group.elect(1, 'all');

    const { participant } = next.store;
    expect(await participant.outcome(transaction)).toEqual({ type: resumes ? 'aborted' : 'open' });
    const touching = participant.stage('touchArea', { id });
    if (resumes) await expect(touching).rejects.toMatchObject({ details: { retry: 'locks lost' } });
    else await touching;
  });
});

test('a leader pins nothing during its handover, which would count as the confirmation', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const { store, machine } = (await ShardGroup.open(env, 1, 2)).replicas[0]!;
    const canPin = (): boolean => {
      const state = store.participant.pinCurrent(new Map(), () => undefined);
      state?.release();
      return state !== undefined;
    };
    expect(canPin()).toBe(true);
    await machine.handOver();
    expect(canPin()).toBe(false);
    await machine.resume();
    expect(canPin()).toBe(true);
  });
});
