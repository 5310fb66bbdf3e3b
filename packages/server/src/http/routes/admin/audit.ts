import { z } from 'zod';
import { currentCatalog, here } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

const head = z.object({
  node: z.int(),
  n: z.int().meta({ description: 'Number of the entry.' }),
  hash: z.string().meta({ description: 'SHA-256 of its line, as base64url.' }),
});

const place = { tag: 'audit', permission: 'audit:read', method: 'GET' } as const;

/** Routes for reading and verifying the audit logs. */
export const auditRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    path: '/api/admin/audit',
    runs: here,
    summary: 'Read the audit log of the responding node.',
    description:
      'Each line is a JSON object with a sequence number `n` and, in `previous`, the SHA-256 of the preceding line.',
    query: z.strictObject({
      from: z.coerce
        .number()
        .int()
        .min(0)
        .default(0)
        .meta({ description: '`next` from the previous page. Default: the start of the log.' }),
    }),
    responses: {
      200: {
        description: 'One page. The last page has no `next`.',
        schema: z.object({
          node: z.int(),
          lines: z.array(z.string()),
          next: z.int().optional(),
        }),
      },
    },
    errors: [],
    async handle({ services }, { query }) {
      if (query.from === 0) await services.rowAudit.flush();
      const page = await services.audit.read(query.from);
      return json(200, { node: services.cluster.nodes.nodeId, ...page });
    },
  }),
  defineRoute({
    ...place,
    path: '/api/admin/audit/heads',
    runs: currentCatalog,
    summary: 'List the hourly checkpoints of the audit log of each node.',
    description:
      'The checkpoints are stored in the database, so that a truncated or rewritten log can be detected.',
    responses: {
      200: {
        description: 'The checkpoints, oldest first.',
        schema: z.object({ heads: z.array(head) }),
      },
    },
    errors: [],
    handle: async ({ services }) => json(200, { heads: await services.auditHeads.known() }),
  }),
];
