import { z } from 'zod';
import { vectorSearchQuery } from '@themisdb/database';
import type { VectorHitBody, VectorSearchRequest, VectorSearchResponse } from '@themisdb/protocol';
import { dataRead } from '../../routing/placement.ts';
import { defineRoute, type Route } from '../../routing/route.ts';
import { entity } from '../../routing/schemas.ts';
import { runGeneratedQuery, type Explained } from './generated-query.ts';
import { queryErrors } from './query-request.ts';
import { queryWarning } from './query.ts';
import { searchFilter, select } from './search-schemas.ts';

const searchRequest = z
  .strictObject({
    embedding: z.array(z.number()).min(1).meta({ description: 'The vector to search for.' }),
    collection: z.string().optional().meta({
      description: 'Optional if only one vector index matches.',
    }),
    field: z.string().optional().meta({
      description: 'The vector attribute. Optional if only one vector index matches.',
    }),
    k: z
      .int()
      .min(1)
      .max(10_000)
      .optional()
      .meta({ description: 'Number of results. Default 10.' }),
    filter: searchFilter,
    select,
    recall: z.number().gt(0).max(1).optional().meta({
      description:
        'Target recall: the average fraction of the true nearest neighbors to find. 1 compares all vectors. Default 0.95.',
    }),
    explain: z
      .boolean()
      .optional()
      .meta({ description: 'Return the AQL query and its plan instead of running it.' }),
  })
  .meta({ id: 'VectorSearchRequest' }) as unknown as z.ZodType<VectorSearchRequest & Explained>;

const searchResponse = z
  .object({
    results: z.array(
      z.object({
        urn: z.string(),
        uuid: z.string(),
        score: z.number().meta({
          description:
            'Higher is more similar: the cosine, the inner product or, for l2, 1 / (1 + distance).',
        }),
        entity,
      }),
    ),
    warnings: z.array(queryWarning),
  })
  .meta({ id: 'VectorSearchResponse' });

export const vectorRoutes: readonly Route[] = [
  defineRoute({
    tag: 'search',
    method: 'POST',
    path: '/vector/search',
    runs: dataRead,
    permission: 'query:run',
    summary: 'Vector search: find the nearest neighbors of a vector.',
    description:
      'Requires a vector index. Returns `k` results whenever at least that many entities match `filter`. For more options, use AQL; `explain` shows the equivalent query.',
    headers: ['X-Themis-Transaction'],
    body: { schema: searchRequest },
    responses: { 200: { description: 'The entities, nearest first.', schema: searchResponse } },
    errors: [...queryErrors, 'INDEX_NOT_FOUND', 'INVALID_VECTOR'],
    handle(ctx, { body }) {
      const query = vectorSearchQuery(body, ctx.session.catalog, ctx.namespace);
      return runGeneratedQuery(ctx, body, query, (rows, warnings): VectorSearchResponse => ({
        results: rows as unknown as readonly VectorHitBody[],
        warnings,
      }));
    },
  }),
];
