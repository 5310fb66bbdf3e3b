import { metadataOf } from '@themisdb/storage';
import type { World } from '../world/world.ts';

const quiesceMs = 3000;
const failoverMs = 12_000;

/**
 * Tests failover in an idle cluster at the end of a run. It waits until the Raft groups have stopped ticking,
 * and disables the leaders on one node while that node's process keeps running. Other nodes must then take
 * over without being prompted by a request.
 */
export async function failIdleLeader(world: World): Promise<void> {
  await world.sleep(quiesceMs);
  const node = world.leader()?.node;
  const shards = world.shards.filter((shard) => {
    const leader = world.leader(shard);
    const voters = leader?.replica.status().members.filter(({ isVoter }) => isVoter) ?? [];
    return leader?.node === node && voters.length >= 3;
  });
  if (node === undefined || shards.length === 0) return;
  // A stalled disk is only noticed on a write, so send one. This also wakes the group of the first shard.
  if (shards.length > 1 && world.prng('idle failover').chance(0.5)) {
    const write = node.ask(({ store }) => {
      node.env.disk.slowDown(1e6);
      return metadataOf(store).put('never synced', '');
    });
    write.catch(() => undefined);
  } else node.quarantine();
  const hasMoved = (shard: number): boolean => (world.leader(shard)?.node ?? node) !== node;
  const isReplaced = await world.until(() => shards.every(hasMoved), failoverMs);
  world.violations.check(
    isReplaced,
    'idle groups replace a failed leader',
    () => `node ${node.id}, shards ${shards.filter((shard) => !hasMoved(shard)).join(', ')}`,
  );
}
