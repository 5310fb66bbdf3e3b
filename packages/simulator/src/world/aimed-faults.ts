import type { Prng } from '@themisdb/base';
import type { WatchedServer } from './watched-server.ts';
import type { Cut } from './network.ts';
import type { Repairs } from './repairs.ts';
import type { World } from './world.ts';

/** A duration that is longer than an election, even if one round of voting fails. */
const electionsMs = 6000;
const handBackMs = 3000;

/**
 * Isolates the leader while it has uncommitted proposals, lets another node be elected, and transfers
 * leadership back as soon as the partition heals. This exposes any state that the old leader kept from
 * its lost proposals.
 */
export async function depose(world: World, prng: Prng): Promise<void> {
  const old = world.leader()?.node;
  if (old === undefined) return;
  const ids = [...world.nodes.keys()];
  const others = ids.filter((id) => id !== old.id);
  const { life } = old;
  const cut = cutBetween(world, [old.id], others);
  const isDeposed = await world.until(() => isAnother(world, old), electionsMs);
  // In some runs, give the other nodes time to commit something.
  if (prng.chance(0.3)) await world.sleep(1000 * prng.float());
  cut.heal();
  const endMs = world.nowMs + handBackMs;
  while (isDeposed && !world.isCalm && old.life === life && world.nowMs < endMs) {
    const leader = world.leader()?.node;
    if (leader === old) return world.marks.hit('a deposed leader leads again');
    // Ignore the result, because the node may die before it responds.
    if (leader !== undefined)
      void leader.ask((replica) => replica.transferLeadership(old.id)).catch(() => undefined);
    await world.until(() => world.leader()?.node === old, 300);
  }
}

/**
 * Stalls the storage engine of the leader, so that committed entries wait to be applied. Meanwhile
 * another node is elected and continues; it may have to send the old leader a snapshot.
 */
export async function stall(world: World, prng: Prng): Promise<void> {
  const old = world.leader()?.node;
  if (old === undefined) return;
  const { engine } = old;
  engine.stall();
  await world.sleep(500 * prng.float());
  const cut = cutBetween(world, [old.id], without(world, [old.id]));
  await world.until(() => isAnother(world, old), electionsMs);
  await world.sleep(1000 * prng.float());
  cut.heal();
  await world.sleep(2000 * prng.float());
  engine.resume();
  world.marks.hit('the engine of a leader stood still');
}

/**
 * Wipes a replica's disk just after its acknowledgement has committed an entry. The replica then rejoins
 * empty, while the other replicas that have the entry are cut off. If the empty replica were allowed to vote,
 * a leader without the committed entry could be elected.
 */
export async function wipeHolder(world: World, repairs: Repairs, prng: Prng): Promise<void> {
  const { minority: lacking, node } = drawFollowers(world, prng);
  if (node === undefined || !repairs.mayDamage(node)) return;
  const behind = cutBetween(world, lacking, without(world, lacking));
  await world.sleep(2000 * prng.float());
  if (world.isCalm || !repairs.mayDamage(node)) return behind.heal();
  node.isDamaged = true;
  node.wipe();
  const side = [...lacking, node.id];
  const rest = cutBetween(world, side, without(world, side));
  behind.heal();
  repairs.damaged(node, 'comes back');
  world.marks.hit('a disk was lost with entries that other replicas lack');
  await world.sleep(electionsMs * (0.5 + 0.5 * prng.float()));
  rest.heal();
}

/**
 * Tries to elect a new leader while the old leader's lease is still valid. It restarts a voter that may just
 * have renewed that lease, and lets it reach only nodes that are about to start an election.
 */
export async function killVoter(world: World, prng: Prng): Promise<void> {
  const { minority: waiting, node } = drawFollowers(world, prng);
  if (waiting.length === 0) return;
  const cut = cutBetween(world, waiting, without(world, waiting));
  await world.sleep(600 + 800 * prng.float());
  cut.heal();
  if (world.isCalm || node?.isRunning !== true) return;
  const side = [...waiting, node.id];
  const rest = cutBetween(world, side, without(world, side));
  node.stop('kill');
  node.start();
  world.marks.hit('a voter restarted immediately');
  await world.sleep(2000 * prng.float());
  rest.heal();
}

/**
 * Picks as many followers as the quorum can spare (`minority`), and one further follower (`node`). Both
 * are empty if there is no leader.
 */
function drawFollowers(
  world: World,
  prng: Prng,
): { readonly minority: readonly number[]; readonly node: WatchedServer | undefined } {
  const leader = world.leader();
  if (leader === undefined) return { minority: [], node: undefined };
  const voters = leader.replica.status().members.filter(({ isVoter }) => isVoter);
  const others = prng.shuffle(
    voters.map(({ nodeId }) => nodeId).filter((id) => id !== leader.node.id),
  );
  const minority = others.splice(0, Math.ceil(voters.length / 2) - 1);
  return { minority, node: world.nodes.get(others[0] ?? 0) };
}

function isAnother(world: World, old: WatchedServer): boolean {
  const leader = world.leader()?.node;
  return leader !== undefined && leader !== old;
}

function without(world: World, ids: readonly number[]): number[] {
  return [...world.nodes.keys()].filter((id) => !ids.includes(id));
}

function cutBetween({ network }: World, some: readonly number[], others: readonly number[]): Cut {
  const cuts = [network.cut(some, others), network.cut(others, some)];
  return {
    heal: () => {
      for (const cut of cuts) cut.heal();
    },
  };
}
