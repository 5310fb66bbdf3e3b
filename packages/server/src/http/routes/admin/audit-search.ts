import { z } from 'zod';
import { themisError } from '@themisdb/protocol';
import { mergeFound, searchAuditLog, type AuditSearch } from '../../../requests/audit-search.ts';
import { fromAllNodes, unreachableSchema } from '../../../requests/node-reports.ts';
import { currentCatalog } from '../../routing/placement.ts';
import type { RequestContext } from '../../routing/request-context.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { json } from '../../transport/response.ts';

const name = z.string().max(512);
const time = z.coerce.number().int().min(0).optional();
const rowKey = z
  .string()
  .max(254)
  .meta({ description: 'The `_key` of a row. It needs `namespace`.' });

const conditions = {
  event: z.string().max(64).optional().meta({ description: 'Only entries of this event.' }),
  text: z
    .string()
    .max(256)
    .default('')
    .meta({ description: 'Only entries that contain this text, ignoring case.' }),
  user: name.optional().meta({ description: 'A user, an operator, or the subject of a token.' }),
  namespace: name.optional(),
  table: name.optional(),
  row: rowKey.optional(),
  since_ms: time.meta({ description: 'In milliseconds since 1970.' }),
  until_ms: time,
  limit: z.coerce.number().int().min(1).max(1000).default(50),
};

const entry = z.looseObject({
  n: z.int(),
  time: z.string(),
  event: z.string(),
  failure: z.string().optional().meta({
    description:
      'The error code, if the operation has failed. Its `REQUEST_FAILED` is then listed only in a search for that event.',
  }),
});
const events = z.array(z.string()).meta({ description: 'The events that occur in the log.' });
const check = {
  node: z.int(),
  checked: z.int().meta({ description: 'The number of lines that were read.' }),
  fault: z.string().optional().meta({ description: 'The first evidence of tampering, if any.' }),
};

const place = {
  tag: 'audit',
  method: 'GET',
  permission: 'audit:read',
  runs: currentCatalog,
} as const;

export const auditSearchRoutes: readonly Route[] = [
  defineRoute({
    ...place,
    path: '/api/admin/audit/search',
    summary: 'Search the audit log of the responding node and verify its hash chain.',
    description:
      'Reads the whole log. This is a self-check by the node; use `themisdb audit verify` for a check that does not trust the node.',
    query: z.strictObject({
      ...conditions,
      before: z.coerce
        .number()
        .int()
        .min(1)
        .optional()
        .meta({ description: 'Only entries with a lower `n`.' }),
    }),
    responses: {
      200: {
        description: 'Matching entries, newest first.',
        schema: z.object({ ...check, entries: z.array(entry), has_more: z.boolean(), events }),
      },
    },
    errors: ['INVALID_FIELD'],
    async handle(ctx, { query }) {
      const search = { ...(await searchOf(ctx, query)), before: query.before };
      return json(200, await searchAuditLog(ctx.services, search, ctx.signal));
    },
  }),
  defineRoute({
    ...place,
    path: '/api/admin/audit/cluster',
    summary: 'Search the audit logs of all nodes.',
    description:
      'Each node reads its whole log, and verifies its hash chain. One that needs more than ten seconds counts as unreachable; `themisdb audit show` has no such limit.',
    query: z.strictObject({
      ...conditions,
      cursor: z
        .string()
        .max(16_384)
        .regex(/^(\d{1,9}:\d{1,15},)*$/, 'expected the value of next')
        .default('')
        .meta({ description: '`next` from the previous page.' }),
    }),
    responses: {
      200: {
        description: 'Matching entries, newest first. The last page has no `next`.',
        schema: z.object({
          entries: z.array(entry.extend({ node: z.int() })),
          next: z.string().optional(),
          events,
          nodes: z.array(z.object(check)),
          unreachable: unreachableSchema,
        }),
      },
    },
    errors: ['INVALID_FIELD'],
    async handle(ctx, { query }) {
      const search = await searchOf(ctx, query);
      const cursor = new Map(
        Array.from(query.cursor.matchAll(/(\d+):(\d+)/g), ([, node, n]) => [
          Number(node),
          Number(n),
        ]),
      );
      const { found, unreachable } = await fromAllNodes(ctx.services, 'auditSearch', (node) => ({
        search: { ...search, before: cursor.get(node) },
      }));
      const { entries, hasMore, before } = mergeFound(found, search.limit);
      const positions = new Map([...cursor, ...before]);
      return json(200, {
        entries,
        next: hasMore ? Array.from(positions, ([node, n]) => `${node}:${n},`).join('') : undefined,
        events: [...new Set(found.flatMap((each) => each.events))].sort(),
        nodes: found.map(({ node, checked, fault }) => ({ node, checked, fault })),
        unreachable,
      });
    },
  }),
  defineRoute({
    ...place,
    path: '/api/admin/audit/row-hashes',
    summary: 'Get the hashes under which a row appears in `ROWS_READ`.',
    description: 'Use them to search a copy of the log.',
    query: z.strictObject({ namespace: name, row: rowKey }),
    responses: {
      200: {
        description: 'An entry has at most one of them.',
        schema: z.object({ hashes: z.array(z.string()) }),
      },
    },
    errors: [],
    handle: async ({ services }, { query }) =>
      json(200, { hashes: await services.rowAudit.hashesOf(query.namespace, query.row) }),
  }),
];

async function searchOf(
  { services }: RequestContext,
  given: z.infer<z.ZodObject<typeof conditions>>,
): Promise<AuditSearch> {
  const { event, text, user, namespace, table, row, since_ms, until_ms, limit } = given;
  if (row !== undefined && namespace === undefined)
    throw themisError('INVALID_FIELD', {
      message: 'to search for a row, give its namespace too',
      details: { path: ['namespace'] },
    });
  const rowHashes =
    row === undefined ? undefined : await services.rowAudit.hashesOf(namespace!, row);
  return {
    event,
    text,
    user,
    namespace,
    table,
    rowHashes,
    sinceMs: since_ms,
    untilMs: until_ms,
    limit,
  };
}
