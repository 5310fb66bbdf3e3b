import { z } from 'zod';
import {
  recoveryCapabilities,
  recoveryPath,
  serializeSignedRequest,
} from '../../../signed-requests/read-proof.ts';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

const shard = z
  .object({
    shard_id: z.string(),
    voters: z.array(z.int()),
    survivors: z.array(z.int()),
    source: z.int().meta({ description: 'The node from whose log the shard continues.' }),
    last_write_ms: z
      .int()
      .meta({ description: 'Writes after this time, in milliseconds since 1970, may be lost.' }),
  })
  .meta({ id: 'RecoveredShard' });

export const recoverRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'POST',
    path: recoveryPath,
    runs: here,
    permission: 'server:manage',
    audit: 'MAJORITY_RECOVERED',
    capabilities: () => recoveryCapabilities,
    isReplayable: true,
    isLongRunning: true,
    summary: 'Continue without nodes whose permanent loss has left shards without a majority.',
    description:
      'Acknowledged writes that reached only the lost nodes are lost. The lost nodes can never return with their old data. Afterwards, remove them with `POST /api/admin/members`.',
    body: {
      schema: z
        .strictObject({
          lost: z
            .array(z.int().min(1))
            .min(1)
            .max(1000)
            .meta({ description: 'All members that are down.' }),
          dry_run: z.boolean().optional().meta({ description: 'Only reports what would be done.' }),
        })
        .meta({ id: 'Recovery' }),
    },
    responses: {
      200: {
        description: 'The shards that had no majority.',
        schema: z.object({ shards: z.array(shard) }),
      },
    },
    errors: ['MEMBER_CHANGE_REFUSED'],
    async handle({ services: { recovery }, signedRequest }, { body: { lost, dry_run } }) {
      const proof = signedRequest === undefined ? '' : serializeSignedRequest(signedRequest);
      const shards = await (dry_run === true ? recovery.plan(lost) : recovery.run(lost, proof));
      return json(200, { shards: shards.map((each) => shard.parse(each)) });
    },
  }),
];
