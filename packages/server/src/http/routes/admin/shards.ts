import { runningJob } from '@themisdb/cluster';
import { shardName } from '@themisdb/sharding';
import { z } from 'zod';
import { shardId, token } from '../../../signed-requests/shard-fields.ts';
import { here, manager } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { originOf } from '../../transport/origin.ts';
import { json } from '../../transport/response.ts';
import { topologyOf } from './topology.ts';

const ringToken = z.number().meta({ description: 'An unsigned 64-bit integer.' });
const ranges = z.array(z.object({ first: token, last: token }));
const endpoints = {
  primary_endpoint: z.string().nullable().meta({ description: 'The URL of the leader, if any.' }),
  replicas: z.array(z.string()).meta({ description: 'The URLs of the other members.' }),
};

const shardInfo = z
  .object({
    shard_id: shardId,
    ...endpoints,
    health: z.enum(['healthy', 'degraded', 'down']).meta({
      description: '`degraded` if a member is unreachable, `down` without a leader or a majority.',
    }),
    token_range: z.array(ringToken).length(2).nullable().meta({
      description: 'The lowest and the highest token of `ranges`; null for an empty shard.',
    }),
    ranges,
    datacenter: z.string().nullable().meta({ description: 'The datacenter of the leader.' }),
    rack: z.string().nullable(),
  })
  .meta({ id: 'ShardInfo' });

const shardModel = z
  .object({
    id: shardId,
    name: z.string(),
    hash_range_start: ringToken.nullable(),
    hash_range_end: ringToken.nullable(),
    ranges,
    ...endpoints,
    status: z.enum(['active', 'migrating', 'inactive']).meta({
      description: '`inactive` if the shard is down or owns no tokens.',
    }),
    version: z.int().meta({ description: 'The version of the shard map.' }),
  })
  .meta({ id: 'ShardModel' });

const place = { tag: 'cluster', method: 'GET', permission: 'server:observe' } as const;

export const shardRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    path: '/api/admin/topology',
    runs: here,
    isAlwaysServed: true,
    summary: 'List the shards with their endpoints, health and tokens.',
    description: '`GET /api/admin/cluster` adds the nodes and their replication progress.',
    responses: { 200: { description: 'The shards.', schema: z.array(shardInfo) } },
    errors: [],
    handle: async (ctx) => json(200, await shardInfos(ctx)),
  }),
  defineRoute({
    ...place,
    path: '/api/v1/shards',
    runs: manager,
    summary: 'List the shards, and whether ranges are moving to or from them.',
    responses: { 200: { description: 'The shards.', schema: z.array(shardModel) } },
    errors: ['NOT_LEADER', 'NO_LEADER'],
    handle: async (ctx) => json(200, await shardModels(ctx)),
  }),
];

type ShardInfo = Omit<z.infer<typeof shardInfo>, 'token_range'> & {
  readonly token_range: readonly [bigint, bigint] | null;
};

async function shardInfos(ctx: RequestContext): Promise<ShardInfo[]> {
  const { shards, nodes } = await topologyOf(ctx.services);
  const { nodes: known } = ctx.services.cluster;
  // A standalone node has no configured URL.
  const urlOf = (id: number): string => known.urlOf(id) ?? originOf(ctx);
  const isUp = ({ id }: { readonly id: number }): boolean =>
    nodes.some((node) => node.id === id && node.is_reachable);
  return shards.map(({ shard_id, leader, ranges: owned }) => {
    const replicaOn = (id: number | null) =>
      nodes.find((node) => node.id === id)?.shards?.find((each) => each.shard_id === shard_id);
    // The responding node may not have a replica of the shard.
    const members =
      [leader, ...nodes.map(({ id }) => id)].map(replicaOn).find(Boolean)?.members ?? [];
    const voters = members.filter(({ is_voter }) => is_voter);
    const isLed =
      leader !== null && isUp({ id: leader }) && 2 * voters.filter(isUp).length > voters.length;
    const primary = isLed ? leader : undefined;
    const site = nodes.find(({ id }) => id === primary);
    return {
      shard_id,
      primary_endpoint: primary === undefined ? null : urlOf(primary),
      replicas: members.filter(({ id }) => id !== primary).map(({ id }) => urlOf(id)),
      health: !isLed ? 'down' : members.every(isUp) ? 'healthy' : 'degraded',
      token_range:
        owned.length === 0
          ? null
          : [BigInt(`0x${owned[0]!.first}`), BigInt(`0x${owned.at(-1)!.last}`)],
      ranges: [...owned],
      datacenter: site?.datacenter ?? null,
      rack: site?.rack ?? null,
    };
  });
}

async function shardModels(ctx: RequestContext): Promise<object[]> {
  const { cluster, data } = ctx.services;
  const [shards] = await Promise.all([shardInfos(ctx), cluster.manager?.checkMetadata()]);
  const state = cluster.manager?.state;
  const moves = (state && runningJob(state))?.moves ?? [];
  const moving = new Set(moves.flatMap(({ from, to }) => [shardName(from), shardName(to)]));
  return shards.map(({ shard_id, token_range, health, ...shard }) => {
    const whenIdle = token_range === null ? 'inactive' : 'active';
    return {
      id: shard_id,
      name: shard_id,
      hash_range_start: token_range?.[0] ?? null,
      hash_range_end: token_range?.[1] ?? null,
      ranges: shard.ranges,
      primary_endpoint: shard.primary_endpoint,
      replicas: shard.replicas,
      status: health === 'down' ? 'inactive' : moving.has(shard_id) ? 'migrating' : whenIdle,
      version: data.shardMap.version,
    };
  });
}
