import { expect, test } from 'vitest';
import { loadTokenHash } from '@themisdb/sharding';
import { makeSimEnv } from '@themisdb/testing';
import { timestampOfMs } from '../format/timestamp.ts';
import { ShardGroup } from '../testing/shard-group.ts';
import { emptyWriteSet as nothing } from './write-set.ts';

// Compiling the hash takes real time, which the simulated clock does not wait for.
await loadTokenHash();

test('a transaction that was called aborted is never decided, whatever request comes late', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const group = await ShardGroup.open(env, 1, 2);
    const shard = group.reach((_, run) => run());
    const id = await shard.expect();
    expect(await shard.outcome(id)).toEqual({ type: 'open' });
    await group.elect(1);
    await group.elect(0);
    expect(await shard.outcome(id)).toEqual({ type: 'aborted' });
    await shard.expect();
    const decision = { others: [2], own: nothing };
    await expect(shard.decide(id, decision)).rejects.toMatchObject({
      code: 'WRITE_CONFLICT',
    });
  });
});

test('a staging area outlasts its lease only while its process is known to exist', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const { participant } = (await ShardGroup.open(env, 1, 1)).replicas[0]!.store;
    const { id } = await participant.stage('openArea', undefined);
    await env.timers.sleep(20_000);
    participant.renewLeasesOf(901);
    await env.timers.sleep(20_000);
    await participant.stage('touchArea', { id });
    await env.timers.sleep(40_000);
    await expect(participant.stage('touchArea', { id })).rejects.toMatchObject({
      code: 'WRITE_CONFLICT',
    });
  });
});

test('a decision that is asked for twice is made once', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const group = await ShardGroup.open(env, 1, 1);
    const shard = group.reach((_, run) => run());
    const id = await shard.expect();
    const decide = (): Promise<bigint> => shard.decide(id, { others: [2], own: nothing });
    const [first, second] = await Promise.allSettled([decide(), decide()]);
    expect([first.status, second.status]).toEqual(['fulfilled', 'rejected']);
    const version = (first as { value: bigint }).value;
    expect(await shard.outcome(id)).toEqual({ type: 'committed', version });
  });
});

test('where the end of a part is lost with its leader, all who asked for it hear so', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const group = await ShardGroup.open(env, 1, 2);
    const { participant } = group.replicas[0]!.store;
    const id = await participant.expect();
    const prepareTimestamp = await participant.prepare(id, 2, nothing);
    const elected = group.elect(1, 'none');
    const heard: string[] = [];
    for (let n = 0; n < 2; n++)
      participant.commitPrepared(id, prepareTimestamp + 1n).then(
        () => heard.push('finished'),
        () => heard.push('failed'),
      );
    await elected;
    // Installing a snapshot replaces the old leader's prepared transactions, but must not report them
    // as ended.
    await group.replicas[0]!.machine.install(group.replicas[1]!.machine.hold().runs());
    expect(heard).toEqual(['failed', 'failed']);
  });
});

test('a new leader commits above the timestamps at which the former one was read', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const group = await ShardGroup.open(env, 1, 2);
    const [former, next] = group.replicas.map(({ store }) => store.participant);
    await former!.latest();
    // The reader's clock is ahead.
    const readTimestamp = timestampOfMs(env.clock.nowMs() + 1000);
    (await former!.open(readTimestamp, [])).release();
    await group.elect(1);
    const version = await next!.decide(await next!.expect(), { others: [2], own: nothing });
    expect(version).toBeGreaterThan(readTimestamp);
  });
});

test('a read may be retried if its leader is deposed while raising the read timestamp limit', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const group = await ShardGroup.open(env, 1, 2);
    const { participant } = group.replicas[0]!.store;
    const readTimestamp = timestampOfMs(env.clock.nowMs() + 1);
    let elected: Promise<void> | undefined;
    group.onAppend = () => void (elected ??= group.elect(1, 'none'));
    await expect(participant.open(readTimestamp, [])).rejects.toMatchObject({ code: 'NOT_LEADER' });
    expect(elected).toBeDefined();
    await elected;
  });
});

test('a leader refuses a write set that was read from a state that it does not have', async () => {
  const env = makeSimEnv(1);
  await env.run(async () => {
    const group = await ShardGroup.open(env, 1, 2);
    const { participant, context } = group.replicas[0]!.store;
    const write = (since: number): Promise<bigint> =>
      participant.commit({
        ...nothing,
        since,
        idempotencyRecords: [['key', { fingerprint: '', body: null }]],
      });
    const { index } = context.views.current;
    await expect(write(index + 1)).rejects.toMatchObject({ code: 'WRITE_CONFLICT' });
    expect(await write(index)).toBeGreaterThan(0n);
  });
});
