import { emptyBytes, hasCode, utf8Decode, utf8Encode, type Clock } from '@themisdb/base';
import type { CallContext } from '@themisdb/channel';
import { themisError } from '@themisdb/protocol';
import type { MemberChange, MemberStatus, Replica } from '@themisdb/replication';
import { catalogShardId } from '@themisdb/sharding';
import type { Leadership } from '../leadership/leadership.ts';
import type { ClusterNodes } from '../nodes/cluster-nodes.ts';
import type { ShardGuard } from './shard-guard.ts';

export interface ChangeMembersDeps {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly nodes: ClusterNodes;
  readonly shards: ReadonlyMap<number, Leadership>;
  /** Authorizes membership changes. Absent in a cluster without certificates. */
  readonly guard?: ShardGuard | undefined;
}

/** The JSON request that the manager sends to the leader of a shard. */
interface ShardMemberChange {
  readonly shard: number;
  readonly change: MemberChange;
}

const timeoutMsDefault = 120_000;
/** The delay before a retry. A leader change ends it early. */
const retryMs = 100;

interface ChangeRequest {
  readonly shard: number;
  readonly change: MemberChange;
  readonly endMs: number;
  readonly signal: AbortSignal;
}

/**
 * Changes the membership of a shard through its leader, local or remote.
 * @throws REQUEST_TIMEOUT, MEMBER_CHANGE_REFUSED
 */
export async function changeAtLeader(
  { clock, nodes, shards, guard }: ChangeMembersDeps,
  { shard, change, endMs, signal }: ChangeRequest,
): Promise<void> {
  const leadership = shards.get(shard)!;
  for (;;) {
    const leader = await leadership.awaitLeader(endMs - clock.monotonicMs(), () => signal);
    const timeoutMs = endMs - clock.monotonicMs();
    if (leader === undefined || timeoutMs <= 0) throw notInTime(shard);
    try {
      if (leader === nodes.nodeId)
        await changeMembersOf(leadership.replica, change, timeoutMs, guard);
      else await nodes.changeMembers(leader, encode({ shard, change }), timeoutMs);
      return;
    } catch (error) {
      // Retrying is safe, because a change that is already in effect is skipped.
      const isBusy = hasCode(error, 'MEMBER_CHANGE_REFUSED') && error.details['isBusy'] === true;
      if (!isBusy && !hasCode(error, 'NOT_LEADER', 'CONNECTION_FAILED')) throw error;
      if (!isBusy) leadership.setLeaderHint(undefined);
    }
    await leadership.awaitChange(retryMs, signal);
  }
}

/**
 * Handles the manager's request to change the membership of a shard that this node leads.
 * @throws NOT_LEADER, MEMBER_CHANGE_REFUSED
 */
export async function handleMemberChange(
  { shards, guard }: Pick<ChangeMembersDeps, 'shards' | 'guard'>,
  body: Uint8Array,
  context: CallContext,
): Promise<Uint8Array> {
  const { shard, change } = JSON.parse(utf8Decode(body)) as ShardMemberChange;
  const leadership = shards.get(shard);
  if (leadership === undefined) {
    throw themisError('MEMBER_CHANGE_REFUSED', { message: `this node has no shard ${shard}` });
  }
  const { nodeId } = context.peer;
  if (nodeId !== shards.get(catalogShardId)!.leader) {
    const message = `only the manager changes members, and node ${nodeId} is not known here as the manager`;
    throw themisError('MEMBER_CHANGE_REFUSED', { message });
  }
  if (!leadership.isMember) throw leadership.notLeader();
  await changeMembersOf(
    leadership.replica,
    change,
    context.remainingMs() ?? timeoutMsDefault,
    guard,
  );
  return emptyBytes;
}

/** Applies a membership change to a shard, unless the change is already in effect. */
async function changeMembersOf(
  replica: Replica,
  change: MemberChange,
  timeoutMs: number,
  guard: ShardGuard | undefined,
): Promise<void> {
  const { shard, role, members } = replica.status();
  if (role === 'leader' && isInForce(change, members)) return;
  if (role === 'leader') await guard?.checkMembers(shard, change);
  await replica.changeMembers(change, { timeoutMs });
}

function isInForce(change: MemberChange, members: readonly MemberStatus[]): boolean {
  const find = (node: number): MemberStatus | undefined =>
    members.find(({ nodeId }) => nodeId === node);
  switch (change.type) {
    case 'add':
      return find(change.nodeId)?.isVoter === true;
    case 'add-learner':
      return find(change.nodeId) !== undefined;
    case 'demote':
      return find(change.nodeId)?.isVoter !== true;
    case 'remove':
      return find(change.nodeId) === undefined;
    case 'replace':
      return find(change.nodeId) === undefined && find(change.by)?.isVoter === true;
  }
}

function encode(change: ShardMemberChange): Uint8Array {
  return utf8Encode(JSON.stringify(change));
}

function notInTime(shard: number): Error {
  return themisError('REQUEST_TIMEOUT', {
    message: `the members of shard ${shard} could not be changed in time; repeat the request to resume the change`,
  });
}
