import type { Manager } from '@themisdb/cluster';
import type { PlacementStatus } from '@themisdb/protocol';
import { shardName } from '@themisdb/sharding';
import { z } from 'zod';
import {
  definitionOf,
  placementPath,
  placementRequest,
  policyOf,
} from '../../../signed-requests/policy-fields.ts';
import { serializeSignedRequest } from '../../../signed-requests/read-proof.ts';
import { shardId } from '../../../signed-requests/shard-fields.ts';
import { signatureOf } from '../../../signed-requests/signed-requests.ts';
import { managerOf } from '../../routing/manager.ts';
import { manager } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { observes, problemFor } from '../../../requests/monitoring.ts';
import type { ClientRequest } from '../../../requests/pipeline.ts';
import { allNamespaces } from '@themisdb/database';

const policy = z
  .object({
    type: z.enum(['namespace', 'shard_key', 'default']),
    name: z.string(),
    home: z
      .string()
      .optional()
      .meta({ description: 'Absent while the data of a removed policy moves back.' }),
    survive: z.enum(['node', 'datacenter', 'region']).optional(),
    read_replicas: z.array(z.string()),
    only: z.array(z.string()),
    shards: z.array(shardId),
    is_met: z.boolean(),
    problem: z.string().optional().meta({ description: 'Why the policy is not met.' }),
  })
  .meta({ id: 'PlacementPolicy' });

const shared = {
  tag: 'cluster',
  path: placementPath,
  runs: manager,
  responses: {
    200: {
      description: 'All placement policies.',
      schema: z.object({ policies: z.array(policy) }),
    },
  },
} as const;

export const policyRoutes: readonly Route[] = [
  defineRoute({
    ...shared,
    method: 'GET',
    permission: 'server:observe',
    summary: 'List the placement policies, and whether each is met.',
    errors: ['NOT_LEADER', 'NO_LEADER'],
    handle: async (ctx) => json(200, await statusOf(ctx, ctx.services.cluster.manager)),
  }),
  defineRoute({
    ...shared,
    method: 'POST',
    audit: 'REBALANCE_INITIATED',
    permission: 'server:manage',
    summary: 'Set or remove a placement policy.',
    description:
      'Returns once the policy is stored. The data then moves without downtime; `GET` shows the progress.',
    body: { schema: placementRequest },
    errors: [
      'MOVE_REFUSED',
      'METADATA_UNAVAILABLE',
      'METADATA_MISMATCH',
      'NOT_LEADER',
      'NO_LEADER',
    ],
    async handle(ctx, { body }) {
      const { signedRequest: signed } = ctx;
      const given = {
        ...policyOf(body),
        order: signed && signatureOf(signed),
        proof: signed && serializeSignedRequest(signed),
      };
      await managerOf(ctx).policies.set(given);
      return { ...json(200, await statusOf(ctx, managerOf(ctx))), isLeadershipConfirmed: true };
    },
  }),
];

async function statusOf(
  request: ClientRequest,
  active: Manager | undefined,
): Promise<PlacementStatus> {
  const all = (await active?.policies.status()) ?? [];
  // A value of a shard key applies to all namespaces, and usually names a tenant.
  const visible = all.filter(
    ({ subject: { type, name } }) =>
      type === 'default' ||
      observes(request, { namespace: type === 'namespace' ? name : allNamespaces }),
  );
  return {
    policies: visible.map(({ subject, rule, shards, problem }) => ({
      ...definitionOf({ subject, rule }),
      shards: shards.map(shardName),
      is_met: problem === undefined,
      problem: problem && problemFor(request, problem),
    })),
  };
}
