import { verify } from '@themisdb/storage';
import { Session } from '../work/session.ts';
import type { Repairs } from '../world/repairs.ts';
import type { World } from '../world/world.ts';
import { failIdleLeader } from './fail-idle-leader.ts';

const leaderMs = 30_000;
const catchUpMs = 60_000;
const sessionsMs = 60_000;
const requestsMs = 10_000;

/**
 * Ends a run by repairing all faults. It then checks that a leader is elected soon, that a write
 * succeeds, and that every replica catches up, has the same state as the others and is internally
 * consistent.
 */
export async function settleDown(
  world: World,
  repairs: Repairs,
  sessions: Promise<unknown>,
): Promise<void> {
  const { violations } = world;
  heal(world);
  await within(world, sessions, sessionsMs, 'sessions come to an end');
  // Wait a little, because a node that has just restarted may still discover that its log is damaged.
  await world.sleep(2000);
  await within(world, repairs.done(), 120_000, 'repairs come to an end');
  heal(world);
  const session = new Session(world, 'end');
  const hasWritten = await untilWritten(world, session);
  violations.check(hasWritten, 'a healed group takes writes', () => `not within ${leaderMs} ms`);
  const hasCaughtUp = await world.until(() => allEqual(world), catchUpMs);
  violations.check(hasCaughtUp, 'all replicas catch up', () => positions(world));
  if (!hasWritten || !hasCaughtUp) return;
  const hasResponse = await world.until(() => world.requests.inFlight().length === 0, requestsMs);
  violations.check(hasResponse, 'requests end', () => world.requests.inFlight().join('; '));
  const isUnlocked = await world.until(
    () => locks(world).length === 0 && allEqual(world),
    catchUpMs,
  );
  violations.check(isUnlocked, 'no lock outlives its transaction', () => locks(world).join(', '));
  await world.compareStates();
  for (const { id, replicas } of world.running()) {
    const { faults } = await verify(...[...replicas.values()].map(({ store }) => store));
    violations.check(
      faults.length === 0,
      'sound stores',
      () => `node ${id}: ${JSON.stringify(faults)}`,
    );
  }
  await failIdleLeader(world);
}

function locks(world: World): readonly string[] {
  const leaders = world.shards.flatMap((shard) => world.leader(shard) ?? []);
  return leaders.flatMap(({ replica }) => replica.store.context.prepared.all.map(({ id }) => id));
}

function heal(world: World): void {
  world.network.calm();
  for (const node of world.nodes.values()) {
    const { disk, scheduler } = node.env;
    disk.setCapacity(Infinity);
    disk.slowDown(1);
    scheduler.resume();
    node.engine.resume();
    if (!node.isGone && !node.isDamaged) node.start();
  }
}

async function within(
  world: World,
  work: Promise<unknown>,
  ms: number,
  invariant: string,
): Promise<void> {
  let isDone = false;
  const late = world.sleep(ms).then(() => {
    if (!isDone) world.violations.report(invariant, `not within ${ms} ms`);
  });
  await Promise.race([work, late]);
  isDone = true;
}

async function untilWritten(world: World, session: Session): Promise<boolean> {
  const endMs = world.nowMs + leaderMs;
  // Each attempt uses a new key, because an attempt of unknown outcome may have succeeded.
  for (let attempt = 1; world.nowMs < endMs; attempt++) {
    const result = await session.write(async ({ store }) => {
      const t = store.begin();
      t.putIdempotencyRecord(`the last write ${attempt}`, { fingerprint: 'x', body: null });
      await t.commit();
      return { isLeadershipConfirmed: true };
    });
    if (result.type === 'ok') return true;
    await world.sleep(100);
  }
  return false;
}

function allEqual(world: World): boolean {
  return world.shards.every((shard) => isEqual(world, shard));
}

/** Whether all members known to the leader are running and have applied as much as it has. */
function isEqual(world: World, shard: number): boolean {
  const leader = world.leader(shard);
  if (leader === undefined) return false;
  const { members, appliedIndex } = leader.replica.status();
  return members.every(({ nodeId }) => {
    const replica = world.nodes.get(nodeId)?.replicas.get(shard);
    return replica !== undefined && replica.status().appliedIndex === appliedIndex;
  });
}

function positions(world: World): string {
  return [...world.nodes.values()]
    .map(({ id, replicas, isRunning, isGone }) => {
      const how = isGone ? 'gone' : isRunning ? 'running' : 'down';
      const places = [...replicas.values()].map((replica) => {
        const { shard, role, term, appliedIndex, lastIndex } = replica.status();
        return `shard ${shard} ${role} term ${term} applied ${appliedIndex} of ${lastIndex}`;
      });
      return `node ${id} ${how} ${places.join(', ')}`;
    })
    .join('; ');
}
