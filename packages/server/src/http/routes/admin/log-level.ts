import { z } from 'zod';
import { here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';
import { fromAllNodes, logLevels, unreachableSchema } from '../../../requests/node-reports.ts';

export const logLevelRoutes: readonly Route[] = [
  defineRoute({
    tag: 'cluster',
    method: 'PUT',
    path: '/api/admin/log-level',
    permission: 'server:manage',
    runs: here,
    audit: 'LOG_LEVEL_CHANGED',
    capabilities: () => ['admin'],
    summary: 'Change the log level of all nodes.',
    description:
      'The level applies until a node restarts or reloads its configuration. At `debug`, every request is logged.',
    body: { schema: z.strictObject({ level: z.enum(logLevels) }).meta({ id: 'LogLevel' }) },
    responses: {
      200: {
        description: 'The nodes that use the new level.',
        schema: z.object({ nodes: z.array(z.int()), unreachable: unreachableSchema }),
      },
    },
    errors: [],
    async handle({ services }, { body }) {
      const { found, unreachable } = await fromAllNodes(services, 'setLogLevel', () => body);
      return json(200, { nodes: [...new Set(found)], unreachable });
    },
  }),
];
