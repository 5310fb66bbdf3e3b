import { z } from 'zod';
import { hybridSearchQuery } from '@themisdb/database';
import type { HybridSearchRequest, HybridSearchResponse, VectorHitBody } from '@themisdb/protocol';
import { dataRead } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { entity } from '../../routing/schemas.ts';
import { runGeneratedQuery, type Explained } from './generated-query.ts';
import { queryErrors } from './query-request.ts';
import { queryWarning } from './query.ts';
import { fuzzy, searchFilter, select, textFields } from './search-schemas.ts';

const searchRequest = z
  .strictObject({
    query: z.string().meta({ description: 'The search text.' }),
    embedding: z
      .array(z.number())
      .min(1)
      .meta({ description: 'The embedding of the search text.' }),
    collection: z.string().optional().meta({
      description: 'Optional if only one vector index matches.',
    }),
    fields: textFields,
    field: z.string().optional().meta({
      description: 'The vector attribute. Optional if only one vector index matches.',
    }),
    match: z.enum(['all', 'any']).optional().meta({
      description: 'Whether an entity must contain all words or any of them (default).',
    }),
    fuzzy,
    k: z
      .int()
      .min(1)
      .max(10_000)
      .optional()
      .meta({ description: 'Number of results. Default 10.' }),
    filter: searchFilter,
    select,
    method: z.enum(['rrf', 'weighted']).optional().meta({
      description: 'How the rankings are fused: by rank (default), or by scores normalized to 0…1.',
    }),
    weights: z
      .tuple([z.number().min(0), z.number().min(0)])
      .optional()
      .meta({
        description: 'The weights of the text and vector rankings. Default `[1, 1]`.',
      }),
    explain: z
      .boolean()
      .optional()
      .meta({ description: 'Return the AQL query and its plan instead of running it.' }),
  })
  .meta({ id: 'HybridSearchRequest' }) as unknown as z.ZodType<HybridSearchRequest & Explained>;

const searchResponse = z
  .object({
    results: z.array(z.object({ urn: z.string(), uuid: z.string(), score: z.number(), entity })),
    warnings: z.array(queryWarning),
  })
  .meta({ id: 'HybridSearchResponse' });

export const hybridRoutes: readonly Route[] = [
  defineRoute({
    tag: 'search',
    method: 'POST',
    path: '/search/hybrid',
    runs: dataRead,
    permission: 'query:run',
    summary: 'Hybrid search: combine full-text and vector search.',
    description:
      'Fuses the rankings of a full-text search and a vector search. To fuse more rankings, use `FUSE` in AQL; `explain` shows the equivalent query.',
    headers: ['X-Themis-Transaction'],
    body: { schema: searchRequest },
    responses: { 200: { description: 'The entities, best first.', schema: searchResponse } },
    errors: [...queryErrors, 'INDEX_NOT_FOUND', 'INVALID_VECTOR'],
    handle(ctx, { body }) {
      const query = hybridSearchQuery(body, ctx.session.catalog, ctx.namespace);
      return runGeneratedQuery(ctx, body, query, (rows, warnings): HybridSearchResponse => ({
        results: rows as unknown as readonly VectorHitBody[],
        warnings,
      }));
    },
  }),
];
