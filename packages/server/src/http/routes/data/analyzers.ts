import { z } from 'zod';
import { objectFrom } from '@themisdb/base';
import { Analyzers } from '@themisdb/database';
import type { AnalyzerBody } from '@themisdb/protocol';
import type { AnalyzerInfo } from '@themisdb/catalog';
import { currentCatalog, leader } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { jsonObject } from '../../routing/schemas.ts';
import { empty, json } from '../../transport/response.ts';

const shape = {
  name: z.string(),
  type: z.string().meta({ description: 'As in ArangoDB: `text`, `ngram`, `norm`, `pipeline` …' }),
  properties: jsonObject.optional(),
};
const analyzerSpec = z
  .strictObject({
    ...shape,
    features: z.array(z.string()).optional().meta({
      description: 'Accepted for compatibility with ArangoDB. All features are always enabled.',
    }),
  })
  .meta({ id: 'AnalyzerSpec' }) as unknown as z.ZodType<AnalyzerBody>;
const analyzerResponse = z.object({ ...shape, namespace: z.string() }).meta({ id: 'Analyzer' });

const tag = 'search';

export const analyzerRoutes: readonly Route[] = [
  defineRoute({
    tag,
    method: 'POST',
    path: '/analyzers',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Create a named text analyzer.',
    description:
      'Queries and text indexes can refer to it by name, like a built-in analyzer. If an analyzer with the same definition exists, it is returned with status 200.',
    body: { schema: analyzerSpec },
    responses: {
      200: { description: 'The analyzer already existed.', schema: analyzerResponse },
      201: { description: 'Created.', schema: analyzerResponse },
    },
    errors: ['INVALID_ANALYZER', 'ANALYZER_EXISTS', 'INVALID_NAME'],
    async handle(ctx, { body: { name, type, properties } }) {
      const definition = objectFrom(properties === undefined ? { type } : { type, properties });
      const { analyzer, isNew } = await new Analyzers(ctx.session).create(name, definition);
      return { ...json(isNew ? 201 : 200, describe(analyzer)), isLeadershipConfirmed: isNew };
    },
  }),
  defineRoute({
    tag,
    method: 'GET',
    path: '/analyzers',
    runs: currentCatalog,
    permission: 'collection:read',
    summary: 'List the named analyzers of the namespace.',
    responses: {
      200: {
        description: 'The list, sorted by name.',
        schema: z.object({ analyzers: z.array(analyzerResponse) }),
      },
    },
    errors: [],
    handle: (ctx) => json(200, { analyzers: new Analyzers(ctx.session).list().map(describe) }),
  }),
  defineRoute({
    tag,
    method: 'DELETE',
    path: '/analyzers/{name}',
    runs: leader,
    permission: 'collection:manage',
    summary: 'Drop a named analyzer. Indexes that were created with it are not affected.',
    params: { name: 'Name of the analyzer.' },
    responses: { 204: { description: 'Dropped.' } },
    errors: ['ANALYZER_NOT_FOUND'],
    async handle(ctx, { params: { name } }) {
      await new Analyzers(ctx.session).drop(name!);
      return { ...empty(204), isLeadershipConfirmed: true };
    },
  }),
];

function describe({ namespace, name, definition }: AnalyzerInfo): object {
  return { namespace, name, ...definition };
}
