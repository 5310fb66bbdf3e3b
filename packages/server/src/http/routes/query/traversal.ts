import { z } from 'zod';
import type { ValueObject } from '@themisdb/base';
import { shortestPathQuery, traverseQuery } from '@themisdb/database';
import {
  themisError,
  type GraphPathBody,
  type QueryWarningBody,
  type ShortestPathRequest,
  type ShortestPathResponse,
  type TraverseRequest,
  type TraverseResponse,
} from '@themisdb/protocol';
import { dataRead } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { entity, reference } from '../../routing/schemas.ts';
import { runGeneratedQuery, type Explained } from './generated-query.ts';
import { queryErrors } from './query-request.ts';
import { queryWarning } from './query.ts';

const place = {
  graph: z.string().optional().meta({ description: 'A named graph.' }),
  edges: z.array(z.string()).min(1).max(100).optional().meta({
    description: 'Edge collections to use if no graph is given. Default: all in the namespace.',
  }),
  edge_type: z.string().nullish().meta({
    description: 'Follow only edges of this collection, or with this value of attribute `type`.',
  }),
  direction: z.enum(['outbound', 'inbound', 'any']).optional(),
  explain: z
    .boolean()
    .optional()
    .meta({ description: 'Return the AQL query and its plan instead of running it.' }),
};

const traverseRequest = z
  .strictObject({
    start: reference,
    max_depth: z.int().min(1).optional().meta({ description: 'Default 3.' }),
    include: z.array(z.enum(['entities', 'paths'])).optional(),
    limit: z.int().min(1).max(100_000).optional().meta({ description: 'Default 1000.' }),
    ...place,
  })
  .meta({ id: 'TraverseRequest' }) as unknown as z.ZodType<TraverseRequest & Explained>;
const shortestPathRequest = z
  .strictObject({
    start: reference,
    target: reference,
    weight: z.string().optional().meta({
      description:
        'The attribute that holds the weight of an edge. By default, every edge has weight 1.',
    }),
    default_weight: z.number().min(0).optional().meta({
      description:
        'The weight of edges whose weight attribute is missing or not a number. If this is omitted, such edges have weight 1 and cause a warning.',
    }),
    k: z
      .int()
      .min(1)
      .max(1000)
      .optional()
      .meta({ description: 'Maximum number of paths. Default 1.' }),
    ...place,
  })
  .meta({ id: 'ShortestPathRequest' }) as unknown as z.ZodType<ShortestPathRequest & Explained>;

const path = { nodes: z.array(z.string()), edges: z.array(z.string()) };
const warnings = z.array(queryWarning);
const traverseResponse = z
  .object({
    nodes: z.array(z.string()),
    has_more: z.boolean(),
    entities: z.array(entity).optional(),
    paths: z.array(z.object(path)).optional(),
    warnings,
  })
  .meta({ id: 'TraverseResponse' });
const shortestPathResponse = z
  .object({ paths: z.array(z.object({ ...path, weight: z.number() })), warnings })
  .meta({ id: 'ShortestPathResponse' });

const common = { tag: 'graphs', method: 'POST', runs: dataRead, permission: 'query:run' } as const;
const errors = [...queryErrors, 'ENTITY_NOT_FOUND', 'GRAPH_NOT_FOUND'] as const;
const limitDefault = 1000;

export const traversalRoutes: readonly Route[] = [
  defineRoute({
    ...common,
    path: '/graph/traverse',
    summary: 'Find the nodes reachable from a start node, nearest first.',
    description:
      'Each node is listed once, and the start node is excluded. For more options, use AQL; `explain` shows the equivalent query.',
    headers: ['X-Themis-Transaction'],
    body: { schema: traverseRequest, subject: ({ start }) => start },
    responses: { 200: { description: 'URNs of the nodes.', schema: traverseResponse } },
    errors,
    handle(ctx, { body }) {
      const { limit = limitDefault } = body;
      const query = traverseQuery(body, limit, ctx.session.catalog, ctx.namespace);
      return runGeneratedQuery(ctx, body, query, (rows, found) =>
        traversed(rows as unknown as readonly TraverseRow[], limit, body, found),
      );
    },
  }),
  defineRoute({
    ...common,
    path: '/graph/shortest-path',
    summary: 'Find the shortest paths between two nodes, by length or by weight.',
    headers: ['X-Themis-Transaction'],
    body: { schema: shortestPathRequest, subject: ({ start }) => start },
    responses: {
      200: {
        description: 'The paths; an empty list if there is none.',
        schema: shortestPathResponse,
      },
    },
    errors,
    handle(ctx, { body }) {
      const query = shortestPathQuery(body, ctx.session.catalog, ctx.namespace);
      return runGeneratedQuery(ctx, body, query, (rows, found): ShortestPathResponse => ({
        paths: rows as unknown as ShortestPathResponse['paths'],
        warnings: found,
      }));
    },
  }),
];

interface TraverseRow {
  readonly node: string;
  readonly entity?: ValueObject;
  readonly path?: GraphPathBody;
}

/**
 * Builds the response from the rows. The first row is the start node, so no rows means that it does not
 * exist.
 */
function traversed(
  rows: readonly TraverseRow[],
  limit: number,
  { include = [], start }: TraverseRequest,
  found: readonly QueryWarningBody[],
): TraverseResponse {
  if (rows.length === 0) {
    throw themisError('ENTITY_NOT_FOUND', {
      message: `the start ${JSON.stringify(start.slice(0, 300))} does not exist`,
    });
  }
  const nodes = rows.slice(1, limit + 1);
  return {
    nodes: nodes.map(({ node }) => node),
    has_more: rows.length > limit + 1,
    ...(include.includes('entities') ? { entities: nodes.map((row) => row.entity!) } : {}),
    ...(include.includes('paths') ? { paths: nodes.map((row) => row.path!) } : {}),
    warnings: found,
  };
}
