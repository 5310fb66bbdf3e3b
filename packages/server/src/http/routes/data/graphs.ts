import { z } from 'zod';
import { Graphs } from '@themisdb/database';
import type { GraphBody, GraphSpecBody } from '@themisdb/protocol';
import type { GraphInfo } from '@themisdb/catalog';
import { currentCatalog, leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { empty, json } from '../../transport/response.ts';

const names = z.array(z.string()).min(1).max(100);
const shape = {
  name: z.string(),
  edgeDefinitions: z
    .array(
      z.strictObject({
        collection: z.string(),
        from: names,
        to: names,
        onDelete: z
          .literal('cascade')
          .optional()
          .meta({ description: 'Removing a vertex removes its edges too.' }),
      }),
    )
    .min(1)
    .max(100),
  orphanCollections: z.array(z.string()).max(100).optional(),
};
const graphSpec = z.strictObject(shape).meta({ id: 'GraphSpec' }) as z.ZodType<GraphSpecBody>;
const graphResponse = z.object({ ...shape, namespace: z.string() }).meta({ id: 'Graph' });

const tag = 'graphs';
const params = { name: 'Name of the graph.' };

export const graphRoutes: readonly Route[] = [
  defineRoute({
    tag,
    method: 'POST',
    path: '/graphs',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Create a named graph.',
    description:
      'Missing collections are created too. If a graph with the same definition exists, it is returned with status 200.',
    body: { schema: graphSpec },
    responses: {
      200: { description: 'The graph already existed.', schema: graphResponse },
      201: { description: 'Created.', schema: graphResponse },
    },
    errors: ['INVALID_GRAPH', 'GRAPH_EXISTS', 'INVALID_NAME'],
    async handle(ctx, { body }) {
      const { graph, isNew } = await new Graphs(ctx.session).create(body);
      const headers = { location: `/graphs/${graph.name}` };
      return { ...json(isNew ? 201 : 200, describe(graph), headers), isLeadershipConfirmed: isNew };
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/graphs',
    runs: currentCatalog,
    permission: 'collection:read',
    summary: 'List the named graphs of the namespace.',
    responses: {
      200: {
        description: 'The list, sorted by name.',
        schema: z.object({ graphs: z.array(graphResponse) }),
      },
    },
    errors: [],
    handle: (ctx) => json(200, { graphs: new Graphs(ctx.session).list().map(describe) }),
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/graphs/{name}',
    runs: currentCatalog,
    permission: 'collection:read',
    summary: 'Describe a named graph.',
    params,
    responses: { 200: { description: 'The graph.', schema: graphResponse } },
    errors: ['GRAPH_NOT_FOUND'],
    handle: (ctx, { params: { name } }) => json(200, describe(new Graphs(ctx.session).get(name!))),
  }),
  defineRoute({
    tag,
    method: 'DELETE',
    path: '/graphs/{name}',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Drop a named graph, keeping its collections.',
    params,
    responses: { 204: { description: 'Dropped.' } },
    errors: ['GRAPH_NOT_FOUND'],
    async handle(ctx, { params: { name } }) {
      await new Graphs(ctx.session).drop(name!);
      return { ...empty(204), isLeadershipConfirmed: true };
    },
  }),
];

function describe({ namespace, name, edgeDefinitions, orphanCollections }: GraphInfo): GraphBody {
  return { namespace, name, edgeDefinitions, orphanCollections };
}
