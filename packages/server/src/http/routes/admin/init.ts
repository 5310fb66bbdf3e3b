import { z } from 'zod';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

export const initRoute: Route = defineRoute({
  tag: 'cluster',
  method: 'POST',
  path: '/api/admin/init',
  runs: here,
  permission: 'server:manage',
  audit: 'MEMBER_CHANGED',
  capabilities: () => ['admin'],
  // There is no database yet that could remember the request.
  isReplayable: true,
  summary: 'Form a new cluster from a majority of its initial nodes.',
  body: {
    schema: z.strictObject({
      without: z
        .array(z.int().min(1))
        .max(1000)
        .meta({ description: 'The initial nodes that are not running, and have no data.' }),
    }),
  },
  responses: {
    200: { description: 'The cluster is formed.', schema: z.object({ cluster_uuid: z.string() }) },
  },
  errors: ['MEMBER_CHANGE_REFUSED'],
  async handle({ services: { cluster } }, { body }) {
    await cluster.nodes.formWithout(body.without);
    return json(200, { cluster_uuid: cluster.nodes.clusterUuid! });
  },
});
