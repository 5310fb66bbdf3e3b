import { z } from 'zod';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { fromAllNodes, unreachableSchema } from '../../../requests/node-reports.ts';

const node = z
  .object({
    id: z.int(),
    runtime: z.looseObject({}).meta({ description: 'Versions, platform and memory.' }),
    settings: z.looseObject({}),
    metrics: z.string().meta({ description: 'In the Prometheus text format.' }),
    history: z
      .array(z.looseObject({}))
      .meta({ description: 'Load and latency of the last day, by minute.' }),
    log: z.array(z.looseObject({})).meta({ description: 'The last 1,000 log lines.' }),
  })
  .meta({ id: 'NodeDiagnostics' });

export const diagnosticsRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'GET',
    path: '/api/admin/diagnostics',
    permission: 'server:manage',
    runs: here,
    summary:
      'Collect the settings, metrics and recent log lines of all nodes, for `themisdb debug zip`.',
    description: 'Settings and log fields that could hold a secret or user data are redacted.',
    responses: {
      200: {
        description: 'One entry for each node that responded.',
        schema: z.object({ nodes: z.array(node), unreachable: unreachableSchema }),
      },
    },
    errors: [],
    async handle({ services }) {
      const { found, unreachable } = await fromAllNodes(services, 'diagnostics');
      return json(200, { nodes: found, unreachable });
    },
  }),
];
