// The steps by which a node takes its role among several processes. `docs/internals/session-processes.md` has the design.
import type { Env, Log, Network } from '@themisdb/base';
import {
  OwnerLink,
  patientLimits,
  SessionLinks,
  type ClusterNodes,
  type ClusterNodesOptions,
  type ShardAccess,
} from '@themisdb/cluster';
import { themisError } from '@themisdb/protocol';
import type { Services } from '../../requests/services.ts';
import type { OwnerRole, ProcessAddresses, SessionRole } from '../node-options.ts';
import type { MirrorSource } from './open-mirror.ts';
import { OwnerDesk } from './owner-desk.ts';
import { OwnerServices } from './owner-services.ts';
import { MirroredIds, type OwnerIds } from './shared-ids.ts';

interface World {
  readonly env: Env;
  readonly network: Network;
  readonly clusterId: string;
}

interface OwnerParts {
  readonly network: Network;
  readonly shards: ShardAccess;
  readonly ids: OwnerIds;
}

/** Makes the processes peers, so that whatever works between nodes works between them. */
export async function connectProcesses(
  nodes: ClusterNodes,
  { peers }: ProcessAddresses,
): Promise<void> {
  await nodes.listenAt(peers.find(({ id }) => id === nodes.nodeId)!.address);
  nodes.setProcesses(peers);
}

/** In a session process: opens the link to the owner. */
export async function linkToOwner(role: SessionRole, world: World): Promise<MirrorSource> {
  const { id: nodeId, ownerDisk, peers } = role;
  const onFailure = (error: unknown): void => role.onLost(error);
  const link = await OwnerLink.open({
    ...world,
    nodeId,
    address: role.link,
    onClose: () => onFailure(themisError('CONNECTION_FAILED', { message: 'the owner has ended' })),
  });
  const owner = new OwnerServices(link, world.env);
  const ids = await MirroredIds.attach(role, link, owner);
  return { link, owner, ids, ownerId: peers[0]!.id, ownerDisk, nodeId, onFailure };
}

/** In a session process: serves each shard that the owner adds. */
export function followShards({ data, cluster }: Services, shards: ShardAccess): void {
  data.acceptJoins((shard, replica) => {
    shards.addShard();
    data.coordinator.addReplica(replica.store);
    shards.attach(shard, replica);
    cluster.track(shard);
    data.coordinator.addShard(shards.shards.get(shard)!);
  });
}

/** In the owner: accepts the links of the session processes. */
export function acceptSessions(
  role: OwnerRole,
  services: Services,
  { network, shards, ids }: OwnerParts,
  onBug: (error: unknown) => void,
): Promise<SessionLinks> {
  const { data, cluster, config, env } = services;
  const desk = new OwnerDesk(services, ids);
  return SessionLinks.open({
    env,
    network,
    onBug,
    address: role.link,
    clusterId: config.cluster.id,
    nodeId: cluster.nodes.nodeId,
    mirrors: data.mirrors!,
    shards: shards.server,
    shardCounts: () => ({ shardCount: data.shards.size, firstShardCount: data.firstShardCount }),
    answer: (request, asker) => desk.answer(request, asker),
    onEvicted: (process, reason) => role.onEvicted(process, reason),
    onSilent(process) {
      for (const { store } of data.shards.values()) store.participant.renewLeasesOf(process);
    },
    onEnded(process, committing) {
      desk.endAllOf(process, committing);
      for (const { store } of data.shards.values()) store.context.locks.endAllOf(process);
    },
  });
}

/** The supervisor reports the comings and goings of processes, so their channels neither log them nor time out. */
export function betweenProcesses(env: Env): Pick<ClusterNodesOptions, 'env' | 'channelLimits'> {
  const write: Log['write'] = (level, message, fields) =>
    env.log.write(level === 'error' ? level : 'debug', message, fields);
  return { env: { ...env, log: { write } }, channelLimits: patientLimits };
}
